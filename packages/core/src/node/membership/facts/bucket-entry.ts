/**
 * A bucket's *entry* is what one member gossips about that bucket: its settings, each with the timestamp of its last
 * change, and its deletion. The members' entries are merged setting by setting, and that merge is commutative,
 * associative and idempotent. So changes of different settings never undo each other (I230).
 */
import { MalformedError, type Reader, type Writer } from "../../../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../../../base/hlc.js";
import { bucketProblem } from "../../../base/names.js";
import type { BucketChange } from "../../api/api.js";
import { isSettingName, bucketChangeProblem, defaultBucketSettings, PARTED } from "../../api/bucket-change.js";
import { storedText } from "../../api/schema-setting.js";
import { piecesOf } from "./setting-pieces.js";
import type { Setting } from "./setting.js";

export interface BucketEntry {
  readonly settings: ReadonlyMap<string, Setting>;
  /** The timestamp of the bucket's deletion: the versions of its keys with a timestamp up to this one are deleted. */
  readonly deletedAt: Stamp;
  /**
   * The bucket's settings with a timestamp up to this one were deleted with the bucket. This is normally the time of
   * the deletion, `deletedAt`. It is higher if a setting had a later timestamp, because a clock was ahead.
   *
   * The field has a second use. A retry of a write must ignore deduplication records from before the deletion, and so
   * needs its time. But `deletedAt` is cleared once the bucket's keys have been removed. Its value is then moved to
   * this field, in place of any higher one, and stays for as long as earlier writes may be retried.
   */
  readonly resetAt: Stamp;
}

/**
 * The value of a *slot*: one of the numbered facts in which a member publishes the settings and the deletion of
 * buckets, one bucket in each. Gossip can replace a fact but not remove it, so a member reuses the slot of a deleted
 * bucket for another one.
 */
export interface BucketSlot extends BucketEntry {
  /**
   * A counter that the member raises whenever it publishes any of its facts about buckets (*slots*). If gossip brings a
   * lower serial for a slot than before, the member was started from an old copy of its data directory.
   */
  readonly serial: number;
  /** The name of the bucket that this fact describes. Empty if the fact is unused, and free for another bucket. */
  readonly bucket: string;
}

export const NO_ENTRY: BucketEntry = { settings: new Map(), deletedAt: NO_STAMP, resetAt: NO_STAMP };

export function mergeEntries(a: BucketEntry, b: BucketEntry): BucketEntry {
  const resetAt = Math.max(a.resetAt, b.resetAt) as Stamp;
  const settings = new Map<string, Setting>();
  for (const [name, setting] of [...a.settings, ...b.settings]) {
    const known = settings.get(name);
    if (setting.stamp > resetAt && (known === undefined || isNewer(setting, known))) settings.set(name, setting);
  }
  // A bucket's indexes and merge rules can be set all together (the setting `indexes`) or one at a time (such as
  // `indexes byDue`, see setting-parts.ts). Setting them all together drops the older changes of single ones.
  for (const [name, { stamp }] of settings)
    if (stamp < (settings.get(name.split(" ", 1)[0] as string)?.stamp ?? NO_STAMP)) settings.delete(name);
  return { settings, deletedAt: Math.max(a.deletedAt, b.deletedAt) as Stamp, resetAt };
}

export function isNewer(a: Omit<Setting, "json">, b: Omit<Setting, "json">): boolean {
  return a.stamp > b.stamp || (a.stamp === b.stamp && a.by > b.by);
}

/**
 * Returns a bucket entry that has the settings in `values`, all with the same timestamp and author. Values that are
 * undefined are left out.
 */
export function entryOf(values: object, stamp: Stamp, by: number): BucketEntry {
  const { schema, ...others } = values as BucketChange;
  const named = Object.entries(others).filter(([name, value]) => isSettingName(name) && value !== undefined);
  const settings = new Map(named.map(([name, value]) => [name, { stamp, by, json: JSON.stringify(value) }]));
  // The defaults of a new bucket need not say that it has no schema.
  if (schema !== undefined && values !== defaultBucketSettings)
    for (const piece of piecesOf("schema-text", schema === null ? "" : storedText(schema), stamp, by))
      settings.set(...piece);
  return { ...NO_ENTRY, settings };
}

/** The values of the settings that this release knows. */
export function valuesOf({ settings }: BucketEntry): Record<string, unknown> {
  const known = [...settings].filter(([name]) => isSettingName(name));
  const values = Object.fromEntries(known.map(([name, { json }]) => [name, JSON.parse(json) as unknown]));
  return withRenamedValues(values);
}

/** Releases before 0.7 have stored their default of `changes` under another name, and have told it to linked sites. */
export function withRenamedValues<Values extends { readonly changes?: unknown }>(values: Values): Values {
  return values.changes === "digests" ? { ...values, changes: "paths" } : values;
}

export function newestStampOf({ settings, resetAt, deletedAt }: BucketEntry): Stamp {
  return Math.max(resetAt, deletedAt, ...[...settings.values()].map(({ stamp }) => stamp)) as Stamp;
}

export function writeSlot(writer: Writer, slot: BucketSlot): void {
  writer.uvarint(slot.serial);
  writer.string(slot.bucket);
  writer.uvarint(slot.deletedAt);
  writer.uvarint(slot.resetAt);
  writer.uvarint(slot.settings.size);
  for (const [name, { stamp, by, json }] of slot.settings) {
    writer.string(name);
    writer.uvarint(stamp);
    writer.u48(by);
    writer.string(json);
  }
}

/**
 * Decodes a fact in which a member gossips the settings and the deletion of one bucket (a *slot*).
 *
 * @throws MalformedError if the bytes are cut short, or a field is invalid, such as a timestamp that is out of range
 */
export function readSlot(reader: Reader): BucketSlot {
  const head = { serial: reader.uvarint(), bucket: reader.string() };
  const deletion = { deletedAt: readStamp(reader), resetAt: readStamp(reader) };
  const settings = new Map<string, Setting>();
  for (let left = reader.count(); left > 0; left--)
    settings.set(reader.string(), { stamp: readStamp(reader), by: reader.u48(), json: reader.string() });
  return { ...head, ...deletion, settings };
}

/**
 * Validates a decoded fact in which a member gossips the settings of one bucket (a *slot*). Returns why the bucket's
 * name or settings are not allowed, or undefined if they are.
 *
 * @throws MalformedError if the value of a setting is not JSON
 */
export function slotProblem(slot: BucketSlot): string | undefined {
  if (slot.bucket === "") return undefined;
  try {
    for (const [name, { json }] of slot.settings)
      if (PARTED.some((each) => name.startsWith(`${each} `))) JSON.parse(json);
    return bucketProblem(slot.bucket) ?? bucketChangeProblem(valuesOf(slot));
  } catch (error) {
    throw error instanceof SyntaxError ? new MalformedError("a setting that is no JSON") : error;
  }
}
