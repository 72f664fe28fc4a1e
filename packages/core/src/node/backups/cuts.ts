/**
 * Takes a consistent cut (Chandy and Lamport, 1985): snapshots of all members that together show a state which a
 * simultaneous power failure could have left (I501, decision 14). Any member can lead its three rounds:
 *
 * 1. `prepare`: each member starts to record from which members it receives messages.
 * 2. `take`: each member takes its snapshot, unless a *marker* from another member has already made it do so. From then
 *    on it sends a marker before any other message on every connection, so nothing that happened after its snapshot
 *    gets into another's. Messages in transit count as lost.
 * 3. `end`: each member reports from whom it received messages before its snapshot. Only a process that responded in
 *    all three rounds is certain to have sent markers.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";
import type { Cut, CutReply } from "../../wire/cut-messages.js";
import type { Message } from "../../wire/messages.js";
import type { CutApi, CutView } from "../api/cuts.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";
import { serve } from "../rpc/serve.js";
import { gather } from "../rpc/waits.js";

export interface CutsOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
}

interface OpenCut {
  readonly heard: Set<number>;
  /** The members that this node knew when it took its snapshot. Undefined until it has taken it. */
  members: readonly string[] | undefined;
  readonly cancelExpiry: () => void;
}

const DONE: CutReply = { kind: "cut-reply", heard: [], members: [] };
const REFUSED: Message = { kind: "failed", failure: fail("overloaded", "this member is not in that cut").failure };

export class Cuts implements CutApi {
  /**
   * Called to take this node's snapshot. It must determine the snapshot's contents before it returns: at least
   * everything that is durable, and nothing that is written later.
   */
  onSnapshot = (_id: number): void => {};
  /**
   * The *markers* of the Chandy-Lamport algorithm: one message for each backup in progress for which this node has
   * taken its snapshot. The network must send them on each connection before any other message, so that the receiver
   * takes its own snapshot first. See `NetworkHandler.markers`.
   */
  markers: readonly Cut[] | undefined;
  readonly #options: CutsOptions;
  readonly #scope: Scope;
  readonly #open = new Map<number, OpenCut>();

  constructor(options: CutsOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    scope.onStop(() => this.#open.forEach((_, id) => this.#close(id)));
  }

  take(reply: Parameters<CutApi["take"]>[0]): void {
    serve(this.#scope, this.#lead(), reply);
  }

  *#lead(): Task<Outcome<CutView>> {
    const { environment, membership } = this.#options;
    const running = membership.memberTable.members().filter(({ name }) => membership.seemsOf(name) !== "down");
    const id = environment.rng.below(2 ** 24) * 2 ** 24 + environment.rng.below(2 ** 24);
    const instances = new Map(running.map(({ name, instance }) => [name, instance]));

    const prepared = yield* this.#round(id, "prepare", instances.keys());
    const taken = yield* this.#round(id, "take", prepared.keys());
    const ended = yield* this.#round(id, "end", taken.keys());
    if (ended.size === 0) return fail("overloaded", "too many backups are beginning; try again");

    // Check that the snapshots fit together. A member that has completed all three steps above (`prepare`, `take` and
    // `end`) has sent *markers* after its snapshot: messages that make their receiver take its own snapshot before it
    // handles anything else. Any other process may have sent none, and so may have carried data from after one member's
    // snapshot into another's. So every process that a member has heard from before its snapshot must have completed
    // all three steps.
    const members = [...ended.keys()];
    const replies = [...ended.values()];
    const marking = new Set(members.map((name) => instances.get(name)));
    const consistent = replies.every(({ heard }) => heard.every((instance) => marking.has(instance)));
    const missing = [...new Set(replies.flatMap((each) => each.members))].filter((name) => !ended.has(name));
    return ok({ id, members, missing, consistent });
  }

  /**
   * Records that the member `instance` has sent this node a message, for each backup in progress whose snapshot this
   * node has not taken yet. The backup is consistent only if all such senders take part in it. Call this before
   * handling any message other than the backup's own (`cut`).
   */
  hear(instance: number): void {
    if (this.#open.size === 0) return;
    for (const { heard, members } of this.#open.values()) if (members === undefined) heard.add(instance);
  }

  handle({ cutId: id, step }: Cut): Message {
    const { membership } = this.#options;
    const cut = this.#open.get(id);
    if (step === "prepare") {
      if (cut !== undefined || this.#open.size >= limits.backupCutsMax || this.#scope.isStopped) return REFUSED;
      const cancelExpiry = this.#scope.after(3 * limits.backupCutRoundMs, () => this.#close(id));
      this.#open.set(id, { heard: new Set(), members: undefined, cancelExpiry });
      return DONE;
    }
    if (cut === undefined) return REFUSED;
    if (step === "end") {
      this.#close(id);
      return cut.members === undefined ? REFUSED : { kind: "cut-reply", heard: [...cut.heard], members: cut.members };
    }
    if (cut.members === undefined) {
      cut.members = membership.memberTable.members().map(({ name }) => name);
      this.markers = [...(this.markers ?? []), { kind: "cut", cutId: id, step }];
      this.onSnapshot(id);
    }
    return DONE;
  }

  #close(id: number): void {
    this.#open.get(id)?.cancelExpiry();
    this.#open.delete(id);
    const markers = this.markers?.filter((marker) => marker.cutId !== id);
    this.markers = markers?.length === 0 ? undefined : markers;
  }

  /**
   * Asks the named members to carry out one step of a cut (`prepare`, `take` or `end`). Returns the responses of those
   * that completed the step in time.
   */
  *#round(id: number, step: Cut["step"], names: Iterable<string>): Task<ReadonlyMap<string, CutReply>> {
    const { environment, peers } = this.#options;
    const message: Cut = { kind: "cut", cutId: id, step };
    const deadlineAtMs = environment.clock.monotonicMs() + limits.backupCutRoundMs;
    const replies = yield* gather(peers, [...names], message, deadlineAtMs, (answer) => answer(this.handle(message)));
    return new Map([...replies].flatMap(([name, said]) => (said.kind === "cut-reply" ? [[name, said]] : [])));
  }
}
