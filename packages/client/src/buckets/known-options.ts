/**
 * Which options each call has. Plain JavaScript may pass others, from a typing mistake or from another store's API. They never stop the program, which
 * may pass its whole configuration: each gives one warning. Conditions, sort keys and a consistent bucket's quorums are refused instead.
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
/** What `documents`, `bucket` and `consistentBucket` all take. */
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

/** What other stores call our options. */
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

/** A program that passes its data as options must not fill the memory, or its log. */
const WARNINGS_MAX = 100;
const warned = new Set<string>();

export function warnOnce(about: string, advice: () => string): void {
  if (warned.has(about) || warned.size >= WARNINGS_MAX) return;
  warned.add(about);
  warn("KVORUM_UNKNOWN_OPTION", about + advice());
}

/** What reads, writes, lists, batches and watches give beside a context. */
const RESULT_FIELDS = "value questions siblings expires guessed trace key sort ok type deleted cursor".split(" ");

/** Programs pass a result as the options of a write, for its context. */
function isResult(options: object): boolean {
  return "context" in options && ("siblings" in options || "questions" in options);
}

/** The result of a range has its item's sort key. */
function isResultOf(key: Key | undefined, options: { readonly sort?: unknown }): boolean {
  return typeof key === "object" && isResult(options) && key?.sort === options.sort;
}

/** `harmless`: further names that give no warning. `advice` replaces the guess at what was meant. */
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

/** For an option of `documents`, `bucket` or `consistentBucket` that belongs to another of them, or is a setting of the cluster. */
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

/** Calls that are newer than 0.1.0, and so can be strict. The older calls ignored unknown options, and programs may pass one object to all of them. */
const LATER_CALLS = ["patch", "batch", "transaction"];

/** @throws ValidationError for a condition that the call cannot honour (SPEC, I382). */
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

/** For an operation of an available bucket's `batch`, which is stricter than the call that carries it out. @throws ValidationError */
export function refuseConditionsOfOperation(operation: { readonly op: "get" | "put" | "delete" }): void {
  refuseConditions(operation.op, operation, conditionsOfOperations[operation.op], true);
}

/** The calls of a consistent bucket send no quorums, so the node cannot refuse them. @throws ValidationError (SPEC, I352) */
function refuseQuorums({ r, w, sloppy }: { r?: QuorumArg; w?: QuorumArg; sloppy?: unknown }): void {
  const problem =
    sloppy === true
      ? "a consistent bucket has no fallbacks: leave out sloppy"
      : (quorumProblem("r", r) ?? quorumProblem("w", w));
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
}

/** @throws ValidationError, because the call would read or replace another item (SPEC, I436). */
function refuseSort(call: string, { sort }: { readonly sort?: unknown }, list: readonly string[]): void {
  const isOfKey = list.includes("explain") || call.startsWith("tx.");
  if (!isOfKey || typeof sort !== "string") return;
  const advice = "use collection(key), or pass { key, sort } as the key";
  throw new ValidationError("bad-parameter", `${call}() has no option sort: ${advice}`);
}

/**
 * The `expires` that counts beside `ttl`. Programs spread the result of a read into a write for its context, and the expiry of the old value then yields to
 * their `ttl`. The rows of a database have null where there is no expiry.
 */
export function expiresOf(given: { readonly expires?: number | null | undefined }, ttl: unknown): number | undefined {
  return ttl !== undefined && ("siblings" in given || "questions" in given) ? undefined : (given.expires ?? undefined);
}

/**
 * For a call that reads its options after it has waited, when the program may have changed their object for its next call. Unlike a spread, it keeps
 * options that are inherited, or are getters of a class.
 */
export function copyOfOptions<T extends object>(call: keyof typeof names, options: T): T {
  if (options === NO_OPTIONS || typeof options !== "object" || options === null) return options;
  const copy = {} as T;
  for (const name in options) copy[name] = options[name];
  for (const name of known.get(call) as (keyof T)[]) if (name in options) copy[name] = options[name];
  return copy;
}

/** Refuses conditions that the call does not have, warns of other unknown options, and returns the options in our own words. `key`: that of a write. */
export function taken<T extends object>(call: keyof typeof names, options: T, key?: Key): T {
  const list = known.get(call) as string[];
  refuseConditions(call, options, list, kindOf(call) !== "bucket" || LATER_CALLS.includes(call));
  if (!isResultOf(key, options)) refuseSort(call, options, list);
  if (isConsistent(call) || call === "transaction") refuseQuorums(options);
  const { expireIn, ttl, expires: given, explain } = options as Record<string, unknown>;
  // The function is called when the answer has come.
  if (typeof explain === "function") options = copyOfOptions(call, options);
  const expires = expiresOf(options, ttl);
  if (expires !== given) options = { ...options, expires };
  // Up to release 0.3, these two calls ignored `ordered`, so they refuse no value of it.
  if ((call === "bucket" || call === "documents") && "ordered" in options && typeof options.ordered !== "boolean") {
    warnOfUnknown(`${call}()`, { ordered: options.ordered }, [], [], ", which is neither true nor false");
    options = { ...copyOfOptions(call, options), ordered: undefined };
  }
  // The same for these two, up to release 0.4. A program may have meant a resolver.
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
  // Only Deno KV has this name, for milliseconds. Its look-alikes count seconds, so they are not guessed at, and the warning names the unit.
  const isTaken = typeof expireIn === "number" && expireIn > 0 && expireIn < 1e12 && (ttl ?? expires) === undefined;
  const how = isTaken ? "takes expireIn as milliseconds, like Deno KV" : "ignores this expireIn";
  warnOnce(`${call}() ${how}`, () => "; did you mean ttl, in seconds?");
  return isTaken ? { ...options, expireIn: undefined, ttl: Math.ceil(expireIn / 1000) } : options;
}

/** How many entries a list gives. A `limit` that is no count is ignored, as earlier releases ignored all. */
export function limitOf(limit: unknown): number {
  if (typeof limit === "number" && limit >= 0) return Math.floor(limit);
  if (limit !== undefined) warnOnce("a list ignores this limit", () => "; did you mean a non-negative number?");
  return Infinity;
}
