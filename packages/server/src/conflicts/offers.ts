/** Finds the value that each version *offers* for a conflict: what a person gets by choosing that version. */
import { isJsonList, isJsonObject, sameJson, type Json, type OpenPath } from "@kvorum/core";

type Values = readonly (Json | undefined)[];

/**
 * Whether the conflicting values are *woven*: they differ from what their versions hold, because the merge has added
 * the non-conflicting changes of other versions. That can happen in lists, texts and sums. `values` has each version's
 * own value at the path.
 */
export function isWoven({ candidates }: OpenPath, values: Values): boolean {
  return candidates.some(({ value, versions }) => versions.some((at) => !sameJson(value, values[at])));
}

/**
 * For each version, the conflicting value that it offers. A version that is not part of the conflict offers the newest
 * conflicting value of its own JSON type, because its own value lacks the changes of others. Matching the type ensures
 * that an edit which was merged with another is not shown as a removal.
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
