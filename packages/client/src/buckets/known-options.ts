/**
 * Lists the options that each call supports, and handles all others. Plain JavaScript may pass unknown options, from a
 * typo or from another store's API. These only give one warning each, because a program may pass its whole
 * configuration as options. The exceptions are conditions, sort keys, and quorums for a strongly consistent bucket:
 * ignoring those would be dangerous, so they are rejected.
 */
import { closest } from "@kvorum/core/checks";
import { quorumProblem, type QuorumArg } from "@kvorum/core/client";
import { warn } from "#platform";
import { ValidationError } from "../errors.js";
import type { Key } from "../base/key.js";
import { NO_OPTIONS } from "./asked.js";
import { SETTINGS } from "./bucket-change.js";
import { checkLaterOptions } from "./option-check.js";

const CALL = "signal timeout";
const READ = `${CALL} explain r sloppy hedge`;
const WRITE = `${CALL} explain w sloppy context idempotencyKey ifAbsent ttl expires expireIn`;
const PATCH = `${CALL} explain r w sloppy idempotencyKey ttl expires expireIn mergePatch ifExists`;
const CONDITIONAL = `${CALL} explain idempotencyKey ifVersion`;
const LIST = `${CALL} prefix pageSize limit`;
const VALUES = `${LIST} cursor onUnreadable`;
const DEFAULTS = "timeout hedge resolve";
/** The options that `kv.documents`, `kv.bucket` and `kv.consistentBucket` all take. */
const OPEN = "timeout hedge schema bigint migrate ordered ttl indexes";

const names = {
  get: `${READ} resolve writeBack`,
  getSiblings: READ,
  put: WRITE,
  delete: WRITE,
  update: `${READ} resolve w ttl expireIn ifExists`,
  touch: `${READ} resolve w`,
  patch: PATCH,
  keys: LIST,
  entries: `${VALUES} resolve`,
  range: `${VALUES} start end reverse r resolve`,
  batch: `${CALL} r w sloppy`,
  watch: "signal key prefix cursor resolve",
  "consistent watch": "signal key prefix cursor",
  live: "signal key prefix also",
  conflicts: `${CALL} limit onUnreadable`,
  bucket: `${OPEN} r w sloppy codec resolve merge`,
  documents: `${OPEN} r w sloppy initial merge`,
  "documents.get": READ,
  "documents.update": `${CALL} explain r w sloppy ttl expireIn initial ifExists`,
  "documents.put": WRITE,
  "documents.patch": PATCH,
  "documents.decide": `${CALL} explain r w sloppy context idempotencyKey`,
  "documents.delete": WRITE,
  "documents.touch": `${CALL} explain r w sloppy`,
  "documents.entries": VALUES,
  "documents.range": `${VALUES} start end reverse r`,
  "documents.find": `${VALUES} equal start end reverse r`,
  "documents.watch": "signal key prefix cursor",
  "documents.edit": "onChange delay",
  "documents.editAll": "onChange delay",
  consistentBucket: `${OPEN} codec`,
  "consistent get": `${CALL} explain hedge`,
  "consistent put": `${CONDITIONAL} ifAbsent ttl expires expireIn`,
  "consistent delete": CONDITIONAL,
  "consistent update": `${CALL} explain ttl expireIn ifExists`,
  "consistent touch": `${CALL} explain`,
  "consistent patch": `${CONDITIONAL} ttl expires expireIn mergePatch ifExists`,
  "consistent entries": VALUES,
  "consistent range": `${VALUES} start end reverse`,
  "consistent find": `${VALUES} equal start end reverse`,
  "consistent batch": CALL,
  transaction: CALL,
  "tx.get": "",
  "tx.put": "ttl expires expireIn",
  "tx.delete": "",
  lock: `${CALL} ttl bucket`,
  tryLock: "signal ttl bucket",
  configuration: CALL,
  configure: CALL,
  deleteBucket: CALL,
  connect: `${DEFAULTS} signal name token tls offline`,
  openFake: DEFAULTS,
};
const known = new Map(Object.entries(names).map(([call, list]) => [call, list.split(" ")]));

/** Patterns for the option names of other stores, each with the option of ours that a warning suggests instead. */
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
 * The maximum number of different warnings. A program that passes its data as options would otherwise fill the memory,
 * and its log.
 */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

export function warnOnce(about: string, advice: () => string): void {
  if (warned.has(about) || warned.size >= WARNINGS_MAX) return;
  warned.add(about);
  warn("KVORUM_UNKNOWN_OPTION", about + advice());
}

/**
 * The fields, other than `context`, that results of calls can have. They cause no warning if a program passes a result
 * as options.
 */
const RESULT_FIELDS = "value questions siblings expires guessed trace key sort ok type deleted cursor".split(" ");

/**
 * Whether `options` is really the result of an earlier call. Programs pass a result as the options of a write, in order
 * to use its `context`.
 */
function isResult(options: object): boolean {
  return "context" in options && ("siblings" in options || "questions" in options);
}

