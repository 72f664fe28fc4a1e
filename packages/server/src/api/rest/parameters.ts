/** Reads and checks the parameters of requests: names, quorums, timeouts and page sizes. */
import {
  limits,
  quote,
  bucketProblem,
  keyNamesProblem,
  keyProblem,
  notOrderedText,
  parseDuration,
  parseQuorumArg,
} from "@kvorum/core";
import type { KeyNames, PurgeScope, QuorumArg } from "@kvorum/core";
import { parseDot } from "@kvorum/core/client";
import type { RestContext, Exchange } from "./exchange.js";
import { ProblemError, UnconfirmedRefusal } from "./problem.js";
import { decodeSegment } from "./target.js";
import type { Query, Target } from "./target.js";

/** The query parameters of a request for a key. If `r` or `w` is undefined, the bucket's setting applies. */
export interface QuorumParameters {
  readonly r: QuorumArg | undefined;
  readonly w: QuorumArg | undefined;
  readonly sloppy: boolean;
  /** Read only this node's own copy. */
  readonly local: boolean;
  /** Also return a trace of the request: which replicas were asked, and when and how each responded. */
  readonly explain: boolean;
  /**
   * What a read returns if there are several versions: `all` of them, their `merge`, a merged `document` that has a
   * value even where they conflict, only the `newest`, or an error (`refuse`). The last two do not apply if the client
   * asks for the envelope, the JSON that lists all siblings. A write may only name `document`, which stores the value
   * as a document.
   */
  readonly siblings: SiblingsAnswer;
  /**
   * Makes a document's PUT fail if the key has a version that the PUT's context does not cover, so that the client can
   * redo its edit on the current document. Without `rebase`, the PUT is merged with that version. A retry is normally
   * merged even with `rebase` if its earlier attempt may have taken effect.
   */
  readonly rebase: boolean;
  /**
   * Set for the read and the write of a read-modify-write update. It is 0 for the first attempt, and after that the
   * milliseconds for which the update has been losing races against concurrent writes. Once an update has lost, the
   * node queues the key's updates, so that they take turns.
   */
  readonly lostForMs: number | undefined;
  /**
   * If set, a document's write edits only the sibling with this dot, or the versions that descend from it, and leaves
   * the other siblings in place. If it is not set, or no such value is left, the write edits the merge of all siblings.
   */
  readonly only: string | undefined;
  readonly touch: boolean;
  readonly restore: boolean;
  /**
   * Set if a DELETE also erases the history, the replaced values that nodes keep for a while: that of its key, or that
   * of all keys which begin with its key. Undefined for an ordinary delete.
   */
  readonly purge: PurgeScope | undefined;
  readonly timeoutMs: number;
}

const PLACE_OF_BUCKET = 3;
const PURGE_SCOPES = { false: undefined, true: "key", prefix: "prefix" } as const;
export const siblingsAnswers = ["all", "merge", "document", "newest", "refuse"] as const;
export type SiblingsAnswer = (typeof siblingsAnswers)[number];
/** The values of the parameter `siblings` in requests that read many keys. */
export const itemAnswers = ["all", "merge", "document"] as const;
export type MergedForm = "merge" | "document";

/**
 * The kind of merge that a read of many keys asks for with the parameter `siblings`. Undefined if the response is to
 * list each item's siblings without merging them.
 */
export function mergedFormOf(query: Query): MergedForm | undefined {
  const form = oneOf(query, "siblings", itemAnswers, "all");
  return form === "all" ? undefined : form;
}

export function bucketOf({ path }: Pick<Target, "path">): string {
  return checkedBucket(decodeSegment(path[PLACE_OF_BUCKET] ?? "", "the bucket's name"));
}

export function keyOf({ path }: Pick<Target, "path">): string {
  return decodeSegment(path[PLACE_OF_BUCKET + 1] ?? "", "the key");
}

export function checkedBucket(bucket: string): string {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  return bucket;
}

/** The bucket and key from a path `/v1/…/:bucket/:key…`, and the sort key from the parameter `sort`. */
export function keyNamesOf(api: RestContext, target: Target): KeyNames {
  return checkedNames(api, { bucket: bucketOf(target), key: keyOf(target), sort: target.query.get("sort") });
}

/**
 * Validates a bucket, key and sort key. The result has a sort key if and only if the bucket is ordered; a missing one
 * is then the empty string.
 */
