/**
 * Implements `explain`: shows the state of a key on each of its owners, and what fallbacks store for them. It asks all
 * of them, and changes nothing (I21). `agree` compares only the owners, because a fallback's copy is just waiting to be
 * handed over.
 */
import { ok, type Outcome } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import { isRegister } from "../../base/key-id.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { compareBallots, NO_BALLOT, VersionTexts } from "../../consensus/ballot.js";
import { decodeRegister, isRegisterBody, type Register } from "../../consensus/register.js";
import { digestOf } from "../../replication/record.js";
import { formatDot } from "../../versions/actor.js";
import { versionsOf } from "../../versions/key-state.js";
import type { Message } from "../../wire/messages.js";
import type { Explanation, RegisterView, ReplicaView } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { States } from "../replica/states.js";
import type { ReplicaRequest, ReplicaService } from "../requests/replica-service.js";
import type { NoReply } from "../rpc/calls.js";
import type { Gathered, Peers } from "../rpc/peers.js";
import { gather } from "../rpc/waits.js";

export interface ExplainerOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly fence: Fence;
  readonly states: States;
  readonly replicaService: ReplicaService;
  /**
   * The members that serve as fallbacks for the partition, in the order in which a write would try them. This node is
   * left out.
   */
  readonly fallbacksOf: (partition: number) => readonly string[];
}

export class Explainer {
  readonly #options: ExplainerOptions;

  constructor(options: ExplainerOptions) {
    this.#options = options;
  }

  *explain(id: Uint8Array, timeoutMs: number): Task<Outcome<Explanation>> {
    const { environment, membership, placements, fence, fallbacksOf } = this.#options;
    const { self, clock } = environment;
    const { partition, hash } = placements.keyOf(id);
    const deadlineAtMs = clock.monotonicMs() + timeoutMs;
    for (let refusals = 0; ; refusals++) {
      const preferenceList = placements.of(partition).all;
      const isOwner = preferenceList.includes(self);
      const fallbacks = isOwner ? fallbacksOf(partition) : [self, ...fallbacksOf(partition)];
      const { epoch, phase } = placements.epochOf(partition);
      const [owners, others] = yield* all([
        this.#ask(preferenceList, { kind: "fetch", id, epoch, phase }, deadlineAtMs),
        // Registers have no fallbacks.
        this.#ask(isRegister(id) ? [] : fallbacks, { kind: "peek", id }, deadlineAtMs),
      ]);
      // An owner refuses the request if its assignment for the partition differs from this node's. In that case the two
      // nodes adopt the newer assignment, and the loop asks all owners again.
      const isLevel = yield* waitFor<boolean>("the key's current owners", (done) =>
        fence.reconcileFirst(partition, owners, done),
      );
      if (isLevel && clock.monotonicMs() < deadlineAtMs && refusals < preferenceList.length) continue;
      const primaries = this.#viewsOf(hash, "primary", owners);
      const keepers = this.#viewsOf(hash, "fallback", others).filter(({ digest }) => digest !== null);
      const hasAnswered = primaries.every((replica) => replica.reply === "ok" || replica.reply === "not-found");
      const agree = hasAnswered && new Set(primaries.map(({ digest }) => digest)).size === 1;
      const coordinator = isOwner ? self : (preferenceList.find((name) => membership.seemsAlive(name)) ?? self);
      return ok({ partition, preferenceList, coordinator, replicas: [...primaries, ...keepers], agree });
    }
  }

  /**
   * Sends the request to the named members, and returns their responses in the order of `names`, rather than in the
   * order of arrival.
   */
  *#ask(names: readonly string[], request: ReplicaRequest, deadlineAtMs: number): Task<Gathered> {
    const { peers, replicaService } = this.#options;
    const replies = yield* gather(peers, names, request, deadlineAtMs, (say) => replicaService.handle(request, say));
    return new Map(names.map((name) => [name, replies.get(name) ?? { kind: "lost" }]));
  }

  #viewsOf(keyHash: bigint, role: ReplicaView["role"], replies: Gathered): ReplicaView[] {
    return [...replies].map(([node, reply]) => this.#viewOf(keyHash, node, role, reply));
  }

  #viewOf(keyHash: bigint, node: string, role: ReplicaView["role"], reply: Message | NoReply): ReplicaView {
    const { environment, membership, states } = this.#options;
    const about = { node, role, status: membership.status(node) };
    if (reply.kind !== "fetched") return { ...about, reply: "timeout", digest: null, siblings: [] };
    if (reply.body === undefined) {
      return { ...about, reply: reply.status === "absent" ? "not-found" : "error", digest: null, siblings: [] };
    }
    const parsed = states.receive(reply.body);
    if (parsed === undefined) return { ...about, reply: "error", digest: null, siblings: [] };
    const register = isRegisterBody(reply.body) ? decodeRegister(environment.primitives.text, reply.body) : undefined;
    // A transaction's intent or a refused write creates a record even for a key that never had a value. That must not
    // be shown as a tombstone.
    const isUnwritten = register !== undefined && compareBallots(register.content.version, NO_BALLOT) === 0;
    const siblings = (isUnwritten ? [] : versionsOf(parsed.state)).map(({ dot, stamp, deleted }) => ({
      dot: formatDot(dot),
      timestamp: stampMs(stamp),
      deleted,
    }));
    const digest = digestOf(environment.primitives, keyHash, reply.body).toString(16).padStart(16, "0");
    const more = register && { register: this.#registerOf(register, reply.isVote === true) };
    return { ...about, reply: reply.status === "state" ? "ok" : "error", digest, siblings, ...more };
  }

  #registerOf({ ballot, content }: Register, voted: boolean): RegisterView {
    const texts = new VersionTexts(this.#options.environment.identity.clusterId);
    return {
      version: texts.format(content.version),
      ballot: texts.format(ballot),
      voted,
      intent: content.intent !== undefined,
    };
  }
}
