/**
 * Checks the options of a call before the client sends anything. TypeScript catches most mistakes, but plain JavaScript
 * does not: without this check `w: 0` would be sent as if `w` were not given, and a value that the protocol cannot
 * encode would break a connection that other calls share.
 */
import {
  expiresProblem,
  sharedLimits,
  quorumArgProblem,
  subscriptionLimits,
  ttlProblem,
  writerProblem,
} from "@kvorum/core/client";
import { tokenProblem } from "../connection/tokens.js";
import { ValidationError } from "../base/errors.js";
import { offlineProblem } from "../base/offline-store.js";
import { msOf, secondsOf } from "../base/durations.js";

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

const isObject: Check = (value, name) =>
  typeof value === "object" && value !== null ? undefined : `${name} is an object, not ${shown(value)}`;

/**
 * The checks that `checkOptions` applies, by option name. They validate an option's value even in a call that does not
 * support the option.
 */
const SHARED = {
  signal: (value) => (isSignal(value) ? undefined : `signal is an AbortSignal, not ${shown(value)}`),
  timeout: (value) => (isNumber(msOf(value), 1, sharedLimits.requestTimeoutMaxMs) ? undefined : timeoutWords(value)),
  hedge: (value) =>
    isNumber(msOf(value, "hedge"), 0, Infinity) ? undefined : `hedge is milliseconds, not ${shown(value)}`,
  pageSize: (value) => (isCount(value) ? undefined : `pageSize is 1-${sharedLimits.listLimitMax}, not ${shown(value)}`),
  // The value may not be a number despite the cast, but `ttlProblem` rejects everything that is not a whole number.
  ttl: (value) => ttlProblem(secondsOf(value) as number),
  r: quorumOf,
  w: quorumOf,
  sloppy: isFlag,
  ifAbsent: isFlag,
  writeBack: isFlag,
  resolve: isFunction,
  prefix: isText,
  idempotencyKey: isText,
  ifVersion: isText,
} satisfies Record<string, Check>;

/**
 * The checks for the options whose values are validated only in the calls that support them, by option name. So a read
 * that is given one of these options, and does not support it, never fails because of its value.
 */
const OWN = {
  expires: (value) => expiresProblem(value as number),
  explain: (value, name) => (typeof value === "function" ? undefined : isFlag(value, name)),
  name: (value) => writerProblem(value as string),
  token: (value) => (typeof value === "function" ? undefined : tokenProblem(String(value))),
  offline: offlineProblem,
  mergePatch: isFlag,
  returning: isFlag,
  ifExists: isFlag,
  purge: isFlag,
  scan: isFlag,
  all: isFlag,
  dryRun: isFlag,
  onProgress: isCallback,
  wait: (value) =>
    isNumber(msOf(value, "wait"), 0, Infinity) ? undefined : `wait is a duration such as "10m", not ${shown(value)}`,
  start: isText,
  end: isText,
  reverse: isFlag,
  ordered: isFlag,
  merge: (value, name) => isObject(value, name)?.concat(typeof value === "function" ? "; did you mean resolve?" : ""),
  indexes: isObject,
  limit: (value) => (isNumber(value, 0, Infinity) ? undefined : `limit is a number, 0 or more, not ${shown(value)}`),
  onChange: isCallback,
  onUnreadable: isCallback,
  onError: isCallback,
  onReady: isCallback,
  from: (value) => (value === "start" || value === "now" ? undefined : `from is "start" or "now", not ${shown(value)}`),
  concurrency: (value) =>
    Number.isInteger(value) && isNumber(value, 1, subscriptionLimits.changesMax)
      ? undefined
      : `concurrency is 1-${subscriptionLimits.changesMax}, not ${shown(value)}`,
  keep: (value) =>
    isNumber(msOf(value, "keep"), subscriptionLimits.keepMinMs, subscriptionLimits.keepMaxMs)
      ? undefined
      : `keep is a duration from "1s" to "365d", or that in milliseconds, not ${shown(value)}`,
  delay: (value) =>
    isNumber(msOf(value, "delay"), 0, 60_000) ? undefined : `delay is 0-60000 ms, not ${shown(value)}`,
} satisfies Record<string, Check>;

/**
 * The options whose values this file does not validate, because the code that uses them does. They are listed so that
 * the compiler rejects an option of a call (calls.ts) whose validation has been forgotten.
 */
type CheckedInUse =
  | "also"
  | "base"
  | "bigint"
  | "bucket"
  | "codec"
  | "context"
  | "cursor"
  | "equal"
  | "fields"
  | "groupBy"
  | "initial"
  | "key"
  | "migrate"
  | "orderBy"
  | "schema"
  | "search"
  | "sum"
  | "tls"
  | "where";

export type OptionName = keyof typeof SHARED | keyof typeof OWN | CheckedInUse;

const checks = new Map<string, Check>(Object.entries(SHARED));
const ownChecks = new Map<string, Check>(Object.entries(OWN));

/**
 * Validates the values of those options that are checked only in the calls that support them (`ownChecks`). `own` lists
 * the options that this call supports, and all others are skipped.
 * @throws ValidationError that names the invalid option.
 */
export function checkOwnOptions(options: object, own: readonly string[]): void {
  for (const name in options) {
    const check = ownChecks.get(name);
    if (check === undefined || !own.includes(name)) continue;
    // In a `find`, which is recognized by its option `equal`, `start` and `end` need not be strings. They may be any
    // value that an index can hold, and calls/find.ts rejects other values.
    if (check === isText && own.includes("equal")) continue;
    const value = (options as Record<string, unknown>)[name];
    const problem = value === undefined ? undefined : check(value, name);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  }
}

/**
 * Validates the values of the common options, such as `timeout`, `r` and `w`, which have an entry in `checks`. Other
 * options are not looked at. An option that is undefined counts as not given.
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

function quorumOf(value: unknown, name: string): string | undefined {
  return quorumArgProblem(name, value);
}

function isNumber(value: unknown, least: number, most: number): boolean {
  return typeof value === "number" && value >= least && value <= most;
}

function isCount(value: unknown): boolean {
  return Number.isInteger(value) && isNumber(value, 1, sharedLimits.listLimitMax);
}

/**
 * Whether a value is an AbortSignal. It checks for the members that the client uses, and not for the class, because a
 * signal from another realm (a vm context, an iframe) is valid too.
 */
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
  if (typeof value === "function") return "a function";
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}