export function checkedNames(
  { node }: RestContext,
  names: { readonly bucket: string; readonly key: string; readonly sort?: string | undefined },
): KeyNames {
  const { bucket, key, sort } = names;
  const isOrdered = node.bucketConfig(checkedBucket(bucket)).ordered === true;
  if (sort !== undefined && !isOrdered) throw new UnconfirmedRefusal("bad-parameter", notOrderedText(bucket));
  const problem = keyNamesProblem(names, isOrdered);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  return isOrdered ? { bucket, key, sort: sort ?? "" } : { bucket, key };
}

export function checkedKey(key: string): string {
  const problem = keyProblem(key);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  return key;
}

/**
 * Parses and checks the query parameters of a request for one key. Every method accepts both `r` and `w`, even where it
 * does not use one of them, so that a client can send both with every request. Others, such as `local` for reads, are
 * accepted only where they apply.
 */
export function quorumParametersOf(
  exchange: Exchange,
  target: Target,
  bucket: string,
  isRead: boolean,
): QuorumParameters {
  const { query } = target;
  checkSloppy(exchange.api, query, bucket);
  const quorum = quorumsOf(exchange, query, bucket);
  // `lostFor` marks a request as part of a read-modify-write update. Even a read then needs the permission to write,
  // because if several updates compete for the key, it takes a place in their queue, and makes the others wait.
  if (quorum.lostForMs !== undefined)
    exchange.needs("write", bucket, "/v1/kv/:bucket/:key", { key: keyNamesOf(exchange.api, target).key });
  if (quorum.explain) exchange.needs("token", bucket, "/v1/kv/:bucket/:key");
  if (isRead || quorum.siblings === "document") return quorum;
  if (quorum.rebase) throw new ProblemError("bad-parameter", "rebase=true needs siblings=document");
  if (quorum.only !== undefined) throw new ProblemError("bad-parameter", "only needs siblings=document");
  if (query.get("siblings") === undefined) return quorum;
  throw new ProblemError(
    "bad-parameter",
    `siblings=${quorum.siblings} is for reads; a write takes only siblings=document`,
  );
}

/**
 * Rejects an explicit `sloppy=true` for a strongly consistent bucket. The core cannot check this, because the command
 * that it receives does not say whether `sloppy` was asked for or is the default.
 */
export function checkSloppy(api: RestContext, query: Query, bucket: string): void {
  if (query.get("sloppy") === "true" && api.node.bucketConfig(bucket).consistency === "consistent")
    throw new ProblemError("bad-parameter", "a consistent bucket has no fallbacks: leave out sloppy=true");
}

/**
 * Parses the quorum and the other options of a request for keys. A numeric `r` or `w` may not exceed the number of
 * replicas in the settings of `bucket`. A batch, which spans buckets, passes "", since that number is the same for all.
 */
export function quorumsOf(exchange: Exchange, query: Query, bucket: string): QuorumParameters {
  const { api } = exchange;
  return {
    r: quorumParameter(api, bucket, query, "r"),
    w: quorumParameter(api, bucket, query, "w"),
    sloppy: flag(query, "sloppy", true),
    local: flag(query, "local", false),
    explain: flag(query, "explain", false),
    siblings: oneOf(query, "siblings", siblingsAnswers, "all"),
    rebase: flag(query, "rebase", false),
    lostForMs: query.has("lostFor") ? wholeNumber(query, "lostFor", { least: 0, most: 600_000, unless: 0 }) : undefined,
    only: onlyOf(query),
    touch: flag(query, "touch", false),
    restore: isRestore(exchange, query, bucket),
    purge: PURGE_SCOPES[oneOf(query, "purge", ["false", "true", "prefix"], "false")],
    timeoutMs: timeoutOf(exchange, query),
  };
}

/**
 * Parses the parameter `only`, the dot of the one sibling that a document's write edits. A malformed dot is rejected
 * here, because the key's owner would ignore it, and the write would then replace the siblings that it should keep.
 */
function onlyOf(query: Query): string | undefined {
  const only = query.get("only");
  if (only === undefined || parseDot(only) !== undefined) return only;
  throw new ProblemError("bad-parameter", `only is the dot of a sibling in the envelope, not ${quote(only)}`);
}

/**
 * Whether a put may skip validation by the bucket's JSON Schema, as `restore=true` asks for a value from a backup. That
 * needs the permission `configure`, with which the caller could remove the schema anyway. The parameter has no effect
 * for other callers, or on the write of a document (`siblings=document`).
 */
