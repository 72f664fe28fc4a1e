/** Finds the writers who have set the conflicting values of a key. A version's own writer may only have passed them on (I1630). */
import { weightOfVersions } from "../../base/computation.js";
import { ok } from "../../base/failure.js";
import type { Computation } from "../../base/primitives.js";
import type { MergeVersion } from "../types.js";
import type { MergeRules } from "../values/rules.js";
import { mergeVersions } from "./merge.js";
import { areCarried } from "./waiting.js";

interface Input {
  /** With the deletes that have raced them. */
  readonly versions: readonly MergeVersion[];
  readonly rules: MergeRules;
}

/** For each version, the writers who have set its conflicting values, each once. Undefined stands for those without a name. */
export type Parties = readonly (readonly (string | undefined)[])[];

/** A version has its own writer as its party if it counts as a whole: as a delete or beside one, as bytes, or if all versions merge. */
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

/** The names among these writers, each once. */
export function namesAmong(writers: readonly (string | undefined)[]): string[] {
  return [...new Set(writers)].filter((writer) => writer !== undefined);
}