/**
 * Whether `options` is the result of an earlier call for the same item as `key`. A result of a range has the field
 * `sort`, which must then not be rejected as an option.
 */
function isResultOf(key: Key | undefined, options: { readonly sort?: unknown }): boolean {
  return typeof key === "object" && isResult(options) && key?.sort === options.sort;
}

/**
 * Warns once of each option that is not in `list`, and suggests what may have been meant. The names in `harmless` give
 * no warning either. `advice` replaces the suggestion.
 */
export function warnOfUnknown(
  call: string,
  options: object,
  list: readonly string[],
  harmless?: readonly string[],
  advice?: string,
): void {
  for (const name in options) {
    if (harmless?.includes(name) === true) continue;
    if (list.includes(name) || (options as Record<string, unknown>)[name] === undefined) continue;
    warnOnce(`${call} ignores ${name}`, () => {
      if (list[0] === "") return "";
      const elsewhere = advice ?? (list.includes("schema") ? adviceAtOpening(name, list) : undefined);
      if (elsewhere !== undefined) return elsewhere;
      const meant =
        synonyms.find(([other, ours]) => other.test(name) && list.includes(ours))?.[1] ?? closest(name, list);
      const unit = meant === "ttl" ? ", in seconds" : "";
      const others = [...known].flatMap(([other, its]) =>
        its.includes(name) && kindOf(other) === kindOf(call) ? `${other}()` : [],
      );
      if (others.length > 0 && meant !== "ttl") return `; did you mean to give it to ${others.join(" or ")}?`;
      return meant === undefined ? `; did you mean one of ${list.join(", ")}?` : `; did you mean ${meant}${unit}?`;
    });
  }
}

/**
 * Returns advice for an unknown option of `kv.documents`, `kv.bucket` or `kv.consistentBucket`, if the option belongs
 * to another of these three, or to `configure`.
 */
function adviceAtOpening(name: string, list: readonly string[]): string | undefined {
  if (/^(consisten|strong|lineari)/i.test(name))
    return list.includes("r") ? "; for a consistent bucket, use kv.consistentBucket()" : "; it is consistent anyway";
  if (name === "merge") return "; a consistent bucket has no concurrent versions to merge";
  if (name === "initial") return "; only kv.documents() takes it: give the parameter of your update a default";
  return list.includes("r") && SETTINGS.includes(name) && name !== "n"
    ? "; did you mean to give it to configure()?"
    : undefined;
}

function kindOf(call: string): "consistent" | "documents" | "bucket" {
  return isConsistent(call) ? "consistent" : call.startsWith("documents") ? "documents" : "bucket";
}

function isConsistent(call: string): boolean {
  return call.startsWith("consistent") || call.startsWith("tx.");
}

/** Names of options that a program may mean as a condition. */
const CONDITION = /^(if|onlyif|nx$|version|etag|context)/i;

/**
 * Calls that were added after release 0.1.0, and so can reject every unknown option that looks like a condition. The
 * older calls ignored unknown options, and existing programs may pass one object to all of them.
 */
const LATER_CALLS = ["patch", "batch", "transaction"];

/**
 * Rejects conditions that the call does not support, because ignoring one would make the write unconditional
 * (I382). With `isStrict`, that is every unknown option whose name looks like a condition, and otherwise only
 * `ifVersion`.
 * @throws ValidationError
 */
function refuseConditions(call: string, options: object, list: readonly string[], isStrict: boolean): void {
  for (const name in options) {
    const isCondition = isStrict ? CONDITION.test(name) : name === "ifVersion";
    if (!isCondition || list.includes(name) || (options as Record<string, unknown>)[name] === undefined) continue;
    const own = list.filter((each) => CONDITION.test(each));
    const advice =
      name === "ifVersion" && !isConsistent(call) && call !== "transaction"
        ? "only the keys of kv.consistentBucket() have versions"
        : `it takes ${own.join(" or ") || "no condition"}`;
    throw new ValidationError("bad-parameter", `${call}() cannot honor ${name}: ${advice}`);
  }
}

const conditionsOfOperations = { get: [], put: ["context", "ifAbsent"], delete: ["context"] };

/**
 * Rejects unsupported conditions in one operation of an eventually consistent bucket's `batch`. This check is stricter
 * than that of the `get`, `put` or `delete` which then executes the operation.
 * @throws ValidationError
 */
export function refuseConditionsOfOperation(operation: { readonly op: "get" | "put" | "delete" }): void {
  refuseConditions(operation.op, operation, conditionsOfOperations[operation.op], true);
}

/**
 * Rejects `r`, `w` and `sloppy` if a strongly consistent bucket cannot honor them. The client must do this, because it
 * does not send these options, so the node cannot (I352).
 * @throws ValidationError
 */
function refuseQuorums({ r, w, sloppy }: { r?: QuorumArg; w?: QuorumArg; sloppy?: unknown }): void {
  const problem =
    sloppy === true
      ? "a consistent bucket has no fallbacks: leave out sloppy"
      : (quorumProblem("r", r) ?? quorumProblem("w", w));
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
}

