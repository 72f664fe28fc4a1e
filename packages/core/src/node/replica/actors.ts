/**
 * Decides which actors of this node may still create dots, so that no dot is ever created twice (I5, decision 4). An
 * actor belongs to one *lifetime* of one key on this node. It consists of the node's `instance`, the number of the
 * node's start (`boot`), and a number that is unique within that start (`birth`).
 *
 * A dot may be sent to other members before its write is on disk. So after a crash, a damaged record or a failed fsync,
 * this node may not know all dots that it has created. All earlier actors are then *retired*: they create no more dots.
 * This needs no additional fsync.
 *
 * Someone may also start a second cluster from copies of all data directories. Its members cannot tell that they are
 * copies, so a node and its copy (its *twin*) could create the same dots, which cross-cluster replication could later
 * bring together. Two rules prevent that:
 *
 * - Every start but the first counts its births from a random number, so the new actors of twins differ.
 * - A node uses the actors of its earlier starts only if it meets another member's process that has been running since
 *   before the node stopped. In a copied cluster, all processes are new (I659).
 */
import { assert } from "../../base/assert.js";
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, ReadOutcome } from "../../ports/storage.js";
import type { LifetimeMark } from "../../replication/record.js";
import type { StartMark } from "../../wire/start-messages.js";

const META_NAME = "boot";

/** What each start of the node stores in the data directory for the next start. */
export interface BootRecord {
  /** How often this data directory was started, including this start. */
  readonly boot: number;
  /** Whether the node was stopped cleanly after this start, so that every dot that it had sent was on disk. */
  readonly clean: boolean;
  /** The oldest lifetime whose actors may still create dots. All earlier lifetimes are retired. */
  readonly floor: LifetimeMark;
  /**
   * The starts, up to this one, for which the other members have not yet confirmed that the data directory is not an
   * old copy.
   */
  readonly unproven: readonly StartMark[];
  /**
   * The data directory's secret key, with which a process proves that it runs on this directory or on a copy of it.
   * Undefined in the records of older releases.
   */
  readonly key?: Uint8Array | undefined;
  /**
   * The other members' processes that this node heard from before its last clean stop, each by the random number with
   * which a process identifies itself in its greetings. If this node meets one of them again after the restart, it is
   * in the original cluster. In a second cluster that was started from copies of all data directories, every process
   * would be new.
   */
  readonly witnesses?: readonly number[];
  /**
   * Whether the data directory comes from a release that stored no secret `key`, so that the key was only created at
   * this start. This field is not stored.
   *
   * A node exits if it hears that another copy of its directory was started later, because its own data is then
   * outdated. Normally it demands that this claim is signed with the key. But a copy that was made before the key
   * existed has created a different key, so a true claim would fail that check. With this flag, the claim is therefore
   * believed without it.
   */
  readonly isKeyNew?: boolean;
}

export const FOLDER_KEY_BYTES = 16;

export const bootMetaName = META_NAME;

export function encodeBoot(primitives: Primitives, record: BootRecord): MetaWrite {
  const writer = new Writer(primitives.text);
  writer.u32(record.boot);
  writer.u8(record.clean ? 1 : 0);
  writer.u32(record.floor.boot);
  writer.u48(record.floor.birth);
  writer.u8(record.unproven.length);
  for (const { boot, start } of record.unproven) {
    writer.u32(boot);
    writer.u48(start);
  }
  if (record.key !== undefined) {
    writer.raw(record.key);
    for (const process of record.witnesses ?? []) writer.u48(process);
  }
  return { name: META_NAME, value: seal(primitives, META_NAME, writer.take()) };
}

