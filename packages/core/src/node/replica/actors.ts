/**
 * Decides which actors of this node may still create dots (I5, decision 4). An actor is (instance, boot, birth) and
 * belongs to one lifetime of one key on this node.
 *
 * A dot may be sent to other members before its write is flushed. So after a crash, a damaged record or a failed flush,
 * this node may not know all dots that it has created. All earlier actors are then retired, because they could create
 * the same dot twice. This needs no additional flush.
 *
 * All members may also run on copies of their folders, and confirm each other. A link can bring the writes of such twins
 * together. So each later start counts its births from a random number, and continues earlier lifetimes only if another
 * member's process has run all the time (I659).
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

/** What one start stores for the next one. */
export interface BootRecord {
  /** How often this data folder was started, including this start. */
  readonly boot: number;
  /** Whether the node was stopped cleanly after this start, so that every dot that it had sent was flushed. */
  readonly clean: boolean;
  /** Earlier lifetimes than this one are retired. */
  readonly floor: LifetimeMark;
  /** This start and earlier ones of which no other member has confirmed yet that the folder was not an old copy. */
  readonly unproven: readonly StartMark[];
  /**
   * The folder's own key, which proves that a process runs on it or on a copy; undefined in records of older versions.
   */
  readonly key?: Uint8Array | undefined;
  /** Processes of other members that were heard from before the last clean stop. */
  readonly witnesses?: readonly number[];
  /** The folder was started before it had a key. So marks of its later starts can't be recognised. Not stored. */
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

/** Returns the record of the last start, undefined for a new folder, or "damaged". */
export function decodeBoot(primitives: Primitives, outcome: ReadOutcome): BootRecord | undefined | "damaged" {
  if (outcome.kind === "absent") return undefined;
  const bytes = outcome.kind === "found" ? unseal(primitives, META_NAME, outcome.value) : undefined;
  if (bytes === undefined) return "damaged";
  const reader = new Reader(primitives.text, bytes);
  const record = {
    boot: reader.u32(),
    clean: reader.u8() === 1,
    floor: { boot: reader.u32(), birth: reader.u48() },
    // Records of older versions end here.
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

/** The record of a start that follows `last` and drew `start`. A folder's first start follows nothing. */
export function nextBoot(last: BootRecord | undefined, start: number, key?: Uint8Array): BootRecord {
  const boot = (last?.boot ?? 0) + 1;
  const floor = last?.clean === true ? last.floor : { boot, birth: 0 };
  const unproven = last === undefined ? [] : [...last.unproven, { boot, start }].slice(-limits.startsMax);
  const isKeyNew = last !== undefined && last.key === undefined;
  const witnesses = last?.clean === true ? (last.witnesses ?? []) : [];
  return { boot, clean: false, floor, unproven, witnesses, key: last?.key ?? key, ...(isKeyNew && { isKeyNew }) };
}

/** Births have 48 bits in records and dots. */
const BIRTH_MAX = 2 ** 48 - 1;
/**
 * As long as a start is not confirmed, its births are counted from a random number above this one. So they differ from
 * those of every other start.
 */
const PROVISIONAL_FROM = 2 ** 40;
const PROVISIONAL_PLACES = 2 ** 47 - PROVISIONAL_FROM;

/** `draw` is a random number from 0 to 1. */
export function provisionalBirth(draw: number): number {
  return PROVISIONAL_FROM + Math.floor(draw * PROVISIONAL_PLACES);
}

/** For a confirmed start. Its births stay among V8's small integers, which have 31 bits. */
export function smallBirth(draw: number): number {
  return Math.floor(draw * 2 ** 30);
}

export class Actors {
  #births = 0;
  #floor: LifetimeMark;
  /** Set while this start is not confirmed: only lifetimes with higher births may create dots. */
  #provisionalFrom: number | undefined;
  #highestBirth = 0;
  /** Whether a twin may continue the lifetimes of earlier starts. */
  #mayHaveTwin = false;

  constructor(
    readonly instance: number,
    readonly boot: number,
    floor: LifetimeMark,
  ) {
    this.#floor = floor;
  }

  /**
   * The data folder may be an old copy, with an old record of its actors. So earlier actors create no dots until
   * `proven` and `witnessed` are called.
   */
  doubt(provisionalFrom: number): void {
    this.#provisionalFrom = provisionalFrom;
    this.#births = provisionalFrom;
    this.#mayHaveTwin = true;
  }

  /** Other members know of no later start. `from`: a smaller number from which the births go on. */
  proven(from: number | undefined): void {
    if (this.#provisionalFrom === undefined) return;
    this.#provisionalFrom = undefined;
    // After `retireAll`, smaller births would be retired from their beginning.
    if (from !== undefined && (this.#floor.boot < this.boot || this.#floor.birth === 0)) this.#births = from;
  }

  /** Another member has been running since before the last stop. So the cluster was not copied as a whole meanwhile. */
  witnessed(): void {
    this.#mayHaveTwin = false;
  }

  /** A lifetime that no key has had. It remains the next one until `take` is called. */
  get next(): LifetimeMark {
    return { boot: this.boot, birth: this.#births + 1 };
  }

  /** Returns the next lifetime that `isUnused` accepts. The ones before it are skipped. */
  nextFor(isUnused: (lifetime: LifetimeMark) => boolean): LifetimeMark {
    while (!isUnused(this.next)) this.take();
    return this.next;
  }

  /** Must be called when a key has received the next lifetime. */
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

  /** Records were lost whose keys are unknown. So no existing actor may create another dot. */
  retireAll(): void {
    this.#births = Math.max(this.#births, this.#highestBirth);
    this.#floor = { boot: this.boot, birth: this.#births + 1 };
  }

  /** What a clean stop leaves behind. */
  closing(clean: boolean): Pick<BootRecord, "boot" | "clean" | "floor"> {
    const { boot } = this;
    return { boot, clean, floor: this.#mayHaveTwin && this.#floor.boot < boot ? { boot, birth: 0 } : this.#floor };
  }
}
