/** What a person gets by answering a question with one of the versions. */
import { isJsonList, isJsonObject, sameJson, type Json, type OpenPath } from "@kvorum/core";

type Values = readonly (Json | undefined)[];

/** Whether the candidates have changes of other versions than their own, as those of lists, texts and sums may. `values`: by version. */
export function isWoven({ candidates }: OpenPath, values: Values): boolean {
  return candidates.some(({ value, versions }) => versions.some((at) => !sameJson(value, values[at])));
}

/**
 * For each version its candidate. One that takes no part in the dispute gets the newest of its own type, because its own
 * value lacks changes. So an edit that was merged with another is not shown as a removal.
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