/** Returns the record of the last start, undefined for a new data directory, or "damaged". */
export function decodeBoot(primitives: Primitives, outcome: ReadOutcome): BootRecord | undefined | "damaged" {
  if (outcome.kind === "absent") return undefined;
  const bytes = outcome.kind === "found" ? unseal(primitives, META_NAME, outcome.value) : undefined;
  if (bytes === undefined) return "damaged";
  const reader = new Reader(primitives.text, bytes);
  const record = {
    boot: reader.u32(),
    clean: reader.u8() === 1,
    floor: { boot: reader.u32(), birth: reader.u48() },
    // A boot record that an older release has written ends before the list `unproven`, which is then empty.
    unproven: Array.from({ length: reader.remaining > 0 ? reader.u8() : 0 }, () => ({
      boot: reader.u32(),
      start: reader.u48(),
    })),
  };
  if (reader.remaining === 0) return record;
  const key = reader.raw(FOLDER_KEY_BYTES).slice();
  const witnesses = [] as number[];
  while (reader.remaining > 0) witnesses.push(reader.u48());
  return { ...record, key, witnesses };
}

/**
 * Returns the record for a new start of the node. `last` is the record of the previous start, or undefined for a new
 * data directory. `start` is the random number that identifies the new start.
 */
export function nextBoot(last: BootRecord | undefined, start: number, key?: Uint8Array): BootRecord {
  const boot = (last?.boot ?? 0) + 1;
  const floor = last?.clean === true ? last.floor : { boot, birth: 0 };
  const unproven = last === undefined ? [] : [...last.unproven, { boot, start }].slice(-limits.startsMax);
  const isKeyNew = last !== undefined && last.key === undefined;
  const witnesses = last?.clean === true ? (last.witnesses ?? []) : [];
  return { boot, clean: false, floor, unproven, witnesses, key: last?.key ?? key, ...(isKeyNew && { isKeyNew }) };
}

/** The largest `birth` of an actor. The field has 48 bits in records and dots. */
const BIRTH_MAX = 2 ** 48 - 1;
/**
 * A new actor is identified by the number of the node's start and by a serial number, its `birth`. An old copy of the
 * data directory may repeat the number of a start that has already happened. So until the other members have confirmed
 * that the directory is no such copy, births are counted from a random number above `PROVISIONAL_FROM`, and so differ
 * from those of that other start.
 */
const PROVISIONAL_FROM = 2 ** 40;
const PROVISIONAL_PLACES = 2 ** 47 - PROVISIONAL_FROM;

/**
 * Each actor that a node creates has a serial number, its `birth`. Returns the large random number from which births
 * are counted while the data directory may be an old copy, so that they differ from those of other copies. `draw` is a
 * random number from 0 to 1.
 */
export function provisionalBirth(draw: number): number {
  return PROVISIONAL_FROM + Math.floor(draw * PROVISIONAL_PLACES);
}

/**
 * Each new lifetime of a key gets a serial number, its `birth`. While the data directory may be an old copy, births are
 * counted from a large random number, to differ from those that the original has used. Once that is ruled out, they are
 * counted from the random number that this function returns. It is small, so that V8 can keep births as 31-bit
 * integers. `draw` is a random number from 0 to 1.
 */
export function smallBirth(draw: number): number {
  return Math.floor(draw * 2 ** 30);
}

export class Actors {
  #births = 0;
  #floor: LifetimeMark;
  /**
   * Set while the data directory may be an old copy, which would not know all dots of its earlier actors. Dots may then
   * only be created by actors of the current start whose serial number (`birth`) is above this value.
   */
  #provisionalFrom: number | undefined;
  #highestBirth = 0;
  /**
   * Whether another process may be running on a copy of this data directory, and creating dots with the actors of
   * earlier starts.
   */
  #mayHaveTwin = false;

  constructor(
    readonly instance: number,
    readonly boot: number,
    floor: LifetimeMark,
  ) {
    this.#floor = floor;
  }

  /**
   * Called at a start when the data directory may be a copy. The actors of earlier starts could then repeat dots that
   * the original has created, so they create none until two cases are ruled out:
   *
   * - The directory is an old copy in the same cluster. Calling `proven` rules that out.
   * - It is part of a second cluster that was started from copies of all directories. Calling `witnessed` rules that
   *   out.
   *
   * New actors get serial numbers (births) above `provisionalFrom`, a large random number, so that they differ from the
   * new actors of the original.
   */
  doubt(provisionalFrom: number): void {
    this.#provisionalFrom = provisionalFrom;
    this.#births = provisionalFrom;
    this.#mayHaveTwin = true;
  }

