/**
 * Refuses options that a call does not support (I1735). Plain JavaScript may pass such options, from a typo or from
 * another store's API. A write that ignored one could overwrite a value, or never let it expire. A read could return
 * keys that the program has meant to filter out.
 */
import { quorumProblem, type QuorumArg, changeNames } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import type { Key } from "../base/key.js";
import { isUnknown, meantBy, refuseUnlisted, suggestionFor } from "../base/unknown-options.js";
import { NO_OPTIONS } from "./asked.js";
import { checkOwnOptions } from "./option-check.js";
import { CALLS, type CallName } from "./calls.js";

/**
 * The other fields that a call's result with a `context` can have. A program may pass a result as the options of a
 * write, in order to use its `context`, and these fields are then not rejected as unknown options.
 */
const RESULT_FIELDS = "value json questions siblings expires trace key sort ok type deleted cursor".split(" ");

/**
 * Whether `options` is really the result of an earlier call. Programs pass a result as the options of a write, in order
 * to use its `context`.
 */
function isResult(options: object): boolean {
  return "context" in options && ("siblings" in options || "questions" in options);
}

/**
 * Whether `options` is the result of an earlier call for the same item as `key`. A program may pass such a result as
 * the options of a write, in order to use its `context`. If it comes from a range query, it has the item's sort key in
 * the field `sort`, which must then not be rejected as an option. Only the sort keys are compared.
 */
function isResultOf(key: Key | undefined, options: { readonly sort?: unknown }): boolean {
  return typeof key === "object" && isResult(options) && key?.sort === options.sort;
}

/**
 * Rejects each option that is neither in `list`, the options that the call supports, nor in `harmless`, those that it
 * may ignore. The error suggests what may have been meant. `advice` replaces the suggestion.
 * @throws ValidationError
 */
export function refuseUnknown(
  call: string,
  options: object,
  list: readonly string[],
  harmless?: readonly string[],
  advice?: string,
): void {
  refuseUnlisted(call, options, list, harmless, (name) => advice ?? adviceFor(call, name, list));
}

/** Returns the end of a message about the unknown option `name`, which says what to pass instead. */
function adviceFor(call: string, name: string, list: readonly string[]): string {
  if (list.length === 0) return "; leave it out";
  const elsewhere = list.includes("schema") ? adviceAtOpening(name, list) : undefined;
  if (elsewhere !== undefined) return elsewhere;
  if (name === "key" && list.includes("cursor")) return "; collection(key) has the items of one key";
  if (list.includes("where") && meantBy(name, list) === undefined)
    return `; conditions belong in where, as in { where: { ${name}: … } }`;
  const others = Object.entries<readonly string[]>(CALLS).flatMap(([other, its]) =>
    its.includes(name) && kindOf(other) === kindOf(call) ? `${other}()` : [],
  );
  const isElsewhere = others.length > 0 && meantBy(name, list) !== "ttl";
  return isElsewhere ? `; did you mean to give it to ${others.join(" or ")}?` : suggestionFor(name, list);
}

/**
 * Returns advice for an option that was passed to one of `kv.documents`, `kv.bucket` and `kv.consistentBucket`, but
 * belongs to another of them, or to `configure`. `list` has the options that the called method supports.
 */
function adviceAtOpening(name: string, list: readonly string[]): string | undefined {
  if (/^(consisten|strong|lineari)/i.test(name))
    return list.includes("r") ? "; for a consistent bucket, use kv.consistentBucket()" : "; it is consistent anyway";
  if (name === "merge") return "; a consistent bucket has no concurrent versions to merge";
  if (name === "initial") return "; only kv.documents() takes it: give the parameter of your update a default";
  return list.includes("r") && changeNames.includes(name) && name !== "n"
    ? "; did you mean to give it to configure()?"
    : undefined;
}

function kindOf(call: string): "consistent" | "documents" | "bucket" {
  return isConsistent(call) ? "consistent" : call.startsWith("documents") ? "documents" : "bucket";
}

function isConsistent(call: string): boolean {
  return call.startsWith("consistent") || call.startsWith("tx.");
}

/**
 * Matches the names of options by which a program may mean to make a write conditional, such as `ifMatch` or `nx`. A
 * write that does not support such an option fails with an error that advises on the conditions to use instead.
 */
const CONDITION = /^(if|onlyif|nx$|version|etag|context|base$)/i;
/**
 * The options that say which read a write is based on. An undefined value in them means that the read found nothing.
 * So, unlike other options, they are rejected by a write that does not support them even if their value is undefined.
 */
const OF_READ = ["context", "base", "ifVersion"];

/**
 * Rejects options that look like a condition of a write, such as `ifMatch` or `context`, if they are not in `list`, the
 * options that the call supports. Ignoring one would make the write unconditional (I382).
 * @throws ValidationError
 */
