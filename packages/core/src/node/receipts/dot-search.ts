/**
 * Finds out whether a write to an eventually consistent key was already applied, by searching for its deduplication
 * records (receipts), so that a retry whose first attempt is found creates no second version (I13). A retry asks all owners. A first attempt
 * searches only on this node.
 */
import { equalBytes, low32 } from "../../base/bytes.js";
import { isFirstAttempt } from "../../base/call-check.js";
import { fail, type Outcome } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { inSeries } from "../../base/repeat.js";
import { earlierAttempt, type EarlierAttempt } from "../../receipts/earlier-attempt.js";
import type { Journal } from "../../receipts/journal.js";
import { ONLY_INDEXED } from "../../receipts/volume.js";
import { compareDots } from "../../versions/actor.js";
import type { KeyState } from "../../versions/key-state.js";
import { isOfSave, isSameCheck, type Operation } from "../../versions/operation.js";
import { decodePast, isPast, type PastOperation } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { Message } from "../../wire/messages.js";
import type { FindReceipts } from "../../wire/receipt-messages.js";
import type { Request } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { NoReply } from "../rpc/calls.js";
import type { Deadline, Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import { hadNoEffect, refusalIn } from "./no-effect.js";
import type { ReceiptService } from "./receipt-service.js";

export interface DotSearchOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly slowMembers: Pick<SlowMembers, "isSlow">;
  readonly buckets: Pick<Buckets, "recentDeletionOf">;
  readonly journal: Journal;
  readonly receiptService: ReceiptService;
}

export interface Searched {
  readonly receipts: readonly PastOperation[];
  /**
   * Whether finding no receipt rules out an earlier attempt. That needs responses from a majority of the owners, each
   * of which has lost no recent receipts.
   */
  readonly isComplete: boolean;
  /**
   * A retried write first reads its key, and then asks the key's owners for the receipt of an earlier attempt. This is
   * set if their responses cannot rule out such an attempt, and fewer owners have responded than to the read. A retry
   * that demands a strict quorum must then fail with this error, unless its receipt was found.
   */
  readonly failure?: Outcome<never> | undefined;
}

export const NOT_SEARCHED: Searched = { receipts: [], isComplete: true };

export class DotSearch {
  /** How many writes that may have been retries were applied although an earlier attempt could not be ruled out. */
  uncertainRetries = 0;
  readonly #options: DotSearchOptions;

  constructor(options: DotSearchOptions) {
    this.#options = options;
  }

  mayHave(key: KeyId, operation: Operation): boolean {
    return this.#options.journal.dot.mayHave(key, operation.id);
  }

  /**
   * Whether another member may have applied an attempt of this write whose version has not reached this node, and may
   * never reach it. The signs are a receipt of such an attempt, or another member's recent search for this write's
   * receipts.
   */
  hasBegunElsewhere(key: KeyId, { id }: Operation, { receipts }: Searched): boolean {
    const isApplied = (each: PastOperation): boolean => equalBytes(each.operation.id, id) && !hadNoEffect(each);
    return receipts.some(isApplied) || this.#options.receiptService.searches.has(key, id);
  }