  /**
   * Called when the other members have confirmed that they know no later start of this node, so the data directory is
   * not an old copy.
   *
   * Until now, the serial numbers (births) of new actors were counted from a large random number, so that no process on
   * a duplicate of this directory would create the same actors. If `from` is given, they are now counted from that
   * smaller number, because small integers are cheaper in V8. A node with links to other sites passes undefined: over a
   * link, its writes could still meet those of a duplicate of the whole cluster.
   */
  proven(from: number | undefined): void {
    if (this.#provisionalFrom === undefined) return;
    this.#provisionalFrom = undefined;
    // Restart the count of new actors' serial numbers (births) at the small number `from`, unless this node has lost
    // records since it started. In that case `retireAll` has forbidden all actors with a birth below the count at that
    // moment to create dots, and new actors with small births would fall under that ban.
    if (from !== undefined && (this.#floor.boot < this.boot || this.#floor.birth === 0)) this.#births = from;
  }

  /**
   * Called when another member's process is found to have been running since before this node's last stop. In a second
   * cluster that was started from copies of all data directories, every process would be new. So this node is in the
   * original cluster, and may go on using the actors of its earlier starts. A copy of it in a second cluster never
   * meets such a process, and so never uses those actors.
   */
  witnessed(): void {
    this.#mayHaveTwin = false;
  }

  /**
   * A new lifetime (the identity under which this node creates dots for one key) that no key has had yet. The same one
   * is returned until `take` is called.
   */
  get next(): LifetimeMark {
    return { boot: this.boot, birth: this.#births + 1 };
  }

  /**
   * Returns a new lifetime for a key. `isUnused` must check that neither the key's state nor the write's context has
   * dots of that lifetime already, as they may if another member has created a version in this node's name, by a bug or
   * an attack. Lifetimes that fail the check are skipped.
   */
  nextFor(isUnused: (lifetime: LifetimeMark) => boolean): LifetimeMark {
    while (!isUnused(this.next)) this.take();
    return this.next;
  }

  /**
   * Marks the lifetime that the getter `next` returns as used, so that `next` returns a new one from now on. Must be
   * called whenever a key has been given that lifetime.
   */
  take(): void {
    this.#births++;
    assert(this.#births <= BIRTH_MAX, "a lifetime has a number of its own");
    this.#highestBirth = Math.max(this.#highestBirth, this.#births);
  }

  /** Returns the lifetime if its actors may still create dots; otherwise undefined. */
  inForce(mark: LifetimeMark | undefined): LifetimeMark | undefined {
    if (mark === undefined || (this.#mayHaveTwin && mark.boot !== this.boot)) return undefined;
    const from = this.#provisionalFrom;
    if (from !== undefined && (mark.boot !== this.boot || mark.birth <= from || mark.birth > this.#births))
      return undefined;
    const retired = mark.boot < this.#floor.boot || (mark.boot === this.#floor.boot && mark.birth < this.#floor.birth);
    return retired ? undefined : mark;
  }

  /**
   * Retires all existing actors, so that none creates another dot. Called when records were lost, because this node may
   * then have forgotten dots that it has created.
   */
  retireAll(): void {
    this.#births = Math.max(this.#births, this.#highestBirth);
    this.#floor = { boot: this.boot, birth: this.#births + 1 };
  }

  /**
   * Returns what the node stores about its actors when it stops, for its next start. `floor` is the oldest lifetime
   * whose actors may still create dots, and `clean` says whether every dot that was sent is on disk.
   */
  closing(clean: boolean): Pick<BootRecord, "boot" | "clean" | "floor"> {
    const { boot } = this;
    return { boot, clean, floor: this.#mayHaveTwin && this.#floor.boot < boot ? { boot, birth: 0 } : this.#floor };
  }
}
