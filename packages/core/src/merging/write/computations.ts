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

/** A write goes on if one of these fails, and then keeps less about its changes. So they are not refused for memory. */
export const recordComputations: readonly Computation<unknown, unknown>[] = [RECORD_CHANGES, FIND_DISCARDS];