  /**
   * Searches only this node's journal for the receipts with these ids. This is done for first attempts, because even
   * they may be delivered twice, or after their own retry. Such a duplicate comes soon, so only the journal's recent,
   * indexed part is searched, and not its slower archive.
   */
  searchHere(key: KeyId, ids: readonly Uint8Array[], done: (searched: Searched) => void): void {
    const receipts: PastOperation[] = [];
    const search = (id: Uint8Array, next: () => void): void =>
      this.#options.journal.dot.find(
        key,
        id,
        (found) => {
          receipts.push(...found.flatMap((receipt) => decodePast(receipt)));
          next();
        },
        ONLY_INDEXED,
      );
    inSeries(ids, search, () => done({ receipts, isComplete: true }));
  }

  /**
   * Asks all owners of the key for the receipts with these ids.
   *
   * `reached` is the number of owners that have just responded to a read of the key. The search waits for that many
   * responses for up to half of the request's remaining time, because the write needs the rest. It waits for further
   * owners only if they seem alive, and only for `fallbackAfterMs`. It does not wait for an owner that is known to be
   * slow, if the other responses are enough to rule out an earlier attempt.
   */
  searchOwners(
    request: Request,
    ids: readonly Uint8Array[],
    reached: number,
    done: (searched: Searched) => void,
  ): void {
    const { environment, deadlines, membership, slowMembers } = this.#options;
    const { clock, self } = environment;
    const { key, placement, deadlineAtMs } = request;
    const waitMs = (deadlineAtMs - clock.monotonicMs()) / 2;
    const open = new Set([self, ...placement.all]);
    const receipts: PastOperation[] = [];
    let answered = 0;
    let whole = 0;
    let isPatient = true;
    let isOver = false;
    const endIfDue = (): void => {
      if (isOver || open.has(self) || (answered < reached && open.size > 0)) return;
      const isComplete = whole > placement.reads.length / 2;
      const isAwaited = (name: string): boolean =>
        membership.seemsAlive(name) && !(isComplete && slowMembers.isSlow(name));
      if (isPatient && open.values().some(isAwaited)) return;
      isOver = true;
      for (const timer of timers) timer.cancel();
      done({
        receipts,
        isComplete,
        failure: answered < reached && !isComplete ? unanswered(reached, answered) : undefined,
      });
    };
    const after = (ms: number, change: () => unknown): Deadline =>
      deadlines.at(clock.monotonicMs() + ms, () => {
        change();
        endIfDue();
      });
    // Two timers limit the wait for the owners' responses. After `fallbackAfterMs`, the search settles for as many
    // responses as the key's read has had (`reached`). After `waitMs`, it stops waiting for anyone, even for the search
    // of this node's own journal, because the local disk may hang too.
    const timers = [after(limits.fallbackAfterMs, () => (isPatient = false)), after(waitMs, () => open.clear())];
    for (const name of Array.from(open)) {
      this.#ask(name, { kind: "find-receipts", id: key.id, of: "dot", ids }, waitMs, (reply) => {
        open.delete(name);
        if (reply.kind === "receipts-reply" && reply.receipts.every(isPast)) {
          receipts.push(...reply.receipts.flatMap((receipt) => decodePast(receipt)));
          if (placement.all.includes(name)) answered++;
          if ((reply.horizon?.ageMs ?? Infinity) > limits.operationMemoryMs) whole++;
        }
        endIfDue();
      });
    }
  }

  /**
   * Decides whether the write was already applied, from the receipts in `state`, in `searched` and in this node's
   * journal. The journal's part in memory is searched again, because receipts may have moved there from the state since
   * the search.
   *
   * An earlier attempt counts only if `state` covers its dot. Otherwise it has reached too few disks, and the write
   * must run again. The exception is an attempt that created no version, which always counts.
   */
  earlier(key: KeyId, named: Operation, state: KeyState, searched: Searched): EarlierAttempt<PastOperation> {
    const { clock } = this.#options.environment;
    const own = this.#options.journal.dot.atHand(key, named.id).flatMap((receipt) => decodePast(receipt));
    const isSame = ({ operation }: PastOperation): boolean => isSameCheck(named.check, operation.check);
    const isInState = ({ dot }: PastOperation): boolean => state.vector.covers(dot);
    const deletedAt = this.#options.buckets.recentDeletionOf(key.id);
    const receipts = [...operationsOf(state), ...own, ...searched.receipts]
      // Ignore receipts from before the bucket's last deletion: an idempotency key can be used again after it (I1145).
      .filter((receipt) => receipt.stamp > deletedAt || isInState(receipt))
      .filter(({ operation }) => equalBytes(operation.id, named.id))
      // Ignore the refusal of a different request: a client may correct a refused write, and send it again with the
      // same idempotency key.
      .filter((receipt) => refusalIn(receipt) === undefined || isSame(receipt))
      .sort((a, b) => Number(isInState(b)) - Number(isInState(a)) || compareDots(a.dot, b.dot));
    return earlierAttempt(receipts, {
      isSame,
      isFirstOfCall: isFirstAttempt(Number(named.check)),
      checkOf: ({ operation }) => low32(operation.check),
      // An attempt that created no version has no dot that a state could cover, but its result is still final (I954).
      isCovered: (receipt) => isInState(receipt) || hadNoEffect(receipt),
      // An idempotency key may be used again after a while, but a read is never good for a second save.
      isRecent: ({ stamp }) => isOfSave(named.id) || stampMs(stamp) >= clock.wallMs() - limits.operationMemoryMs,
      isComplete: () => searched.isComplete,
    });
  }

  #ask(name: string, question: FindReceipts, waitMs: number, done: (reply: Message | NoReply) => void): void {
    const { environment, peers, receiptService } = this.#options;
    if (name === environment.self) receiptService.find(question, done);
    else peers.askWithin(name, question, waitMs, done);
  }
}

function unanswered(needed: number, received: number): Outcome<never> {
  const detail = "too few replicas have confirmed whether an earlier attempt of this write took effect; try again";
  return fail("quorum-not-met", detail, "unknown", { needed, received });
}
