/** The headers `If-Match` and `If-None-Match` (RFC 9110 §13). */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { PutCommand } from "@kvorum/core";
import { ProblemError, type Problem } from "../problem.js";

export type Conditions = Pick<PutCommand, "ifAbsent" | "ifMatch" | "ifNoneMatch">;

export const NO_CONDITIONS: Conditions = { ifAbsent: false, ifMatch: undefined, ifNoneMatch: undefined };

/**
 * Matches one entity tag of a comma-separated list. A tag without its quotes is accepted too, because people or their
 * shells often drop them, and it cannot mean anything else.
 */
const TAG = /[ \t,]*(W\/)?(?:"([^"\s]*)"|([^"\s,*]+))[ \t]*(?:,[ \t,]*|$)/gy;

/**
 * Parses the header `If-Match`, or an operation's field `ifMatch`, into the versions that it accepts.
 * @throws ProblemError if it is malformed.
 */
export function matchOf(name: "If-Match" | "ifMatch", text: string): "any" | readonly string[] {
  return text === "*" ? "any" : versionsOf(name, text);
}

/**
 * Parses a request's conditional headers. This checks only their syntax, and not whether the bucket supports them.
 * @throws ProblemError for a malformed header.
 */
export function conditionsOf({ "if-match": match, "if-none-match": noneMatch }: IncomingHttpHeaders): Conditions {
  if (match === undefined && noneMatch === undefined) return NO_CONDITIONS;
  return {
    ifAbsent: noneMatch === "*",
    ifMatch: match === undefined ? undefined : matchOf("If-Match", match),
    ifNoneMatch: noneMatch === undefined || noneMatch === "*" ? undefined : versionsOf("If-None-Match", noneMatch),
  };
}

/**
 * Whether this is a PUT of a bucket's settings with `If-None-Match: *`, which only creates the bucket, and fails if it
 * exists. That is the only conditional write that is not about a key.
 */
export function createsBucket(operation: string | undefined, { method, headers }: IncomingMessage): boolean {
  const isCreation = headers["if-none-match"] === "*" && headers["if-match"] === undefined;
  return operation === "set-bucket" && method === "PUT" && isCreation;
}

/**
 * For a read that has found a value with this `version`: 412 if `If-Match` fails, 304 if `If-None-Match` fails, and
 * undefined if the conditions hold. It is not called for a read that finds no value, which gets 404 whatever its
 * conditions are.
 */
export function statusOfRead(
  { ifAbsent, ifMatch, ifNoneMatch }: Conditions,
  version: string | undefined,
): 304 | 412 | undefined {
  const isAmong = (versions: readonly string[]): boolean => version !== undefined && versions.includes(version);
  if (ifMatch !== undefined && ifMatch !== "any" && !isAmong(ifMatch)) return 412;
  return ifAbsent || (ifNoneMatch !== undefined && isAmong(ifNoneMatch)) ? 304 : undefined;
}

/**
 * If a condition has failed and `ifMatch` (the header or field, as it was sent) has a weak ETag, adds to the error that
 * such a tag never matches.
 */
export function withWeakTagNamed(problem: Problem, ifMatch: string | undefined): Problem {
  if (problem.code !== "condition-failed" || ifMatch === undefined) return problem;
  const [, , quoted, bare] = [...ifMatch.matchAll(TAG)].find(([, weak]) => weak !== undefined) ?? [];
  const tag = (quoted ?? bare)?.slice(0, 100);
  if (tag === undefined) return problem;
  const why =
    `W/"${tag}" is a weak ETag, which matches no version. A proxy that compresses responses makes tags weak: ` +
    "send it without the W/";
  return { ...problem, detail: `${problem.detail}; ${why}` };
}

/**
 * The versions in a list of entity tags. Weak tags are dropped for `If-Match`, which uses strong comparison, so that
 * they match nothing.
 */
function versionsOf(name: "If-Match" | "ifMatch" | "If-None-Match", text: string): readonly string[] {
  const tags = [...text.matchAll(TAG)];
  if (text === "" || tags.reduce((length, [tag]) => length + tag.length, 0) < text.length) {
    const detail = `${name} is * or a list of entity tags, each as the header ETag has given it, not ${JSON.stringify(text.slice(0, 100))}`;
    throw new ProblemError("bad-parameter", detail);
  }
  const comparable = tags.filter(([, weak]) => weak === undefined || name === "If-None-Match");
  return comparable.map(([, , quoted, bare = ""]) => quoted ?? bare);
}
