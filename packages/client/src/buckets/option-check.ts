/**
 * Checks the options of a call before the client sends anything. TypeScript catches most mistakes, but plain JavaScript does not:
 * without this check `w: 0` would be a write that no replica has to store, and a value that the protocol cannot encode would break a
 * connection that other calls share.
 */
import {
  expiresProblem,
  sharedLimits,
  quorumArgProblem,
  isGrant,
  tokenIdOf,
  tokenIdOfGrantKey,
  ttlProblem,
  writerProblem,
} from "@kvorum/core/client";
import { ValidationError } from "../errors.js";
import { offlineProblem } from "../offline/store.js";
import { msOf, secondsOf } from "./durations.js";

type Check = (value: unknown, name: string) => string | undefined;

const isFlag: Check = (value, name) =>
  typeof value === "boolean" ? undefined : `${name} is true or false, not ${shown(value)}`;

const isFunction: Check = (value, name) =>
  typeof value === "function"
    ? undefined
    : `${name} is a function of the siblings, or one of resolvers, called: resolvers.lww()`;

const isCallback: Check = (value, name) =>
  typeof value === "function" ? undefined : `${name} is a function, not ${shown(value)}`;

const isText: Check = (value, name) =>
  typeof value === "string" ? undefined : `${name} is a string, not ${shown(value)}`;

const checks: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["signal", (value) => (isSignal(value) ? undefined : `signal is an AbortSignal, not ${shown(value)}`)],
  [
    "timeout",
    (value) => (isNumber(msOf(value), 1, sharedLimits.requestTimeoutMaxMs) ? undefined : timeoutWords(value)),
  ],
  [
    "hedge",
    (value) => (isNumber(msOf(value, "hedge"), 0, Infinity) ? undefined : `hedge is milliseconds, not ${shown(value)}`),
  ],
  [
    "pageSize",
    (value) => (isCount(value) ? undefined : `pageSize is 1-${sharedLimits.listLimitMax}, not ${shown(value)}`),
  ],
  // The cast is safe: `ttlProblem` reports everything that is not a whole number.
  ["ttl", (value) => ttlProblem(secondsOf(value) as number)],
  ["r", quorumOf],
  ["w", quorumOf],
  ["sloppy", isFlag],
  ["ifAbsent", isFlag],
  ["writeBack", isFlag],
  ["resolve", isFunction],
  ["prefix", isText],
  ["idempotencyKey", isText],
  ["ifVersion", isText],
]);

/**
 * Checks for options that were added after the first release. They apply only to the calls that support the option,
 * because an older program may pass anything under the same name to other calls.
 */
const laterChecks: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["expires", (value) => expiresProblem(value as number)],
  ["explain", (value, name) => (typeof value === "function" ? undefined : isFlag(value, name))],
  ["name", (value) => writerProblem(value as string)],
  ["token", (value) => (typeof value === "function" ? undefined : tokenProblem(String(value)))],
  ["offline", offlineProblem],
  ["mergePatch", isFlag],
  ["ifExists", isFlag],
  ["start", isText],
  ["end", isText],
  ["reverse", isFlag],
  ["ordered", isFlag],
  ["onChange", isCallback],
  ["onUnreadable", isCallback],
  [
    "delay",
    (value) => (isNumber(msOf(value, "delay"), 0, 60_000) ? undefined : `delay is 0-60000 ms, not ${shown(value)}`),
  ],
]);

/**
 * Validates the options in `laterChecks`, but only those that are in `own`, the options that this call supports.
 * @throws ValidationError that names the wrong option.
 */
export function checkLaterOptions(options: object, own: readonly string[]): void {
  for (const name in options) {
    const check = laterChecks.get(name);
    if (check === undefined || !own.includes(name)) continue;
    // Only a find has the option `equal`. Its `start` and `end` may be any value that an index can hold, and find.ts
    // checks them.
    if (check === isText && own.includes("equal")) continue;
    const value = (options as Record<string, unknown>)[name];
    const problem = value === undefined ? undefined : check(value, name);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  }
}

/**
 * Validates the values of the options in `checks`. An option that is undefined counts as not given.
 * @throws ValidationError that names the wrong option.
 */
export function checkOptions(options: object): void {
  for (const name of Object.keys(options)) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined) continue;
    const problem = checks.get(name)?.(value, name);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  }
}

export function tokenProblem(given: string): string | undefined {
  const text = given.trim();
  if (tokenIdOfGrantKey(text) !== undefined)
    return "token is a grant key: keep it on your server, and give clients the result of signGrant";
  return tokenIdOf(text) !== undefined || isGrant(text)
    ? undefined
    : "token must be a string that begins with kvorum_, or a grant";
}

function quorumOf(value: unknown, name: string): string | undefined {
  return quorumArgProblem(name, value);
}

function isNumber(value: unknown, least: number, most: number): boolean {
  return typeof value === "number" && value >= least && value <= most;
}

function isCount(value: unknown): boolean {
  return Number.isInteger(value) && isNumber(value, 1, sharedLimits.listLimitMax);
}

/** Checks for the methods that we use instead of the class: an AbortSignal of another realm (a vm context, an iframe) is valid too. */
function isSignal(value: unknown): boolean {
  return (
    typeof value === "object" &&
    value !== null &&
    "aborted" in value &&
    "addEventListener" in value &&
    typeof value.addEventListener === "function"
  );
}

function timeoutWords(value: unknown): string {
  return `a timeout is 1-${sharedLimits.requestTimeoutMaxMs} ms, not ${shown(value)}`;
}

function shown(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}
