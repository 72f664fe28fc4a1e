/** The envelope: the JSON form in which the HTTP API returns a key with all its siblings. */
import type { Origin } from "@kvorum/core";
import { withDigits, type Json } from "@kvorum/core/checks";
import type { SiblingDocument } from "../api/rest/keys/envelope.js";
import { failedError } from "../terminal/exit.js";
import type { HttpReply } from "./messages.js";
import { jsonOf } from "./replies.js";

export const envelopeType = "application/vnd.kvorum+json";

/** One sibling of a key with its metadata, as the HTTP API lists it in JSON. */
export interface SiblingView extends SiblingDocument {
  readonly origin: Origin;
}

export interface Envelope {
  readonly bucket: string;
  readonly key: string;
  /** The sort key. Only items of ordered buckets have one. */
  readonly sort?: string;
  readonly context: string | null;
  /** The value's version. A key in a strongly consistent bucket has this instead of a causal context. */
  readonly version?: string;
  readonly siblings: readonly SiblingView[];
  /** If the request asked for a merge: the paths at which the siblings conflict. */
  readonly paths?: readonly OpenConflict[];
  readonly merged?: Json;
  /** If the node could not merge the siblings: the reason. */
  readonly unmerged?: string;
}

export interface OpenConflict {
  readonly path: string;
  readonly kind: "conflict" | "unknown";
  readonly ancestor?: { readonly value?: Json };
  /** The conflicting values at this path, the oldest first. */
  readonly candidates: readonly {
    readonly value?: Json;
    readonly timestamp?: number;
    readonly site?: string;
    readonly writer?: string;
  }[];
}

/** One key, or one item of an ordered bucket, in a listing that includes values. */
export type ListedItem = Pick<Envelope, "key" | "sort" | "siblings" | "merged" | "paths" | "unmerged">;

/**
 * Parses a response's JSON like {@link jsonOf}. If it has merged documents, the numbers in those keep all their digits,
 * even where a JavaScript number would round them.
 */
export function itemsOf(reply: HttpReply): Record<string, unknown> {
  const found = jsonOf(reply);
  return reply.body.includes('"paths":') ? (withDigits(reply.body.toString()) as typeof found) : found;
}

export function isEnvelope(reply: HttpReply): boolean {
  return reply.headers["content-type"]?.startsWith(envelopeType) ?? false;
}

export function envelopeOf(reply: HttpReply): Envelope {
  const found = itemsOf(reply);
  if (Array.isArray(found["siblings"])) return found as unknown as Envelope;
  throw failedError("not-kvorum", "Not a Kvorum node", "the response is not an envelope of siblings");
}
