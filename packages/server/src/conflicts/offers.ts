/** What a person gets by answering a question with one of the versions. */
import { sameJson, type Json, type OpenPath } from "@kvorum/core";

type Values = readonly (Json | undefined)[];

/** Whether the candidates have changes of other versions than their own, as those of lists, texts and sums may. `values`: by version. */
export function isWoven({ candidates }: OpenPath, values: Values): boolean {
  return candidates.some(({ value, versions }) => versions.some((at) => !sameJson(value, values[at])));
}

/** For each version its candidate. One that takes no part in the dispute gets the newest, because its own value lacks changes. */
export function wovenOffers({ candidates }: OpenPath, values: Values): Values {
  return values.map((_, at) => (candidates.find(({ versions }) => versions.includes(at)) ?? candidates.at(-1))?.value);
}