function refuseConditions(call: string, options: object, list: readonly string[]): void {
  for (const name in options) {
    const isRefused = OF_READ.includes(name) ? !list.includes(name) : isUnknown(options, name, list);
    if (!isRefused || !CONDITION.test(name)) continue;
    const own = list.filter((each) => CONDITION.test(each));
    const advice =
      name === "ifVersion" && !isConsistent(call) && call !== "transaction"
        ? "only the keys of kv.consistentBucket() have versions"
        : `it takes ${own.join(" or ") || "no condition"}`;
    throw new ValidationError("bad-parameter", `${call}() cannot honor ${name}: ${advice}`);
  }
}

const ENTRY_FIELDS = "key sort value context base ifAbsent ttl expires".split(" ");

/**
 * Rejects an entry of an eventually consistent bucket's `putMany` if it has a field that would be ignored, because
 * `putMany` does not pass it on to the entry's put.
 * @throws ValidationError
 */
export function refuseUnknownOfEntry(entry: object): void {
  refuseConditions("putMany", entry, ENTRY_FIELDS);
  refuseUnknown("an entry of putMany()", entry, ENTRY_FIELDS, isResult(entry) ? RESULT_FIELDS : undefined);
}

const conditionsOfOperations = { get: [], put: ["context", "base", "ifAbsent"], delete: ["context", "base"] };

/**
 * Rejects a get, put or delete in an eventually consistent bucket's `batch` if it has a condition that it does not
 * support, such as `ifAbsent` in a delete or `context` in a get. Otherwise some would be silently ignored.
 * @throws ValidationError
 */
export function refuseConditionsOfOperation(operation: { readonly op: "get" | "put" | "delete" }): void {
  refuseConditions(operation.op, operation, conditionsOfOperations[operation.op]);
}

/**
 * The quorum options. A strongly consistent bucket always uses a majority, but does not reject these options as
 * unknown. It rejects only those of their values that it cannot honor, such as `sloppy: true`.
 */
const QUORUMS = ["r", "w", "sloppy"];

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
 * Rejects an option `sort` in a call on one key. Those are the calls that support `explain`, and the calls within a
 * transaction. A sort key, which selects one of the items under a key, belongs in the key argument, and if the option
 * were ignored, the call would read or replace a different item (I436).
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
 * write's options to pass its context, which also copies the old value's `expires`. If they give a `ttl` as well, the
 * `ttl` wins. `null` counts as not given, because database rows use it for "no expiry".
 */
export function expiresOf(given: { readonly expires?: number | null | undefined }, ttl: unknown): number | undefined {
  return ttl !== undefined && ("siblings" in given || "questions" in given) ? undefined : (given.expires ?? undefined);
}

/**
 * Copies a call's options. A call that reads them after an `await` needs this, because the program may have changed the
 * object for its next call. Unlike a spread, it also copies options that are inherited, or are getters of a class.
 */
export function copyOfOptions<T extends object>(call: CallName, options: T): T {
  if (options === NO_OPTIONS || typeof options !== "object" || options === null) return options;
  const copy = {} as T;
  for (const name in options) copy[name] = options[name];
  for (const name of CALLS[call] as readonly string[] as readonly (keyof T)[])
    if (name in options) copy[name] = options[name];
  return copy;
}

/**
 * Checks the names of a call's options, and the values of some (`checkOwnOptions`). Returns the options, but with
 * `expires` unset if it is null, or was copied from a read's result and a `ttl` overrides it. `key` is the call's key,
 * for a call that may get an earlier result as its options: that result's `sort` field is then not rejected.
 * @throws ValidationError for an option that the call does not have.
 */
export function taken<T extends object>(call: CallName, options: T, key?: Key): T {
  const list: readonly string[] = CALLS[call];
  if (typeof options !== "object" || options === null) {
    const example = list.length === 0 ? "" : `, with fields such as ${list.slice(-3).join(", ")}`;
    throw new ValidationError("bad-parameter", `${call}() takes its options as an object${example}`);
  }
  refuseConditions(call, options, list);
  if (!isResultOf(key, options)) refuseSort(call, options, list);
  const hasMajority = isConsistent(call) || call === "transaction";
  if (hasMajority) refuseQuorums(options);
  const { ttl, expires: given, explain } = options as Record<string, unknown>;
  // `explain` is a callback for the request's trace, and is looked up in the options only when the response has
  // arrived. Copy them, because the program may change its object before that.
  if (typeof explain === "function") options = copyOfOptions(call, options);
  const expires = expiresOf(options, ttl);
  if (expires !== given) options = { ...options, expires };
  checkOwnOptions(options, list);
  const harmless = isResult(options) ? RESULT_FIELDS : hasMajority ? QUORUMS : undefined;
  refuseUnknown(`${call}()`, options, list, harmless);
  return options;
}
