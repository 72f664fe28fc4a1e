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
   * Whether the tombstone also deletes versions that its vector does not cover, as it does under last-write-wins. Any
   * member may hold such a version, so all members must be reachable before the tombstone is removed.
   */
  readonly needsAll: boolean;
  /**
   * One entry for each replaced write that had an idempotency key. A fallback may have applied a retry of that write as
   * a second version, which only this record can recognize as replaced. `untilMs` is the latest time at which that may
   * have happened, and `by` is the instance that may have done it, or undefined if any member may have.
   */
  readonly retries: readonly { readonly untilMs: number; readonly by: number | undefined }[];
  /**
   * Whether every owner must hold this tombstone before it is removed. Normally it is enough for an owner to have no
   * record of the key, but not for a register. Storing a register's tombstone raises the owner's promised ballot, so
   * that it rejects late proposals which were made without knowledge of the delete (I364).
   */
  readonly mustBeHeld?: boolean;
}

export interface AwayMember {
  readonly name: string;
  readonly instance: number;
  /**
   * According to the member's last gossiped report, it has delivered to the owners all writes that it coordinated as a
   * fallback before this time. 0 if there is no report.
   */
  readonly handedOverUntilMs: number;
}

/** Unreachable members that may hold an older state of a key, and the reason why they may. */
export interface AwayHolders {
  readonly reason: "owner" | "actor" | "noted" | "notes-lost" | "needs-all" | "retried";
  readonly names: readonly string[];
}

/**
 * Finds the unreachable members (`away`) that may hold an older state of a record, and for which its removal must
 * therefore wait. Returns undefined if there are none (I50). `noted` are the members to which, according to the
 * reachable members' notes, copies of the partition were sent.
 *
 * If any unreachable member has a version that the record covers, consider the first one that got it. It either created
 * the version, and so is among the `actors`, or received it from a reachable member, which has noted that or knows it
 * as an owner.
 *
 * Beyond that, a member behind a network partition can coordinate writes that no other member knows of. The record may
 * delete some of these without covering them (`needsAll` and `retries`).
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
 * For each step of removing a tombstone, the responses of an owner that let the removal continue. After `mark`, every
 * owner must hold the marked record or nothing.
 */
const passes: Readonly<Record<ReapStep, ReadonlySet<ReapAnswer>>> = {
  ask: new Set<ReapAnswer>(["same", "marked", "gone"]),
  mark: new Set<ReapAnswer>(["marked", "gone"]),
  remove: new Set<ReapAnswer>(["gone"]),
};

/**
 * The responses that allow removing expired values from a record that stays. `same` is not among them: a member that
 * speaks protocol 4 mistakes the request for one about the whole record, and may respond `same`, but never `expired`.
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
 * Tracks the records of one partition through the steps of garbage collection, and drops those that an owner objects
 * to.
 */
export class ReapBatch {
  #records: readonly DeadRecord[];
  /** For each record, the owners that responded in the step `ask` that they have no record of the key. */
  readonly #lacking = new Map<DeadRecord, Set<string>>();

  /**
   * `earlier` are the owners that come before this node in the partition's preference list. If one of them holds a
   * record, this node leaves the removal of that record to it.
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
   * Evaluates the responses of all owners in one step. Each owner has one response for each of the remaining `records`,
   * or undefined if it did not respond. Returns the records whose removal cannot continue, each with the reason, and
   * drops them from the batch.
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
      // Removing expired values is not left to an earlier owner in the preference list. If that owner stored the record
      // under release 0.4, it has no index entry that tells it when the value is due.
      const isLeftTo = this.earlier.has(owner) && record.expiredByMs === undefined;
      if (step === "ask" && isLeftTo && answer !== "gone") return { reason: "earlier-owner", owner };
      if (passing.has(answer) && (step !== "ask" || this.#takeHolding(record, owner, answer))) continue;
      return { reason: answer === "unsure" ? "owner-unsure" : "owner-differs", owner };
    }
    return undefined;
  }

  /**
   * Remembers whether the owner lacks the record, given its response in the step `ask`. Returns false if the removal
   * must stop: the owner lacks a record that it must hold (`mustBeHeld`), or it lacked the record when first asked and
   * has received it since.
   */
  #takeHolding(record: DeadRecord, owner: string, answer: ReapAnswer): boolean {
    const lacking = this.#lacking.get(record);
    if (answer !== "gone") return lacking?.has(owner) !== true;
    this.#lacking.set(record, (lacking ?? new Set<string>()).add(owner));
    return record.mustBeHeld !== true;
  }
}
