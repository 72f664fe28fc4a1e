/** Applies a bucket's demands (merging/write/value-check.ts) to the values that clients write as a whole. */
import { ok, type Outcome } from "../../base/failure.js";
import type { Primitives } from "../../base/primitives.js";
import { checkValue, type Demands, type Written } from "../../merging/write/value-check.js";
import type { BucketConfig, Reply } from "../api/api.js";
import { enforcedText } from "../api/schema-setting.js";

const NO_RULES = {};

export function demandsOf({ merge = NO_RULES, conflicts, schema }: BucketConfig): Demands {
  return { rules: merge, isLww: conflicts === "lww", schema: schema && enforcedText(schema) };
}

/** A bucket without a schema or merge rules stores any bytes. */
export function checkPut(primitives: Primitives, bucket: BucketConfig, written: Written): Outcome<undefined> {
  if (bucket.schema === undefined && bucket.merge === undefined) return ok(undefined);
  return checkValue(written, demandsOf(bucket), primitives);
}

/** Checks an edit that {@link checkPut} has refused again, against the key's present values, whose violations it may keep. */
export function checkEdit(
  primitives: Primitives,
  bucket: BucketConfig,
  written: Written,
  read: (reply: Reply<readonly (Written | undefined)[]>) => void,
  reply: Reply<undefined>,
): void {
  read((found) =>
    reply(
      found.ok
        ? checkValue(written, demandsOf(bucket), primitives, () => found.value)
        : { ok: false, failure: { ...found.failure, effect: "none" } },
    ),
  );
}
