/** Makes the change record of a write. */
import type { MergeRules } from "./rules.js";
import type { MergeVersion, RecordOptions } from "./types.js";

/**
 * The record for a write of `written` with the context of a read that returned `read`: all its versions, with or without
 * the tombstones. Undefined if the write gets none. The record is right only for a write with exactly that context.
 */
export function recordChanges(
  _read: readonly MergeVersion[],
  _written: Pick<MergeVersion, "value" | "contentType">,
  _rules: MergeRules,
  _options: RecordOptions,
): Uint8Array | undefined {
  return undefined;
}
