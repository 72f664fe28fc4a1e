/** Refuses an option that a function does not have, and suggests the one that may have been meant (I1735). */
import { closest } from "@kvorum/core/checks";
import { ValidationError } from "./errors.js";

/**
 * Patterns for the names that options have in other stores, each with the Kvorum option that an error message suggests
 * instead. The first match whose Kvorum option the call supports is used.
 */
const synonyms: readonly (readonly [RegExp, string])[] = [
  [/^(expir|ttl|timetolive|lifetime|maxage|[ep]x$)/i, "ttl"],
  [/^(timeout|deadline)/i, "timeout"],
  [/^abort/i, "signal"],
  [/^(xx$|upsert|mustexist|exists)/i, "ifExists"],
  [/^(nx|ifn|onlyif)/i, "ifAbsent"],
  [/^(max|count|take)/i, "limit"],
  [/^(desc|backward)/i, "reverse"],
  [/^(from|gte)$/i, "start"],
  [/^(to|lt|before)$/i, "end"],
  [/^(after|offset|skip|next|startafter|exclusivestart|continuation|pagetoken)/i, "cursor"],
  [/^(filter|selector|query)/i, "where"],
  [/^(sort|order)/i, "orderBy"],
  [/^(select|projection)/i, "fields"],
  [/^batch/i, "pageSize"],
  [/^(startswith|match)/i, "prefix"],
  [/^(consisten|strong)/i, "consistency"],
  [/^(consisten|quorum)/i, "w"],
  [/^(consisten|quorum)/i, "r"],
  [/^(version|etag|ifmatch)/i, "context"],
  [/^(merge|onconflict)/i, "resolve"],
  [/^(password|auth|apikey)/i, "token"],
  [/^ssl/i, "tls"],
  [/^(path|dir|folder|data)/i, "data"],
];

/**
 * Rejects each option that is neither in `list`, the options that `call` supports, nor in `harmless`, those that it may
 * ignore. An option whose value is undefined is accepted. `adviceFor` returns the advice with which the error message
 * ends.
 * @throws ValidationError
 */
export function refuseUnlisted(
  call: string,
  options: object,
  list: readonly string[],
  harmless?: readonly string[],
  adviceFor = (name: string): string => suggestionFor(name, list),
): void {
  for (const name in options)
    if (isUnknown(options, name, list, harmless))
      throw new ValidationError("bad-parameter", `${call} has no option ${name}${adviceFor(name)}`);
}

export function isUnknown(
  options: object,
  name: string,
  list: readonly string[],
  harmless?: readonly string[],
): boolean {
  return !list.includes(name) && !harmless?.includes(name) && (options as Record<string, unknown>)[name] !== undefined;
}

export function meantBy(name: string, list: readonly string[]): string | undefined {
  return synonyms.find(([other, ours]) => other.test(name) && list.includes(ours))?.[1] ?? closest(name, list);
}

export function suggestionFor(name: string, list: readonly string[]): string {
  const meant = meantBy(name, list);
  return `; did you mean ${meant === "ttl" ? "ttl, in seconds" : (meant ?? `one of ${list.join(", ")}`)}?`;
}
