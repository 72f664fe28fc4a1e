/**
 * Finds out which writes of a key are *settled*: every owner has them. A counter remembers each increment by a receipt,
 * so that a retry is not counted twice. No retry of a settled write can run again, so its receipt may be dropped
 * (decision 82).
 */
import { limits } from "../../../base/limits.js";
import { receiptsIn } from "../../../merging/record/codec.js";
import type { KeyState } from "../../../versions/key-state.js";
import type { VersionVector } from "../../../versions/version-vector.js";
import type { Message } from "../../../wire/messages.js";
import type { Request } from "../../api/request.js";
import type { Parsed } from "../../replica/states.js";
import type { FunctionParts } from "../collaborators.js";

export interface Settled {
  /**
   * The key's states at all members that were asked which writes they have. The receipt of a write that every owner has
   * may be dropped, but these states must be merged first. If a retry has applied that write a second time, its version
   * is in one of them, and the merge needs the receipt to count it only once.
   */
  readonly states: readonly Parsed[];
  readonly writes: VersionVector;
}

export class Settling {
  /**
   * A counter in a value keeps a receipt of each increment, which is needed only until all owners have that increment.
   * So when there are many, the key's next write first asks the owners for their states, to see which receipts it can
   * drop. No write asks before this time, on the monotonic clock. It is set after a member has failed to reply, so that
   * a member which is silent but not yet known as down does not delay every write.
   */
  #asksFromMs = 0;

  constructor(readonly node: FunctionParts) {}

  /**
   * Whether a write of the key should first ask the owners which writes they all have. A counter (a number in the value
   * whose increments are summed) keeps a receipt of each increment, so that a retry which has run at another owner is
   * not counted twice. Once every owner has an increment, no retry of it runs any more, and its receipt can be dropped.
   * Asking is due if the state has many such receipts, and all members to be asked seem prompt.
   */
  isDue(request: Request, { siblings }: KeyState): boolean {
    const { self, clock, membership, slowMembers } = this.node;
    const { placement } = request;
    if (siblings.every(({ changes }) => receiptsIn(changes).length <= limits.receiptsBytesUsual)) return false;
    if (clock.monotonicMs() < this.#asksFromMs || !placement.all.every((owner) => membership.seemsAlive(owner)))
      return false;
    // To drop a counter's old receipts, the key's next write asks the owners and the nearest fallbacks for their
    // states, and waits until all have replied. So do not ask while one of them is known to be slow.
    return this.#askedFor(request).every((member) => member === self || slowMembers.rankOf(member) === 0);
  }

  /**
   * Finds out which writes of the key all owners have. A counter (a number in the value whose increments are summed)
   * keeps a receipt of each increment, and can drop the receipts of those writes: a future retry of one is recognized
   * at any owner, and is not applied again.
   *
   * But a retry may have been applied already, and its version may so far be only on a fallback. That version must be
   * merged while the counter still has the receipt, or the increment would count twice. So this method fetches the
   * states of the nearest fallbacks as well as those of the owners.
   *
   * It calls `done` without a result if the key's state, `found`, has too few receipts to make asking worthwhile, or if
   * a member's state is missing.
   */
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
      const hasAll = ofOwners.length === owners.length && replies.values().every(({ kind }) => kind === "fetched");
      if (hasAll)
        return done({
          states: all,
          writes: ofOwners.map(({ state }) => state.vector).reduce((a, b) => a.intersection(b)),
        });
      this.#asksFromMs = clock.monotonicMs() + limits.receiptsPauseMs;
      done();
    });
  }

  /**
   * The members whose states of the key are fetched before a counter drops the receipts of old increments: the owners,
   * and the nearest live fallbacks. A retry may have applied an increment a second time, and that version must be
   * merged while the receipt still shows it to be a repetition. If the retry's coordinator crashed before its fsync,
   * only a fallback may have that version.
   */
  #askedFor({ key, placement }: Request): string[] {
    const { membership, placements } = this.node;
    const fallbacks = placements.fallbacks(key.partition).slice(0, placement.all.length);
    return [...placement.all, ...fallbacks.filter((member) => membership.seemsAlive(member))];
  }
}
