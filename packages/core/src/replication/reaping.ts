/**
 * Decides which tombstones may be removed, from the responses of all owners of their partition (decision 23; known
 * disaster 16). One owner leads these steps, and each step compares the records' digests again:
 *
 * 1. `ask`: each owner says whether it holds the same state or nothing.
 * 2. A quiescence check (quiescence-check.ts) proves that no older state is in flight. If an owner had nothing, `ask`
 *    is then repeated, and that owner must still have nothing.
 * 3. `mark`: each owner marks the record for removal.
 * 4. `remove`: each owner removes what it has marked, the leading owner last.
 *
 * A record is not removed if an owner does not respond or holds another state, or if any other member is unreachable
 * and may hold an older state (decision 23).
 */
import { assert } from "../base/assert.js";
import type { ReapStep, ReapAnswer } from "../base/reap-answers.js";
import { EVERYONE } from "./copy-notes.js";

/** A record that is due for garbage collection, because it has tombstones or expired values. */
export interface DeadRecord {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly digest: bigint;
  /** When the record's newest version was written, in milliseconds since the epoch. */
  readonly sinceMs: number;
  /** Set if the record itself must stay, and only values that had expired by this time are removed from it. */
  readonly expiredByMs?: number | undefined;
  /**
   * The instance IDs in the record's version vector: those of the members that created the versions which it covers.
   */
  readonly actors: readonly number[];
  /**
   * Whether all members must be reachable before the tombstone is removed, because any of them may hold a version that
   * it deletes. That is so under last-write-wins, where a tombstone also deletes versions that its vector does not
   * cover. It is also so in a linked bucket, where any member may be receiving an older state from another site.
   */
  readonly needsAll: boolean;
  /**
   * One entry for each write with an idempotency key that this record's versions have replaced. An unreachable member
   * may have applied a retry of that write as a fallback, which creates a duplicate version. Only this record shows
   * that the duplicate is obsolete too, so removing the record too early could bring the value back. `untilMs` is the
   * latest time at which a retry may have been applied. `by` is the only instance that may have applied one, or
   * undefined if any member may have.
   */
  readonly retries: readonly { readonly untilMs: number; readonly by: number | undefined }[];
  /**
   * Whether every owner must have stored this tombstone before it is removed. Normally an owner may also have no record
   * of the key at all, but not if the key is a register. Storing a register's tombstone raises the ballot below which
   * the owner rejects proposals. So a delayed proposal from before the delete cannot bring the value back (I364).
   */
  readonly mustBeHeld?: boolean;
}

export interface AwayMember {
  readonly name: string;
  readonly instance: number;
  /**
   * The unreachable member has delivered to the owners all writes that it coordinated as a fallback before this time.
   * The time comes from the member's last gossiped report, and is 0 if there is none.
   */
  readonly handedOverUntilMs: number;
}

/** Unreachable members that may hold an older state of a key, and the reason why they may. */
export interface AwayHolders {
  readonly reason: "owner" | "actor" | "noted" | "notes-lost" | "needs-all" | "retried";
  readonly names: readonly string[];
}

/**
 * Finds the unreachable members (`away`) that may hold an older state of a deleted or expired key. The key's record
 * must not be removed until they are back. Returns them with the reason, or undefined if there are none (I50).
 *
 * An unreachable member is returned if it is one of the `owners`, one of the `actors` of the record's vector, or among
 * `noted`, the members to which the reachable ones report having sent copies of the partition's keys. This may miss
 * some holders of a version that the record covers, but a single one is enough to keep the record, and one is always
 * found. Consider the unreachable member that got that version first. It has either created the version, and so is an
 * actor, or received it from a reachable member, and so is noted or an owner.
 *
 * A member behind a network partition can also coordinate writes that no other member knows of. The record's vector
 * does not cover these, but the record may still be needed to delete them, in two cases:
 *
 * - Under last-write-wins (`needsAll`), a tombstone deletes every version with an older timestamp. So every unreachable
 *   member is returned.
 * - The unknown write may be a retry of a write that the record has replaced (`retries`). So each unreachable member
 *   that may have applied such a retry is returned.
 */
export function awayHolders(
  { actors, needsAll, retries }: Pick<DeadRecord, "actors" | "needsAll" | "retries">,
  away: readonly AwayMember[],
  owners: readonly string[],
  noted: ReadonlySet<string>,
): AwayHolders | undefined {
  const reasonOf = ({ name, instance, handedOverUntilMs }: AwayMember): AwayHolders["reason"] | undefined => {
    if (owners.includes(name)) return "owner";
    if (actors.includes(instance)) return "actor";
    if (noted.has(name)) return "noted";
    if (needsAll) return "needs-all";
    if (retries.some(({ untilMs, by = instance }) => by === instance && untilMs >= handedOverUntilMs)) return "retried";
    return noted.has(EVERYONE) ? "notes-lost" : undefined;
  };
  const reason = away.map(reasonOf).find((each) => each !== undefined);
  return reason && { reason, names: away.filter((each) => reasonOf(each) === reason).map(({ name }) => name) };
}

/**
 * For each step of removing a tombstone, the responses of an owner that let the removal continue. For example, after
 * the step `mark`, every owner must have marked its record for removal, or have no record of the key.
 */
