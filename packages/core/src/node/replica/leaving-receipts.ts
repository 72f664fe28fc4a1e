/**
 * Finds the deduplication records (receipts) that a change removes from a key's state. They are added to the journal in
 * the same batch, so that a retry can still be recognized (I588).
 */
import { equalBytes } from "../../base/bytes.js";
import { stampMs } from "../../base/hlc.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { NONE } from "../../base/none.js";
import { receiptsLeaving, receiptsSince } from "../../consensus/past.js";
import { decodeRegister, hasSpans, isRegisterBody } from "../../consensus/register.js";
import type { Journal } from "../../receipts/journal.js";
import type { Addition } from "../../receipts/open-page.js";
import type { Volume } from "../../receipts/volume.js";
import { encodePast } from "../../versions/past-operation.js";
import { operationsLeaving, operationsOf } from "../../versions/retries.js";
import type { DeletedBuckets } from "./deleted-buckets.js";
import type { Change } from "./held.js";
import type { States } from "./states.js";

const NO_ADDITIONS: readonly Addition[] = NONE;
/**
 * Before a deduplication record moves from a key's state to the journal, a lookup in the journal checks whether it is
 * already there. One lookup can return many records, and a large state needs many lookups, so the work could grow
 * quadratically. Once the lookups for one change of a key have returned this many records in total, the remaining
 * records are added without a lookup.
 */
const SEARCHED_MAX = 1_024;

export class LeavingReceipts {
  constructor(
    readonly journal: Journal,
    readonly states: States,
    readonly deleted: Pick<DeletedBuckets, "remainsOf" | "isUnswept" | "deletions">,
  ) {}

  /**
   * Returns the journal writes for a change of a key on the fast path. The caller has compared the key's old and new
   * state, and passes the `receipts` that only the old one has.
   */
  ofPlain(key: KeyId, receipts: readonly Uint8Array[]): readonly Addition[] {
    return this.#add(this.journal.dot, key, receipts);
  }

  ofRegister(key: KeyId, before: Uint8Array | undefined, after: Uint8Array): readonly Addition[] {
    if (before === undefined || before === after) return NO_ADDITIONS;
    return this.#add(this.journal.ballot, key, this.#between(before, after));
  }

  /**
   * Returns the journal writes for a record that is being removed. Its receipts are saved only if the record is removed
   * because its DynamoDB table was deleted. No replica keeps the state then, and a retry must still not repeat the
   * write (I955).
   */
  ofDeleted(key: KeyId, body: Uint8Array | undefined): readonly Addition[] {
    if (body === undefined || !this.deleted.deletions.isDropped(key.id) || !this.#isDeleted(key, body))
      return NO_ADDITIONS;
    const { journal, states } = this;
    const sinceMs = journal.clock.wallMs() - limits.receiptLifeMs;
    const [volume, receipts] = isRegisterBody(body)
      ? [journal.ballot, receiptsSince(decodeRegister(states.primitives.text, body), sinceMs / 1000)]
      : [
          journal.dot,
          operationsOf(states.decode(body))
            .filter(({ stamp }) => stampMs(stamp) >= sinceMs)
            .map((past) => encodePast([past])),
        ];
    if (receipts.length === 0) return NO_ADDITIONS;
    if (journal.records.hasRoom) return this.#addNew(volume, key, receipts);
    // This record belongs to a deleted DynamoDB table. Its deduplication records should go to the journal, so that a
    // retry does not repeat its write in a new table of the same name. But the disk is full, so the journal only notes
    // that some were lost. Deleting a table is how an operator frees space, so it must not need any.
    journal.loseForSpace(volume);
    return NO_ADDITIONS;
  }

  #isDeleted({ id }: KeyId, body: Uint8Array): boolean {
    return this.deleted.isUnswept(id) && this.deleted.remainsOf(id, body) === undefined;
  }

  /**
   * Returns the writes that add to the journal the deduplication records that a change removes from a key's state.
   * These include the deduplication records of states that other nodes have sent, if the result of the merge does not
   * keep them.
   */
  of(key: KeyId, before: Uint8Array | undefined, { body, state, merged = [], outranked }: Change): readonly Addition[] {
    if (isRegisterBody(body)) {
      if (before !== undefined && this.#isDeleted(key, before)) return this.ofDeleted(key, before);
      if (outranked === undefined) return this.ofRegister(key, before, body);
      return this.#addNew(this.journal.ballot, key, this.#between(outranked, body));
    }
    const { states } = this;
    const sources = [...merged];
    if (before !== undefined && before !== body && !sources.some((each) => each.body === before))
      sources.push(states.parse(before));
    const replaced = sources.filter((each) => each.body !== body).map((each) => each.state);
    if (replaced.length === 0) return NO_ADDITIONS;
    const receipts = operationsLeaving(replaced, state ?? states.decode(body)).map((past) => encodePast([past]));
    return this.#addNew(this.journal.dot, key, receipts);
  }

  #between(lower: Uint8Array, higher: Uint8Array): readonly Uint8Array[] {
    if (!hasSpans(higher)) return [];
    const { text } = this.states.primitives;
    return receiptsLeaving(decodeRegister(text, lower), decodeRegister(text, higher));
  }

  /**
   * Returns the writes that add these receipts to the journal, except for those that the journal already has in memory.
   * Other nodes may send the same outdated state of a key many times, and each merge would otherwise add that state's
   * receipts again.
   */
  #addNew(volume: Volume, key: KeyId, receipts: readonly Uint8Array[]): readonly Addition[] {
    let left = SEARCHED_MAX;
    const news = receipts.filter((receipt) => {
      const found = left > 0 ? volume.atHand(key, receipt) : [];
      left -= found.length;
      return !found.some((known) => equalBytes(known, receipt));
    });
    return this.#add(volume, key, news);
  }

  #add(volume: Volume, { partition, hash }: KeyId, receipts: readonly Uint8Array[]): readonly Addition[] {
    if (receipts.length === 0) return NO_ADDITIONS;
    const { journal } = this;
    const addition = volume.add(
      partition,
      receipts.map((receipt) => ({ keyHash: hash, receipt })),
    );
    if (journal.isOnDisk) return [addition];
    addition.apply(journal.records.storage);
    return NO_ADDITIONS;
  }
}
