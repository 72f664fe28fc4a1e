/** The messages that a restore into a running cluster prints for the operator. */
import { isDeepStrictEqual } from "node:util";
import { plural, printable } from "../terminal/output.js";
import type { Collection } from "./collection.js";
import { sizeOf, type Counts, type Plan, type SettingChange } from "./sync.js";

const VALUE_CHARS_MAX = 100;

/** Names a bucket or table in a message, such as `the bucket carts`. */
export function titleOf({ noun, name }: Pick<Collection, "noun" | "name">): string {
  return `the ${noun} ${printable(name)}`;
}

/**
 * Formats a backup's time with its age, such as `2027-01-02T14:00:00.000Z (10 minutes ago)`, so that the operator sees
 * whether the backup is from before the mistake that the restore is to undo.
 */
export function timeText(atMs: number, nowMs = Date.now()): string {
  const seconds = Math.max(0, Math.round((nowMs - atMs) / 1_000));
  const units = [
    [86_400, "day"],
    [3_600, "hour"],
    [60, "minute"],
  ] as const;
  const [size, unit] = units.find(([each]) => seconds >= 2 * each) ?? [1, "second"];
  return `${new Date(atMs).toISOString()} (${plural(Math.floor(seconds / size), unit)} ago)`;
}

export function changesNothing({ added, overwritten, deleted, settings }: Plan): boolean {
  return added + overwritten + deleted + settings.length === 0;
}

/**
 * Describes a restore's plan for the operator, as lines of text: whether the bucket or table is created or recreated,
 * which settings change, and how many keys are added, overwritten, deleted, kept and skipped.
 */
export function planLines(target: Collection, plan: Plan, replaces: boolean): string[] {
  const { noun, unit } = target;
  const count = (number: number, text: string, what: string = unit): string[] =>
    number === 0 ? [] : [`${plural(number, what)} ${text}`];
  const row = (verb: string, texts: readonly string[]): string[] => texts.map((text) => `  ${verb.padEnd(10)} ${text}`);
  const isRemade = plan.fixed.length > 0;
  const why = `the ${noun}, because its ${plan.fixed.join(" and ")} can't be changed`;
  return [
    ...row("create", plan.target === undefined ? [`the ${noun}, with its indexes, TTL, stream and tags`] : []),
    ...row("recreate", isRemade ? [why] : []),
    ...row("set", plan.target === undefined ? [] : plan.settings.flatMap(changedParts).map(settingText)),
    ...row("add", count(plan.added, isRemade || sizeOf(plan) === 0 ? "from the backup" : "that only the backup has")),
    ...row(replaces ? "overwrite" : "keep", count(plan.overwritten, "whose value differs from the backup")),
    ...row(replaces ? "delete" : "keep", count(plan.deleted, isRemade ? "that it has now" : "that the backup lacks")),
    ...row("keep", count(plan.unchanged, "with the same value as in the backup")),
    ...row("skip", count(plan.expired, "that expired since the backup", unit === "key" ? "value" : unit)),
  ];
}

/**
 * Splits a change of the merge rules or indexes into one change for each rule or index. Long settings are truncated for
 * display, so showing all rules or indexes as one value could hide the one that differs.
 */
function changedParts(change: SettingChange): readonly SettingChange[] {
  const { name } = change;
  if (name !== "merge" && name !== "indexes") return [change];
  const partsOf = (setting: unknown): Map<string, unknown> => new Map(Object.entries(setting ?? {}));
  const now = partsOf(change.now);
  const backup = partsOf(change.backup);
  return [...new Set([...now.keys(), ...backup.keys()])]
    .filter((part) => !isDeepStrictEqual(now.get(part), backup.get(part)))
    .map((part) => ({
      name: `${name === "merge" ? "merge rule" : "index"} ${printable(part)}`,
      now: now.get(part) ?? null,
      backup: backup.get(part) ?? null,
    }));
}

function settingText({ name, now, backup }: SettingChange): string {
  return `${name}: ${valueText(now)} → ${valueText(backup)}`;
}

/**
 * Formats a setting's value. A table's indexes are shown by their names, and its key schema by the attributes' names
 * and types.
 */
function valueText(value: unknown): string {
  const names = Array.isArray(value) ? value.map((each: { name?: unknown }) => each.name) : [undefined];
  const { hash, range } = (value ?? {}) as { hash?: unknown; range?: unknown };
  let text = typeof value === "string" ? value : JSON.stringify(value);
  if (value === null || text === "{}" || text === "[]") text = "none";
  else if (names.every((name) => typeof name === "string")) text = names.join(", ");
  else if (Array.isArray(hash) && Array.isArray(range))
    text = [...hash, ...range].map(({ name, type }: Record<string, string>) => `${name} (${type})`).join(", ");
  return printable(text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text);
}

export function countsText(
  { unit }: Collection,
  { added, overwritten, deleted, unchanged }: Counts,
  expired: number,
): string {
  const rest = Object.entries({ overwritten, deleted, unchanged, expired });
  return [
    `${plural(added, unit)} added`,
    ...rest.map(([name, count]) => `${count.toLocaleString("en-US")} ${name}`),
  ].join(", ");
}
