/** The computations on values that may be sent to a worker process, which looks them up by name. */
import type { Computation } from "../../base/primitives.js";
import { FIND_DISCARDS } from "./discards.js";
import { EDIT_DOCUMENT } from "./document-edits.js";
import { CHECK_PATCH, PATCH_VALUE, PATCH_VERSIONS, RECORD_CHANGES } from "./patching.js";
import { MERGED_VALUE } from "./value-check.js";

export const patchComputations: readonly Computation<unknown, unknown>[] = [
  CHECK_PATCH,
  PATCH_VALUE,
  PATCH_VERSIONS,
  RECORD_CHANGES,
  EDIT_DOCUMENT,
  FIND_DISCARDS,
  MERGED_VALUE,
];

/**
 * The computations that only produce information about a write: its change record, and the conflicting values that it
 * has discarded, for the key's history. A worker never rejects these for lack of memory. A rejection would not stop the
 * write, which would then be stored without that information.
 */
export const recordComputations: readonly Computation<unknown, unknown>[] = [RECORD_CHANGES, FIND_DISCARDS];
