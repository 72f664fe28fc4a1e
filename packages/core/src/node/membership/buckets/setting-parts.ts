/**
 * Gives each merge rule and each index of a bucket its own timestamp, so that concurrent changes of different ones
 * never undo each other (I1201, decision 90).
 *
 * A *part* is a setting for one rule or index, named like `merge /stock` or `indexes byDue`. Its value is null after a
 * removal. It overrides that rule or index in the *whole* setting, `merge` or `indexes`, unless the whole setting is
 * newer.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { BucketChange, SettingParts } from "../../api/api.js";
import { bucketChangeProblem, PARTED, type Parted } from "../../api/bucket-change.js";
import { isNewer, mergeEntries, NO_ENTRY, valuesOf, type BucketEntry } from "../facts/bucket-entry.js";
import type { Setting } from "../facts/setting.js";

/**
 * A bucket's merge rules and indexes can be changed one at a time. Such a change (a *part*) gets a timestamp that is
 * higher by at least this much than every timestamp in the bucket's settings.
 *
 * The reason is that other members may concurrently republish the complete set of rules or indexes, each time adding
 * one to its timestamp, and a newer complete set would override the part. Normally the part's timestamp is the current
 * time, which is far enough ahead anyway. The lead is needed only if the settings have timestamps in the future, from a
 * clock that was ahead.
 */
export const PART_STAMP_LEAD = 64;

/**
 * Returns the values of a bucket's settings, with the changes of individual merge rules and indexes applied to `merge`
 * and `indexes`.
 */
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
      // Merge rules or indexes that were added concurrently may each be valid, but together exceed a bucket's limit. A
      // rule or index that does not fit is left out.
      if (bucketChangeProblem({ [setting]: Object.fromEntries(more) }) === undefined) all = more;
    }
    values[setting] = Object.fromEntries(all);
  }
  return values;
}

/**
 * Returns the complete values that `merge` and `indexes` have after the changes of individual rules and indexes in
 * `parts`. A setting that `parts` does not touch is left out. The result is not validated.
 */
export function wholesAfter(entry: BucketEntry, parts: SettingParts): BucketChange {
  const before = settingsOf(entry);
  const wholes: Record<string, unknown> = {};
  for (const setting of PARTED) {
    const all = new Map<string, unknown>(Object.entries(before[setting] ?? {}));
    for (const [name, value] of Object.entries(parts[setting] ?? {})) {
      if (parts.mode === "add" || parts.mode === "restore") {
        if (!all.has(name) && (parts.mode === "add" || !mayBeRemoved(entry, setting, name))) all.set(name, value);
      } else if (value === null) all.delete(name);
      // An index is patched field by field. A merge rule is an object with a single field, which names its kind, so it
      // is replaced completely.
      else all.set(name, patched(setting === "indexes" && parts.mode === "patch" ? all.get(name) : undefined, value));
      wholes[setting] = Object.fromEntries(all);
    }
  }
  return wholes;
}

/** Applies a JSON Merge Patch (RFC 7386) to a value that has no nested objects. */
function patched(old: unknown, patch: unknown): unknown {
  if (typeof patch !== "object") return patch;
  return Object.fromEntries(Object.entries({ ...(old as object), ...patch }).filter(([, value]) => value !== null));
}

/**
 * Returns a bucket's `entry` (its settings with their timestamps) with a separate setting for each merge rule and index
 * that `change` adds, changes or removes. Such a setting, a *part*, has its own timestamp, so concurrent changes of
 * different rules or indexes do not undo each other.
 */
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

/**
 * Merges the changes of individual rules and indexes (the *parts*) into the whole settings `merge` and `indexes`, and
 * drops the parts. This is for an entry that is too large with both. It can undo another member's concurrent change of
 * a part.
 */
export function folded(entry: BucketEntry, by: number): BucketEntry {
  const parted = PARTED.filter((setting) => partsOf(entry, setting).length > 0);
  const wholeOf = (setting: Parted): Setting => ({
    stamp: ((partsOf(entry, setting)[0]?.[1].stamp ?? 0) + 1) as Stamp,
    by,
    json: JSON.stringify(settingsOf(entry)[setting]),
  });
  return mergeEntries(entry, { ...NO_ENTRY, settings: new Map(parted.map((setting) => [setting, wholeOf(setting)])) });
}

/**
 * Whether the merge rule or index `name`, which the bucket lacks, may have been removed on purpose since the bucket's
 * creation. It can be removed by itself, or by replacing the complete setting `merge` or `indexes`.
 */
function mayBeRemoved(entry: BucketEntry, setting: Parted, name: string): boolean {
  const whole = entry.settings.get(setting);
  const parts = new Map(partsOf(entry, setting));
  if (parts.has(name)) return true;
  // `whole` is the complete setting `merge` or `indexes`, and `by` is the member that last replaced it. If there is no
  // such member (0), the setting still has the default of a new bucket, so no rule or index was removed by replacing
  // it.
  if (whole === undefined || whole.by === 0) return false;
  return parts.size === 0 || [...jsonByName(JSON.parse(whole.json)).keys()].some((each) => !parts.has(each));
}

/**
 * Returns the changes of individual merge rules (by path) or indexes (by name) that are among a bucket's gossiped
 * settings, the newest first.
 */
function partsOf({ settings }: BucketEntry, setting: Parted): (readonly [string, Setting])[] {
  return [...settings]
    .filter(([name]) => name.startsWith(`${setting} `))
    .map(([name, part]) => [name.slice(setting.length + 1), part] as const)
    .sort(([, a], [, b]) => Number(isNewer(b, a)) - Number(isNewer(a, b)));
}

function jsonByName(whole: unknown): Map<string, string> {
  return new Map(Object.entries(whole ?? {}).map(([name, value]) => [name, JSON.stringify(value)]));
}
