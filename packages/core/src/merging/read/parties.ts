/**
 * Finds the names of the clients that have set the conflicting values of a key. The client that wrote a version need
 * not be one of them. It may have edited another field, and only stored the conflicting values again to keep their
 * conflict open (I1630).
 */
import { weightOfVersions } from "../../base/computation.js";
import { ok } from "../../base/failure.js";
import type { Computation } from "../../base/primitives.js";
import type { MergeVersion } from "../types.js";
import type { MergeRules } from "../values/rules.js";
import { mergeVersions } from "./merge.js";
import { areCarried } from "./waiting.js";

interface Input {
  /** All versions of the key, including the tombstones of deletes that were concurrent with its values. */
  readonly versions: readonly MergeVersion[];
  readonly rules: MergeRules;
}

/**
 * For each version, the distinct names of the clients that have set its conflicting values. Undefined stands for a
 * client that gave no name.
 */
export type Parties = readonly (readonly (string | undefined)[])[];

/**
 * Finds, for each version of a key, the clients that have set its conflicting values. If there are no conflicts at
 * single paths to go by, the version's own writer is named instead. That is so for a tombstone, for values that only
 * conflict with a delete, for values that are neither JSON nor text, and if all versions merge cleanly.
 */
export const PARTIES: Computation<Input, Parties> = {
  name: "search for the writers of conflicting values",
  weightOf: ({ versions }) => weightOfVersions(versions),
  run({ versions, rules }, { text, keyedHash, mergeText }) {
    const own = versions.map(({ origin }) => [origin?.writer]);
    const values = versions.filter(({ deleted }) => deleted !== true);
    if (values.length < 2 || (values.length < versions.length && !areCarried(values, text))) return ok(own);
    const { kind, open } = mergeVersions(values, rules, { text, keyedHash, mergeText });
    if (kind === "bytes" || open.length === 0) return ok(own);
    const setters = new Map(values.map((version) => [version, new Set<string | undefined>()]));
    for (const candidate of open.flatMap(({ candidates }) => candidates))
      for (const at of candidate.versions) setters.get(values[at] as MergeVersion)?.add(candidate.writer);
    return ok(versions.map((version) => [...(setters.get(version) ?? [version.origin?.writer])]));
  },
};

/** The distinct names in a list of writers, without the writers that gave no name. */
export function namesAmong(writers: readonly (string | undefined)[]): string[] {
  return [...new Set(writers)].filter((writer) => writer !== undefined);
}
