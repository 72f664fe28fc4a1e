/** Finds the value that each version *offers* for a conflict: what a person gets by choosing that version. */
import { isJsonList, isJsonObject, sameJson, type Json, type OpenPath } from "@kvorum/core";

type Values = readonly (Json | undefined)[];

/**
 * Whether the conflicting values at a path are *woven*: they differ from what their versions hold, because the merge
 * has added the non-conflicting changes of other versions. That can happen in lists, texts and sums. A person must then
 * be offered these values, because a version's own would lose those changes. `values` has each version's own value at
 * the path.
 */
export function isWoven({ candidates }: OpenPath, values: Values): boolean {
  return candidates.some(({ value, versions }) => versions.some((at) => !sameJson(value, values[at])));
}

/**
 * For each version, the value that a person gets at a conflicting path by choosing that version. This is for
 * conflicting values into which the merge has already blended the non-conflicting changes of other versions. `values`
 * has each version's own value at the path.
 *
 * A version that is not part of the conflict cannot offer its own value, which lacks those changes. It offers the
 * newest conflicting value of the same kind as its own (list, object, scalar, or null or missing), or else the newest
 * of all. So a version that has edited a list is not shown as having removed it.
 */
export function wovenOffers({ candidates }: OpenPath, values: Values): Values {
  return values.map((own, at) => {
    const held = candidates.find(({ versions }) => versions.includes(at));
    return (held ?? candidates.findLast(({ value }) => typeOf(value) === typeOf(own)) ?? candidates.at(-1))?.value;
  });
}

function typeOf(value: Json | undefined): string {
  return isJsonList(value)
    ? "list"
    : isJsonObject(value)
      ? "object"
      : value === undefined || value === null
        ? "none"
        : "scalar";
}
