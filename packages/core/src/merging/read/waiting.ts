/** Tells the keys that have an unresolved conflict from those whose siblings merge automatically. */
import type { TextCodec } from "../../base/bytes.js";
import { weightOfVersions } from "../../base/computation.js";
import { ok } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import type { Computation } from "../../base/primitives.js";
import { mergeVersions } from "./merge.js";
import { carriesAny } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import type { MergeRules } from "../values/rules.js";
import type { MergeVersion } from "../types.js";
import { recordOf } from "../record/contents.js";

interface Input {
  /** The key's versions. At least one of them is not a tombstone. */
  readonly versions: readonly MergeVersion[];
  readonly rules: MergeRules;
}

/**
 * Computes since when a key has had an unresolved conflict, in milliseconds since the epoch: the earliest time at which
 * one of its conflicts got a second value. The result is null if the versions merge without a conflict.
 */
export const WAITING_SINCE: Computation<Input, number | null> = {
  name: "search for questions",
  weightOf: ({ versions }) => weightOfVersions(versions),
  run({ versions, rules }, { text, keyedHash, mergeText }) {
    const { open } = mergeVersions(versions, rules, { text, keyedHash, mergeText });
    const times = open.flatMap(({ candidates: [first, second = first] }) => (second ? stampMs(second.stamp) : []));
    return ok(times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b)));
  },
};

/**
 * Whether a later write has carried conflicting values into these versions. If so, the versions' own stamps and writers
 * are those of that write, and not those of the conflicting values.
 */
export function areCarried(versions: readonly MergeVersion[], text: TextCodec): boolean {
  return versions.some(
    (each) => each.changes !== undefined && carriesAny(Cursor.root(undefined, recordOf(each, text))),
  );
}
