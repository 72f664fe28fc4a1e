/** The options of reads and writes, and the parameters and headers that carry them. */
import { entityTag, parseLifetime, versionOfTag } from "@kvorum/core/checks";
import { usageError } from "../terminal/exit.js";
import type { Parameters } from "./paths.js";
import { contextHeader } from "./replies.js";

/**
 * How many replicas must respond to a request, and how long it may take. Words such as `quorum` are passed on as they
 * are, for the server to validate.
 */
export interface QuorumOptions {
  readonly r?: string;
  readonly w?: string;
  readonly strict?: boolean;
  readonly timeoutMs?: number | undefined;
}

export interface ReadOptions extends QuorumOptions {
  readonly local?: boolean;
  /** Ask the node to merge the key's siblings into one value. */
  readonly merge?: boolean;
  readonly document?: boolean | undefined;
}

export interface WriteOptions extends QuorumOptions {
  readonly restore?: true | undefined;
  /**
   * The causal context of the write. With the word `current` in its place, the node first reads the key from a quorum,
   * and the write replaces the versions that it finds.
   */
  readonly context?: string | undefined;
  readonly contentType?: string | undefined;
  readonly document?: boolean | undefined;
  readonly ifAbsent?: boolean | undefined;
  /**
   * In a strongly consistent bucket: write only if the key has this version, given with or without the quotes of its
   * ETag. `*` stands for any version.
   */
  readonly ifVersion?: string | undefined;
  /** The time to live: a duration such as `30m`, a number of seconds, or `none`. */
  readonly ttl?: string | undefined;
  /** When the value expires, in milliseconds since the epoch. */
  readonly expires?: number | undefined;
  /**
   * Makes a delete also erase the retained history of overwritten values: that of its key, or, with `prefix`, that of
   * all keys that begin with it.
   */
  readonly purge?: true | "prefix" | undefined;
  readonly idempotencyKey?: string;
  /**
   * The number of this attempt to send the write, from 1. With 1, the client promises that it has sent no earlier
   * attempt with the same idempotency key. A higher number tells the server that such a write may already exist, so it
   * looks for that on other replicas too, to avoid applying it twice.
   */
  readonly attempt?: number;
  /**
   * Says that the value was not made by editing the versions that it replaces, as in an import. The node then does not
   * record their differences as this writer's changes, on which a later three-way merge would rely.
   */
  readonly isUnrelated?: boolean;
  /**
   * Send the headers first, and the body only if the server does not refuse them (`Expect: 100-continue`), so that a
   * large body is not uploaded in vain. A body that is opened only when it is sent, such as a file, is always sent this
   * way.
   */
  readonly offer?: boolean;
}

/**
 * A running node responds at the latest when a request's timeout is over, if only with an error. The client waits this
 * much longer than that timeout before it gives up, to allow for the network and for a busy machine.
 */
const ANSWER_MARGIN_MS = 2_000;

/**
 * How long the client waits for a silent node, in milliseconds, if the node has `timeoutMs` to respond to the request.
 */
export function silenceAfter(timeoutMs: number): number {
  return timeoutMs + ANSWER_MARGIN_MS;
}

export function readQuery({ r, strict, timeoutMs, local, merge, document }: ReadOptions): Parameters {
  const asked = {
    local: local || undefined,
    siblings: document === true ? "document" : merge === true ? "merge" : undefined,
  };
  return { r, sloppy: strict === true ? false : undefined, timeout: timeoutMs, ...asked };
}

export function writeQuery({ r, w, strict, timeoutMs, document, purge, restore }: WriteOptions): Parameters {
  const siblings = document === true ? "document" : undefined;
  return { r, w, sloppy: strict === true ? false : undefined, timeout: timeoutMs, siblings, purge, restore };
}

export function writeHeaders(
  { context, ifAbsent, ifVersion, ttl, expires, idempotencyKey, attempt, isUnrelated }: WriteOptions,
  writer: string | undefined,
): Record<string, string> {
  const headers: Record<string, string> = {};
  if (writer !== undefined) headers["kvorum-writer"] = encodeURIComponent(writer);
  if (context !== undefined) headers[contextHeader] = headerSafe(context);
  if (ttl !== undefined) headers["kvorum-ttl"] = secondsOf(ttl);
  if (expires !== undefined) headers["kvorum-expires"] = String(expires);
  if (isUnrelated === true) headers["kvorum-changes"] = "unknown";
  if (ifAbsent === true) headers["if-none-match"] = "*";
  if (ifVersion !== undefined) headers["if-match"] = entityTagOf(ifVersion);
  if (idempotencyKey !== undefined) headers["idempotency-key"] = idempotencyKey;
  if (attempt !== undefined) headers["kvorum-attempt"] = String(attempt);
  return headers;
}

/**
 * Converts a time to live as people write it, such as `30m`, `90` or `none`, to the seconds that the server takes.
 * @throws CliError if it is invalid
 */
export function secondsOf(ttl: string): string {
  const seconds = parseLifetime(ttl);
  if (typeof seconds === "number") return seconds === 0 ? "none" : String(seconds);
  throw usageError(`--ttl ${seconds}`);
}

function headerSafe(context: string): string {
  if (/^[\x21-\x7e]*$/.test(context)) return context;
  throw usageError("the context is not valid: a context contains only A-Z a-z 0-9 - _");
}

function entityTagOf(version: string): string {
  if (version === "*") return version;
  const bare = versionOfTag(version);
  if (/^[\x21\x23-\x7e]+$/.test(bare)) return entityTag(bare);
  throw usageError(`--if-version is ${JSON.stringify(version)}: it takes a version as kvorum get and put print it`);
}
