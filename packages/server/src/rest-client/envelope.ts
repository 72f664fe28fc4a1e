/** The envelope as the commands read it: a key with all its siblings. */
import type { Origin } from "@kvorum/core";
import { withDigits, type Json } from "@kvorum/core/checks";
import type { SiblingDocument } from "../api/rest/keys/envelope.js";
import { failedError } from "../terminal/exit.js";
import type { HttpReply } from "./messages.js";
import { jsonOf } from "./replies.js";

export const envelopeType = "application/vnd.kvorum+json";

/** One value of a key, as the envelope shows it. */
export interface SiblingView extends SiblingDocument {
  readonly origin: Origin;
}

export interface Envelope {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string;
  readonly context: string | null;
  /** In a consistent bucket, instead of a context. */
  readonly version?: string;
  readonly siblings: readonly SiblingView[];
  /** If a merge was asked for: what it could not decide. */
  readonly paths?: readonly OpenConflict[];
  readonly merged?: Json;
  /** Why `merged` is not the value. */
  readonly unmerged?: string;
}

export interface OpenConflict {
  readonly path: string;
  readonly kind: "conflict" | "unknown";
  readonly ancestor?: { readonly value?: Json };
  /** The oldest first. */
  readonly candidates: readonly {
    readonly value?: Json;
    readonly timestamp?: number;
    readonly site?: string;
    readonly writer?: string;
  }[];
}

/** A key, or an item of an ordered bucket, in a list with values. */
export type ListedItem = Pick<Envelope, "key" | "sort" | "siblings" | "merged" | "paths" | "unmerged">;

/** As {@link jsonOf}, but merged numbers keep their digits. */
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