export function isRestore({ caller }: Exchange, query: Query, bucket: string): boolean {
  return flag(query, "restore", false) && caller.may("configure", bucket);
}

/**
 * The milliseconds that are left for the request's work, at least 1: the parameter `timeout` or its default, minus the
 * time that the request has already waited, for example in a queue.
 */
export function timeoutOf({ api, waitedMs }: Exchange, query: Query): number {
  const bounds = { least: 1, most: api.limits.requestTimeoutMaxMs, unless: defaultTimeoutMs(api) };
  return Math.max(1, durationOf(query, "timeout", bounds) - waitedMs);
}

/** The milliseconds in parameter `name`, which may also be a text such as `2s` (I991). */
export function durationOf(query: Query, name: string, bounds: Parameters<typeof wholeNumber>[2]): number {
  const text = query.get(name) ?? "";
  const ms = /[a-z]/i.test(text) ? parseDuration(text) : undefined;
  return ms !== undefined && ms >= bounds.least && ms <= bounds.most
    ? ms
    : wholeNumber(query, name, bounds, "of milliseconds (or a duration such as 2s) ");
}

/** The whole number in parameter `name`, or `unless` if it is missing or empty. */
export function wholeNumber(
  query: Query,
  name: string,
  { least, most, unless }: { readonly least: number; readonly most: number; readonly unless: number },
  unit = "",
): number {
  const text = query.get(name) ?? "";
  if (text === "") return unless;
  const number = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
  if (number >= least && number <= most) return number;
  throw new ProblemError(
    "bad-parameter",
    `${name} is a whole number ${unit}from ${least} to ${most}, not ${JSON.stringify(text)}`,
  );
}

/** Refuses a quorum that is larger than the number of replicas `n`. */
export function checkedQuorum(name: string, quorum: QuorumArg, n: number): QuorumArg {
  if (typeof quorum !== "number" || quorum <= n) return quorum;
  throw new ProblemError("bad-parameter", `${name}=${quorum} can never be met: a key has n=${n} replicas`);
}

function defaultTimeoutMs({ limits }: RestContext): number {
  return Math.min(limits.requestTimeoutMs, limits.requestTimeoutMaxMs);
}

function quorumParameter(api: RestContext, bucket: string, query: Query, name: "r" | "w"): QuorumArg | undefined {
  const text = query.get(name);
  if (text === undefined) return undefined;
  const quorum = parseQuorumArg(text);
  if (quorum === undefined) {
    throw new ProblemError(
      "bad-parameter",
      `${name} is a number from 1 to n, one, quorum or all, not ${JSON.stringify(text)}`,
    );
  }
  return typeof quorum === "number" ? checkedQuorum(name, quorum, api.node.bucketConfig(bucket).n) : quorum;
}

/** Parses `limit` and `cursor`. An empty cursor asks for the first page, so that a client can always send one. */
export function pageOf({ limits }: RestContext, query: Query): { readonly limit: number; readonly cursor?: string } {
  const limit = wholeNumber(query, "limit", { least: 1, most: limits.listLimitMax, unless: limits.listLimitDefault });
  const cursor = query.get("cursor") ?? "";
  return cursor === "" ? { limit } : { limit, cursor };
}

export function oneOf<T extends string>(query: Query, name: string, values: readonly T[], unless: T): T {
  const text = query.get(name) ?? "";
  if (text === "") return unless;
  const value = values.find((each) => each === text);
  if (value !== undefined) return value;
  throw new ProblemError("bad-parameter", `${name} is ${values.join(" or ")}, not ${JSON.stringify(text)}`);
}

export function flag(query: Query, name: string, unless: boolean): boolean {
  const text = query.get(name);
  if (text === undefined) return unless;
  if (text === "true" || text === "false") return text === "true";
  throw new ProblemError("bad-parameter", `${name} is true or false, not ${JSON.stringify(text)}`);
}

/** Converts a field of a JSON body, given in seconds or as a duration such as "7d", to milliseconds. */
export function msOfSeconds(name: string, given: number | string): number {
  const ms = typeof given === "number" || /^\d+$/.test(given) ? Number(given) * 1_000 : parseDuration(given);
  if (ms !== undefined && ms <= limits.ttlSecondsMax * 1_000) return Math.round(ms);
  const detail = `${name} takes a duration such as 7d, or at most ${limits.ttlSecondsMax} seconds; not ${quote(String(given))}`;
  throw new ProblemError("bad-parameter", detail);
}