/**
 * Rejects an option `sort` in a call on one key. The sort key belongs in the key argument, and if the option were
 * ignored, the call would read or replace a different item (I436).
 * @throws ValidationError
 */
function refuseSort(call: string, { sort }: { readonly sort?: unknown }, list: readonly string[]): void {
  const isOfKey = list.includes("explain") || call.startsWith("tx.");
  if (!isOfKey || typeof sort !== "string") return;
  const advice = "use collection(key), or pass { key, sort } as the key";
  throw new ValidationError("bad-parameter", `${call}() has no option sort: ${advice}`);
}

/**
 * Returns the option `expires`, or undefined if it should be ignored. Programs spread the result of a read into a
 * write's options to pass its context. If they also give a `ttl`, that wins over the `expires` of the old value. `null`
 * counts as not given, because database rows use it for "no expiry".
 */
export function expiresOf(given: { readonly expires?: number | null | undefined }, ttl: unknown): number | undefined {
  return ttl !== undefined && ("siblings" in given || "questions" in given) ? undefined : (given.expires ?? undefined);
}

/**
 * Copies a call's options. A call that reads them after an `await` needs this, because the program may have changed the
 * object for its next call. Unlike a spread, it also copies options that are inherited, or are getters of a class.
 */
export function copyOfOptions<T extends object>(call: keyof typeof names, options: T): T {
  if (options === NO_OPTIONS || typeof options !== "object" || options === null) return options;
  const copy = {} as T;
  for (const name in options) copy[name] = options[name];
  for (const name of known.get(call) as (keyof T)[]) if (name in options) copy[name] = options[name];
  return copy;
}

/**
 * Checks the names of a call's options, and returns the options in normalized form. It rejects conditions that the call
 * does not support, and warns of other unknown options. `key` is the key of a put or a delete.
 */
export function taken<T extends object>(call: keyof typeof names, options: T, key?: Key): T {
  const list = known.get(call) as string[];
  refuseConditions(call, options, list, kindOf(call) !== "bucket" || LATER_CALLS.includes(call));
  if (!isResultOf(key, options)) refuseSort(call, options, list);
  if (isConsistent(call) || call === "transaction") refuseQuorums(options);
  const { expireIn, ttl, expires: given, explain } = options as Record<string, unknown>;
  // Copy the options, because `explain` is called only when the response has arrived, and the program may change its
  // object before that.
  if (typeof explain === "function") options = copyOfOptions(call, options);
  const expires = expiresOf(options, ttl);
  if (expires !== given) options = { ...options, expires };
  // Up to release 0.3, `kv.bucket` and `kv.documents` ignored the option `ordered`. So an invalid value gives only a
  // warning, and existing programs keep working.
  if ((call === "bucket" || call === "documents") && "ordered" in options && typeof options.ordered !== "boolean") {
    warnOfUnknown(`${call}()`, { ordered: options.ordered }, [], [], ", which is neither true nor false");
    options = { ...copyOfOptions(call, options), ordered: undefined };
  }
  // Likewise, `merge` and `indexes` were ignored up to release 0.4, so a value that is no object gives only a warning.
  // With `merge`, the program may have meant a resolver.
  for (const name of call === "bucket" ? ["merge", "indexes"] : list.includes("indexes") ? ["indexes"] : []) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined || (typeof value === "object" && value !== null)) continue;
    const meant = name === "merge" ? "; did you mean resolve?" : "";
    warnOnce(`${call}() ignores ${name}`, () => `, which is not an object${meant}`);
    options = { ...copyOfOptions(call, options), [name]: undefined };
  }
  checkLaterOptions(options, list);
  warnOfUnknown(`${call}()`, options, list, isResult(options) ? RESULT_FIELDS : undefined);
  if (expireIn === undefined || !list.includes("expireIn")) return options;
  // `expireIn` is Deno KV's option, in milliseconds, and is converted to `ttl`. Similar names of other stores count
  // seconds, so they are not converted. The warning names the unit, in case the program meant seconds.
  const isTaken = typeof expireIn === "number" && expireIn > 0 && expireIn < 1e12 && (ttl ?? expires) === undefined;
  const how = isTaken ? "takes expireIn as milliseconds, like Deno KV" : "ignores this expireIn";
  warnOnce(`${call}() ${how}`, () => "; did you mean ttl, in seconds?");
  return isTaken ? { ...options, expireIn: undefined, ttl: Math.ceil(expireIn / 1000) } : options;
}

/**
 * Converts the option `limit` into the maximum number of results. An invalid `limit` gives only a warning, because
 * earlier releases ignored the option altogether.
 */
export function limitOf(limit: unknown): number {
  if (typeof limit === "number" && limit >= 0) return Math.floor(limit);
  if (limit !== undefined) warnOnce("a list ignores this limit", () => "; did you mean a non-negative number?");
  return Infinity;
}
