/** Reads the patch of a command, and refuses one that its bucket could not merge rightly. */
import { isUtf8 } from "../../base/bytes.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import { KVORUM_PATCH_TYPE, parsePatch, patchRulesProblem, patchTypes, type Patch } from "../../merging/patch.js";
import type { PutCommand } from "../../wire/messages.js";
import type { BucketConfig } from "../api/api.js";

export function parsedPatch({ text }: Primitives, command: PutCommand): Outcome<Patch> {
  const type = patchTypes.find((each) => each === command.contentType);
  if (type === undefined || command.value === undefined || command.touch !== undefined || command.keepsValue === true)
    return fail("bad-parameter", `a patch is ${patchTypes.join(" or ")}`);
  if (!isUtf8(text, command.value)) return fail("bad-parameter", "the patch is not UTF-8");
  const parsed = parsePatch(type, text.decode(command.value, 0, command.value.length));
  return parsed.ok ? ok(parsed.patch) : fail("bad-parameter", parsed.reason);
}

/** For an available bucket, where concurrent patches must be merged. */
export function checkedPatch(
  primitives: Primitives,
  command: PutCommand,
  name: string,
  bucket: BucketConfig,
): Outcome<Patch> {
  const patch = parsedPatch(primitives, command);
  if (!patch.ok) return patch;
  const problem =
    (patch.value.type === KVORUM_PATCH_TYPE ? bucketProblem(bucket) : undefined) ??
    patchRulesProblem(patch.value, bucket.merge ?? {}, name);
  return problem === undefined ? patch : fail("bad-parameter", problem);
}

function bucketProblem({ conflicts, changes }: BucketConfig): string | undefined {
  if (conflicts === "lww")
    return 'this bucket keeps only the newest of concurrent writes, so counters and sets would lose changes: give it the setting {"conflicts":"siblings"}';
  if (changes === "off")
    return 'the versions of this bucket do not record their changes, so counters and sets cannot be merged: give it the setting {"changes":"paths"}';
  return undefined;
}
