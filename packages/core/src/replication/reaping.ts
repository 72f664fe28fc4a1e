/**
 * Decides which tombstones may be removed, from what all owners of their partition answer (decision 23; known disaster
 * 16). In the step `ask` each owner says whether it holds the same state or nothing. After a quiescence check, each
 * owner marks the record (`mark`), and then removes what it marked (`remove`), the asking owner last. Every step
 * compares digests again. If an owner had nothing, `ask` is repeated after the check, and it must still have nothing.
 * An owner that does not answer or holds another state stops the removal of that record, and so does any other member
 * that is away and may hold an older state (decision 23).
 */
import { assert } from "../base/assert.js";
import type { ReapStep, ReapAnswer } from "../base/reap-answers.js";
import { EVERYONE } from "./copy-notes.js";

export interface DeadRecord {
  readonly id: Uint8Array;
  readonly hash: bigint;
  readonly digest: bigint;
  /** When its newest version was written: milliseconds since the epoch. */
  readonly sinceMs: number;
  /** Set if the record stays, and only its values that had expired by this time are emptied. */
  readonly expiredByMs?: number | undefined;
  /** The instances in its version vector. They have created the versions that it covers. */
  readonly actors: readonly number[];
  /** Whether it also deletes versions that its vector does not cover, as under last-write-wins. Any member may have one. */
  readonly needsAll: boolean;
  /** For each named write that it has replaced: until when a fallback may have given it a second dot, and which, if that is known. */
  readonly retries: readonly { readonly untilMs: number; readonly by: number | undefined }[];
  /**
   * Whether it is not enough that an owner has nothing of it. An owner that stores the tombstone of a register raises its
   * promise, and so takes no more proposals that were made without it (I364).
   */
  readonly mustBeHeld?: boolean;
}

export interface AwayMember {
  readonly name: string;
  readonly instance: number;
  /** By its last report, owners have everything that it coordinated as a fallback before this time; 0 without a report. */
  readonly handedOverUntilMs: number;
}

/** Members that are away and may hold an older state of a key, and why they may. */
export interface AwayHolders {
  readonly reason: "owner" | "actor" | "noted" | "notes-lost" | "needs-all" | "retried";
  readonly names: readonly string[];
}

/**
 * Those of the members `away` that the removal of a record must wait for; undefined if none (I50). `noted`: the
 * partition's notes on all other members. The first absent member that got a covered version has created it, or has
 * received it from a member that is present, which has noted that or counts it as an owner. But a member that is cut off can
 * coordinate writes of which no other knows, and the record may delete some of these without covering them.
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

/** The answers with which a step has succeeded. After `mark` every owner must hold the marked record or nothing. */
const passes: Readonly<Record<ReapStep, ReadonlySet<ReapAnswer>>> = {
  ask: new Set<ReapAnswer>(["same", "marked", "gone"]),
  mark: new Set<ReapAnswer>(["marked", "gone"]),
  remove: new Set<ReapAnswer>(["gone"]),
};

/** A member of protocol 4 takes the question about expired values for one about the record. It never gives this answer. */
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

export class ReapBatch {
  #records: readonly DeadRecord[];
  /** For each record, the owners that had nothing of it when they were asked. */
  readonly #lacking = new Map<DeadRecord, Set<string>>();

  /**
   * `earlier`: the owners that come before the asking one in the partition's order; records that one of them holds are
   * left for it to reap.
   */
  constructor(
    readonly partition: number,
    readonly epoch: number,
    /** All owners, including the asking one. */
    readonly owners: readonly string[],
    readonly earlier: ReadonlySet<string>,
    records: readonly DeadRecord[],
  ) {
    assert(owners.length > 0, "tombstones are removed by the answers of owners");
    this.#records = records;
  }

  /** The records that no owner has stopped. Answers of owners come in this order. */
  get records(): readonly DeadRecord[] {
    return this.#records;
  }

  /**
   * Whether the owners must be asked again after the check. It waits until older states have arrived, and an owner without
   * the tombstone keeps such a state, and passes it on.
   */
  get hasLackingOwner(): boolean {
    return this.#records.some((record) => this.#lacking.has(record));
  }

  /** Whether the records stay, and lose only their expired values. A batch has records of one sort. */
  get isEmptying(): boolean {
    return this.#records[0]?.expiredByMs !== undefined;
  }

  /** Leaves out the records that must wait. */
  keep(mayGo: (record: DeadRecord) => boolean): void {
    this.#records = this.#records.filter(mayGo);
  }

  /**
   * Takes the answers of all owners in one step: one answer for each remaining record, or undefined if the owner did
   * not answer. Returns the records that were stopped, with the reason; they are no longer part of the batch.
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
      // An earlier owner that stored the record under release 0.4 has no entry by which it would find the value.
      const isLeftTo = this.earlier.has(owner) && record.expiredByMs === undefined;
      if (step === "ask" && isLeftTo && answer !== "gone") return { reason: "earlier-owner", owner };
      if (passing.has(answer) && (step !== "ask" || this.#takeHolding(record, owner, answer))) continue;
      return { reason: answer === "unsure" ? "owner-unsure" : "owner-differs", owner };
    }
    return undefined;
  }

  /** Returns false if the owner must hold the record and does not, or has got it since it was first asked. */
  #takeHolding(record: DeadRecord, owner: string, answer: ReapAnswer): boolean {
    const lacking = this.#lacking.get(record);
    if (answer !== "gone") return lacking?.has(owner) !== true;
    this.#lacking.set(record, (lacking ?? new Set<string>()).add(owner));
    return record.mustBeHeld !== true;
  }
}
