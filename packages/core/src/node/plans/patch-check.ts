/** Refuses a patch if concurrent patches of its kind could not be merged correctly under the bucket's settings. */
import { compute } from "../../base/computation.js";
import { fail } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import { KVORUM_PATCH_TYPE } from "../../merging/values/patch.js";
import { CHECK_PATCH, type SentPatch } from "../../merging/write/patching.js";
import type { BucketConfig, Reply } from "../api/api.js";

/**
 * Checks a patch for an eventually consistent bucket, where concurrent patches must be merged. A large patch is checked
 * by a worker; the function that is returned then cancels that work.
 */
export function checkPatch(
  primitives: Primitives,
  patch: SentPatch,
  name: string,
  bucket: BucketConfig,
  reply: Reply<undefined>,
): (() => void) | undefined {
  const problem = patch.type === KVORUM_PATCH_TYPE ? patchBucketProblem(bucket) : undefined;
  if (problem !== undefined) {
    reply(fail("bad-parameter", problem));
    return undefined;
  }
  return compute(primitives, CHECK_PATCH, { patch, bucket: { name, rules: bucket.merge ?? {} } }, reply);
}

export function patchBucketProblem({ conflicts, changes }: BucketConfig): string | undefined {
  if (conflicts === "lww")
    return 'this bucket keeps only the newest of concurrent writes, so counters and sets would lose changes: give it the setting {"conflicts":"siblings"}';
  if (changes === "off")
    return 'the versions of this bucket do not record their changes, so counters and sets cannot be merged: give it the setting {"changes":"paths"}';
  return undefined;
}
