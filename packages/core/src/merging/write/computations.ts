/** The computations on values that may be sent to a worker process, which looks them up by name. */
import type { Computation } from "../../base/primitives.js";
import { FIND_DISCARDS } from "./discards.js";
import { EDIT_DOCUMENT } from "./document-edits.js";
import { CHECK_PATCH, PATCH_VALUE, PATCH_VERSIONS, RECORD_CHANGES } from "./patching.js";

export const patchComputations: readonly Computation<unknown, unknown>[] = [
  CHECK_PATCH,
  PATCH_VALUE,
  PATCH_VERSIONS,
  RECORD_CHANGES,
  EDIT_DOCUMENT,
  FIND_DISCARDS,
];

/**
 * The computations that only record a write's history. They are never rejected for lack of memory: the write would go
 * on without their result, and would keep less information about its changes.
 */
export const recordComputations: readonly Computation<unknown, unknown>[] = [RECORD_CHANGES, FIND_DISCARDS];
