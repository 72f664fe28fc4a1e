/** Finds out whether a write of an available key was done already (I13). A retry asks the owners, a first attempt only this node. */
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
import { isSameCheck, type Operation } from "../../versions/operation.js";
import { decodePast, isPast, type PastOperation } from "../../versions/past-operation.js";
import { operationsOf } from "../../versions/retries.js";
import type { Message, OperationTag } from "../../wire/messages.js";
import type { FindReceipts } from "../../wire/receipt-messages.js";
import type { Request } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Releases } from "../membership/members/releases.js";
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
  readonly releases: Pick<Releases, "isUpgrading">;
  readonly buckets: Pick<Buckets, "recentDeletionOf">;
  readonly journal: Journal;
  readonly receiptService: ReceiptService;
}

type Named = Pick<OperationTag, "id" | "check" | "alias">;

export interface Searched {
  readonly receipts: readonly PastOperation[];
  /** False if too few owners have answered that have lost no recent receipt. */
  readonly isComplete: boolean;
  /** Set if fewer owners have answered than for the read. A strict retry must then fail, unless its receipt was found. */
  readonly failure?: Outcome<never> | undefined;
}

export const NOT_SEARCHED: Searched = { receipts: [], isComplete: true };

export class DotSearch {
  /** How many possible retries have run although their first attempt could not be ruled out. */
  uncertainRetries = 0;
  readonly #options: DotSearchOptions;

  constructor(options: DotSearchOptions) {
    this.#options = options;
  }

  mayHave(key: KeyId, operation: Named): boolean {
    const { dot } = this.#options.journal;
    const alias = this.#aliasOf(operation);
    return dot.mayHave(key, operation.id) || (alias !== undefined && dot.mayHave(key, alias.id));
  }

  /** Whether another member may have applied an attempt that has not reached this node, and may never. */
  hasBegunElsewhere(key: KeyId, { id }: Named, { receipts }: Searched): boolean {
    const isApplied = (each: PastOperation): boolean => equalBytes(each.operation.id, id) && !hadNoEffect(each);
    return receipts.some(isApplied) || this.#options.receiptService.searches.has(key, id);
  }

  /** The ids under which an earlier attempt may have left its receipt. */
  idsOf(operation: Named): Uint8Array[] {
    const alias = this.#aliasOf(operation);
    return alias === undefined ? [operation.id] : [operation.id, alias.id];
  }

  #aliasOf({ alias }: Named): Operation | undefined {
    return alias !== undefined && this.#options.releases.isUpgrading ? alias : undefined;
  }

  /** Even a first attempt may arrive twice, or after its own retry. It does so soon, and must not wait for a search of the archive. */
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
   * Asks all owners. `reached` of them have just answered a read, and so many are awaited for half of the request's time:
   * the write needs the rest. The others get `fallbackAfterMs`, if they seem alive. A slow one is awaited only if the
   * others cannot rule out an earlier attempt.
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
      if (isPatient && [...open].some(isAwaited)) return;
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
    // This node's own disk may hang too.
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
   * An attempt that the state does not cover is on too few disks, so the write must run again. That does not hold for
   * one that had no effect. Receipts may have left this node's state since the search; those are still in memory.
   */
  earlier(key: KeyId, named: Named, state: KeyState, searched: Searched): EarlierAttempt<PastOperation> {
    const { clock } = this.#options.environment;
    const ids = this.idsOf(named);
    const own = ids
      .flatMap((id) => this.#options.journal.dot.atHand(key, id))
      .flatMap((receipt) => decodePast(receipt));
    const isSame = ({ operation }: PastOperation): boolean =>
      isSameCheck(named.check, operation.check) || operation.check === named.alias?.check;
    const isInState = ({ dot }: PastOperation): boolean => state.vector.covers(dot);
    const deletedAt = this.#options.buckets.recentDeletionOf(key.id);
    const receipts = [...operationsOf(state), ...own, ...searched.receipts]
      // An idempotency key belongs to one life of a bucket (I1145).
      .filter((receipt) => receipt.stamp > deletedAt || isInState(receipt))
      .filter(({ operation }) => ids.some((id) => equalBytes(operation.id, id)))
      // A client may correct a refused write, and send it under the same key.
      .filter((receipt) => refusalIn(receipt) === undefined || isSame(receipt))
      .sort((a, b) => Number(isInState(b)) - Number(isInState(a)) || compareDots(a.dot, b.dot));
    return earlierAttempt(receipts, {
      isSame,
      isFirstOfCall: isFirstAttempt(Number(named.check)),
      checkOf: ({ operation }) => low32(operation.check),
      // A write that had no effect is final although no state covers it (I954).
      isCovered: (receipt) => isInState(receipt) || hadNoEffect(receipt),
      isRecent: ({ stamp }) => stampMs(stamp) >= clock.wallMs() - limits.operationMemoryMs,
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
