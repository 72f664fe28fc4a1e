/** Reads the patch of a command, and refuses one that its bucket could not merge rightly. */
import { compute } from "../../base/computation.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import { KVORUM_PATCH_TYPE, patchTypes } from "../../merging/patch.js";
import { CHECK_PATCH, type SentPatch } from "../../merging/patching.js";
import type { PutCommand } from "../../wire/messages.js";
import type { BucketConfig, Reply } from "../api/api.js";

export function sentPatch(command: PutCommand): Outcome<SentPatch> {
  const type = patchTypes.find((each) => each === command.contentType);
  if (type === undefined || command.value === undefined || command.touch !== undefined || command.keepsValue === true)
    return fail("bad-parameter", `a patch is ${patchTypes.join(" or ")}`);
  return ok({ type, bytes: command.value });
}

/** For an available bucket, where concurrent patches must be merged. Returns what `compute` does. */
export function checkPatch(
  primitives: Primitives,
  patch: SentPatch,
  name: string,
  bucket: BucketConfig,
  reply: Reply<undefined>,
): (() => void) | undefined {
  const problem = patch.type === KVORUM_PATCH_TYPE ? bucketProblem(bucket) : undefined;
  if (problem !== undefined) {
    reply(fail("bad-parameter", problem));
    return undefined;
  }
  return compute(primitives, CHECK_PATCH, { patch, bucket: { name, rules: bucket.merge ?? {} } }, reply);
}

function bucketProblem({ conflicts, changes }: BucketConfig): string | undefined {
  if (conflicts === "lww")
    return 'this bucket keeps only the newest of concurrent writes, so counters and sets would lose changes: give it the setting {"conflicts":"siblings"}';
  if (changes === "off")
    return 'the versions of this bucket do not record their changes, so counters and sets cannot be merged: give it the setting {"changes":"paths"}';
  return undefined;
}
