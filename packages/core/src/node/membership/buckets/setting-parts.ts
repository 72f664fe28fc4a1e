/**
 * A stamp for each merge rule and each index, so that changes of different ones never undo each other (I1201, decision 90).
 *
 * A *part* is a setting named like `merge /stock` or `indexes byDue`, whose value is null after a removal. It overrides the *whole*
 * setting, `merge` or `indexes`, unless that is newer. Release 0.4 reads only the whole, so the parts are repeated in it.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { BucketChange, SettingParts } from "../../api/api.js";
import { bucketChangeProblem, PARTED, type Parted } from "../../api/bucket-change.js";
import { isNewer, mergeEntries, NO_ENTRY, valuesOf, type BucketEntry, type Setting } from "../facts/bucket-entry.js";

/** A part's stamp exceeds all known ones by this much, so that concurrent repetitions do not overtake it while a clock is ahead. */
export const PART_STAMP_LEAD = 64;

/** The values of the settings, with their parts applied. */
export function settingsOf(entry: BucketEntry): BucketChange {
  const values: Record<string, unknown> = valuesOf(entry);
  for (const setting of PARTED) {
    const parts = partsOf(entry, setting).map(([name, { json }]) => [name, JSON.parse(json) as unknown] as const);
    if (parts.length === 0) continue;
    let all = new Map(Object.entries(values[setting] ?? {}));
    for (const [name, value] of parts) if (value === null) all.delete(name);
    for (const [name, value] of parts) {
      if (value === null) continue;
      const more = new Map(all).set(name, value);
      // Concurrent additions may together exceed a limit.
      if (bucketChangeProblem({ [setting]: Object.fromEntries(more) }) === undefined) all = more;
    }
    values[setting] = Object.fromEntries(all);
  }
  return values;
}

/** The whole settings that result from a change of parts. They may be invalid. Those of which it names no part are left out. */
export function wholesAfter(entry: BucketEntry, parts: SettingParts): BucketChange {
  const before = settingsOf(entry);
  const wholes: Record<string, unknown> = {};
  for (const setting of PARTED) {
    const all = new Map<string, unknown>(Object.entries(before[setting] ?? {}));
    for (const [name, value] of Object.entries(parts[setting] ?? {})) {
      if (parts.mode !== "patch") {
        if (!all.has(name) && (parts.mode === "add" || !mayBeRemoved(entry, setting, name))) all.set(name, value);
      } else if (value === null) all.delete(name);
      // A rule has one member, so another kind of rule replaces it.
      else all.set(name, patched(setting === "indexes" ? all.get(name) : undefined, value));
      wholes[setting] = Object.fromEntries(all);
    }
  }
  return wholes;
}

/** RFC 7386, for values that have no objects in them. */
function patched(old: unknown, patch: unknown): unknown {
  if (typeof patch !== "object") return patch;
  return Object.fromEntries(Object.entries({ ...(old as object), ...patch }).filter(([, value]) => value !== null));
}

/** Gives a part to each rule and index in which `change` differs from the entry. */
export function withParts(entry: BucketEntry, change: BucketChange, stamp: Stamp, by: number): BucketEntry {
  const before = settingsOf(entry);
  const settings = new Map<string, Setting>();
  for (const setting of PARTED.filter((each) => change[each] !== undefined)) {
    const old = jsonByName(before[setting]);
    const wanted = jsonByName(change[setting]);
    for (const name of [...wanted.keys(), ...old.keys()])
      if (old.get(name) !== wanted.get(name))
        settings.set(`${setting} ${name}`, { stamp, by, json: wanted.get(name) ?? "null" });
  }
  return mergeEntries(entry, { ...NO_ENTRY, settings });
}

/** Repeats the parts in their wholes. A whole's stamp rises by only one, so it replaces no part and no concurrent `configure`. */
export function repeated(entry: BucketEntry, by: number, resetAt: Stamp): BucketEntry {
  return withWholes(entry, outdatedWholes(entry), by, (setting) =>
    Math.max(resetAt, entry.settings.get(setting)?.stamp ?? 0),
  );
}

/** Replaces the parts by their wholes, for an entry that has no room for both. That can undo a concurrent change of a part. */
export function folded(entry: BucketEntry, by: number): BucketEntry {
  const parted = PARTED.filter((setting) => partsOf(entry, setting).length > 0);
  return withWholes(entry, parted, by, (setting) => partsOf(entry, setting)[0]?.[1].stamp ?? 0);
}

/** Whether the member `by` has changed a part of a setting whose whole does not repeat all parts, as after concurrent changes. */
export function owesRepetition(entry: BucketEntry, by: number): boolean {
  return outdatedWholes(entry).some((setting) => partsOf(entry, setting).some(([, part]) => part.by === by));
}

/** Whether a change since the bucket's creation may have removed this rule or index: one of its own, or one of the whole setting. */
function mayBeRemoved(entry: BucketEntry, setting: Parted, name: string): boolean {
  const whole = entry.settings.get(setting);
  const parts = new Map(partsOf(entry, setting));
  if (parts.has(name)) return true;
  // The defaults of a new bucket have no author.
  if (whole === undefined || whole.by === 0) return false;
  return parts.size === 0 || [...jsonByName(JSON.parse(whole.json)).keys()].some((each) => !parts.has(each));
}

/** By their paths or names, the newest first. */
function partsOf({ settings }: BucketEntry, setting: Parted): (readonly [string, Setting])[] {
  return [...settings]
    .filter(([name]) => name.startsWith(`${setting} `))
    .map(([name, part]) => [name.slice(setting.length + 1), part] as const)
    .sort(([, a], [, b]) => Number(isNewer(b, a)) - Number(isNewer(a, b)));
}

function outdatedWholes(entry: BucketEntry): Parted[] {
  return PARTED.filter(
    (setting) =>
      partsOf(entry, setting).length > 0 &&
      JSON.stringify(settingsOf(entry)[setting]) !== entry.settings.get(setting)?.json,
  );
}

function withWholes(entry: BucketEntry, some: Parted[], by: number, floorOf: (setting: Parted) => number): BucketEntry {
  const wholeOf = (setting: Parted): Setting => ({
    stamp: (floorOf(setting) + 1) as Stamp,
    by,
    json: JSON.stringify(settingsOf(entry)[setting]),
  });
  if (some.length === 0) return entry;
  return mergeEntries(entry, { ...NO_ENTRY, settings: new Map(some.map((setting) => [setting, wholeOf(setting)])) });
}

function jsonByName(whole: unknown): Map<string, string> {
  return new Map(Object.entries(whole ?? {}).map(([name, value]) => [name, JSON.stringify(value)]));
}