const passes: Readonly<Record<ReapStep, ReadonlySet<ReapAnswer>>> = {
  ask: new Set<ReapAnswer>(["same", "marked", "gone"]),
  mark: new Set<ReapAnswer>(["marked", "gone"]),
  remove: new Set<ReapAnswer>(["gone"]),
};

/**
 * The responses of an owner that allow removing just the expired values from a record, while the record itself stays.
 * `same` ("I have this state") is not among them, because it does not say that the owner finds them expired too.
 */
const passesForEmptying: ReadonlySet<ReapAnswer> = new Set<ReapAnswer>(["expired", "gone"]);

/** Why a record can't be removed yet, and the owner responsible. */
export interface ReapWait {
  readonly reason: "owner-away" | "owner-differs" | "owner-unsure" | "earlier-owner";
  readonly owner: string;
}

export interface StoppedRecord {
  readonly record: DeadRecord;
  readonly wait: ReapWait;
}

/**
 * A batch of deleted or expired records of one partition on their way through garbage collection. All owners are asked
 * at each step, and a record leaves the batch, and stays on disk, if any owner objects to its removal.
 */
export class ReapBatch {
  #records: readonly DeadRecord[];
  /**
   * For each record in the batch, the owners that have no record of its key, according to their response in the first
   * step of garbage collection (`ask`).
   */
  readonly #lacking = new Map<DeadRecord, Set<string>>();

  /**
   * `earlier` are the owners that come before this node in the partition's preference list. If one of them has one of
   * the `records` too, this node leaves the garbage collection of that record to that owner.
   */
  constructor(
    readonly partition: number,
    readonly epoch: number,
    /** All owners of the partition, including this node. */
    readonly owners: readonly string[],
    readonly earlier: ReadonlySet<string>,
    records: readonly DeadRecord[],
  ) {
    assert(owners.length > 0, "tombstones are removed by the answers of owners");
    this.#records = records;
  }

  /**
   * The records that are still in the batch, because no owner has objected to their removal. An owner's responses must
   * be in this order.
   */
  get records(): readonly DeadRecord[] {
    return this.#records;
  }

  /**
   * Whether some owner lacks one of the tombstones, so that the owners must be asked again after the quiescence check.
   * That check only waits until older states have arrived. An owner without the tombstone would store such a state and
   * pass it on.
   */
  get hasLackingOwner(): boolean {
    return this.#records.some((record) => this.#lacking.has(record));
  }

  /**
   * Whether this batch only removes expired values from records that stay, instead of removing whole records. A batch
   * never mixes the two kinds.
   */
  get isEmptying(): boolean {
    return this.#records[0]?.expiredByMs !== undefined;
  }

  /** Keeps in the batch only the records for which `mayGo` is true. The others must wait for a later batch. */
  keep(mayGo: (record: DeadRecord) => boolean): void {
    this.#records = this.#records.filter(mayGo);
  }

  /**
   * Evaluates the responses of all owners in one step of garbage collection. `answers` has, for each owner, one
   * response for each record that is still in the batch, or undefined if the owner did not respond. Returns the records
   * whose removal cannot continue, each with the reason, and drops them from the batch.
   */
  take(step: ReapStep, answers: ReadonlyMap<string, readonly ReapAnswer[] | undefined>): readonly StoppedRecord[] {
    const stopped: StoppedRecord[] = [];
    this.#records = this.#records.filter((record, at) => {
      const wait = this.#waitOf(step, record, at, answers);
      if (wait !== undefined) stopped.push({ record, wait });
      return wait === undefined;
    });
    return stopped;
  }

  #waitOf(
    step: ReapStep,
    record: DeadRecord,
    at: number,
    answers: ReadonlyMap<string, readonly ReapAnswer[] | undefined>,
  ): ReapWait | undefined {
    const passing = step === "ask" && record.expiredByMs !== undefined ? passesForEmptying : passes[step];
    for (const owner of this.owners) {
      const answer = answers.get(owner)?.[at];
      if (answer === undefined) return { reason: "owner-away", owner };
      // Garbage collection of a whole record is led by the first owner in the preference list that has the record, so
      // this node gives way to an owner ahead of it.
      //
      // But with `expiredByMs`, the record stays, and only its expired values are removed from it to free space. This
      // node does not give way then. The owner ahead of it may have stored the record under release 0.4, without an
      // index entry that says when those values expire, and would never begin to remove them.
      const isLeftTo = this.earlier.has(owner) && record.expiredByMs === undefined;
      if (step === "ask" && isLeftTo && answer !== "gone") return { reason: "earlier-owner", owner };
      if (passing.has(answer) && (step !== "ask" || this.#takeHolding(record, owner, answer))) continue;
      return { reason: answer === "unsure" ? "owner-unsure" : "owner-differs", owner };
    }
    return undefined;
  }

  /**
   * Remembers whether an owner has no record of the key, given its response in the step `ask` of garbage collection.
   * Returns false if the record's removal must stop, which happens in two cases:
   *
   * - The owner lacks the tombstone of a register, which every owner must have stored first (`mustBeHeld`).
   * - The owner had no record when first asked, and has one now. It may have received an older state in between, and
   *   passed it on.
   */
  #takeHolding(record: DeadRecord, owner: string, answer: ReapAnswer): boolean {
    const lacking = this.#lacking.get(record);
    if (answer !== "gone") return lacking?.has(owner) !== true;
    this.#lacking.set(record, (lacking ?? new Set<string>()).add(owner));
    return record.mustBeHeld !== true;
  }
}
