/** Finds out which writes of a key every owner has, so that a function may drop their receipts (decision 82). */
import { limits } from "../../../base/limits.js";
import { receiptsIn } from "../../../merging/record/codec.js";
import type { KeyState } from "../../../versions/key-state.js";
import type { VersionVector } from "../../../versions/version-vector.js";
import type { Message } from "../../../wire/messages.js";
import type { Request } from "../../api/request.js";
import type { Parsed } from "../../replica/states.js";
import type { FunctionParts } from "../collaborators.js";

export interface Settled {
  /** They contain every second attempt of a settled write, so they must be merged before its receipt is dropped. */
  readonly states: readonly Parsed[];
  readonly writes: VersionVector;
}

export class Settling {
  /** On the monotonic clock. A member that is silent, but not yet taken for down, must not delay every round. */
  #asksFromMs = 0;

  constructor(readonly node: FunctionParts) {}

  /** Whether the state has so many receipts that a write should ask first. */
  isDue(request: Request, { siblings }: KeyState): boolean {
    const { self, clock, membership, slowMembers } = this.node;
    const { placement } = request;
    if (siblings.every(({ changes }) => receiptsIn(changes).length <= limits.receiptsBytesUsual)) return false;
    if (clock.monotonicMs() < this.#asksFromMs || !placement.all.every((owner) => membership.seemsAlive(owner)))
      return false;
    // Every one of them must answer, so a slow one would delay the write.
    return this.#askedFor(request).every((member) => member === self || slowMembers.rankOf(member) === 0);
  }

  /** Answers undefined if `found` has few receipts, or if a member's state is missing. */
  ask(request: Request, found: Parsed | undefined, done: (settled?: Settled) => void): void {
    if (found === undefined || !this.isDue(request, found.state)) return done();
    const { clock, peers, replicaService, slowMembers, states } = this.node;
    const { key, placement, deadlineAtMs } = request;
    const owners = placement.all;
    const nowMs = clock.monotonicMs();
    const asked = this.#askedFor(request);
    const question = { kind: "settle", id: key.id } as const;
    const own = (answer: (reply: Message) => void): void => replicaService.handle(question, answer);
    const untilMs = nowMs + (deadlineAtMs - nowMs) / 4;
    const unwatch = (): void => watches.forEach((cancel) => cancel());
    const watches = asked.map((member) =>
      slowMembers.whenBehind(member, () => {
        unwatch();
        stopAsking();
        done();
      }),
    );
    const stopAsking = peers.gather(asked, question, untilMs, own, (replies) => {
      unwatch();
      const all: Parsed[] = [];
      const ofOwners: Parsed[] = [];
      for (const [member, reply] of replies) {
        if (reply.kind !== "fetched") continue;
        const state = reply.body && states.receive(reply.body);
        if (state !== undefined) all.push(state);
        if (state !== undefined && reply.status === "state" && owners.includes(member)) ofOwners.push(state);
      }
      const hasAll = ofOwners.length === owners.length && [...replies.values()].every(({ kind }) => kind === "fetched");
      if (hasAll)
        return done({
          states: all,
          writes: ofOwners.map(({ state }) => state.vector).reduce((a, b) => a.intersection(b)),
        });
      this.#asksFromMs = clock.monotonicMs() + limits.receiptsPauseMs;
      done();
    });
  }

  /** If a coordinator has died before its flush, only a fallback may have its last version. So these are asked too. */
  #askedFor({ key, placement }: Request): string[] {
    const { membership, placements } = this.node;
    const fallbacks = placements.fallbacks(key.partition).slice(0, placement.all.length);
    return [...placement.all, ...fallbacks.filter((member) => membership.seemsAlive(member))];
  }
}
