/**
 * The envelope, a JSON response with all siblings of a key. Each has its value, dot, vector clock and origin, and the
 * envelope has the causal context that covers them.
 */
import { contextText as textOf } from "@kvorum/client/internal";
import {
  Reader,
  clockJson,
  compareAge,
  decodeState,
  entityTag,
  formatDot,
  racedAmong,
  shownClock,
  stampMs,
  valued,
  versionsOf,
  withWriters,
} from "@kvorum/core";
import type { Got, KeyNames, Origin, Primitives, Sibling, Trace } from "@kvorum/core";
import { valueDocument, type ValueDocument } from "../../../values/value-document.js";

export const ENVELOPE_TYPE = "application/vnd.kvorum+json";

/** One sibling as JSON. */
export interface SiblingDocument extends ValueDocument {
  readonly contentType: string;
  /** The ID of the write that created this version, as `actor:n`. */
  readonly dot: string;
  /** When the version was written, in milliseconds since the epoch. */
  readonly timestamp: number;
  /** When the value expires, in milliseconds since the epoch; undefined if it does not expire. */
  readonly expires?: number | undefined;
  /**
   * The version vector of this version. It includes the version's own dot and everything that the writer had seen. A
   * vector with too many actors to list is shown as the dot alone.
   */
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: Omit<Origin, "writer" | "site"> & {
    readonly writer?: string | undefined;
    readonly site?: string | undefined;
  };
}

export interface EnvelopeDocument {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key, in an ordered bucket. */
  readonly sort?: string | undefined;
  /**
   * The causal context for the next write. Null in a strongly consistent bucket, and if a read of only this node's copy
   * (`local=true`) finds neither a value nor a tombstone.
   */
  readonly context: string | null;
  /** In a strongly consistent bucket, the value's version: the ETag without its quotes. */
  readonly version?: string | undefined;
  readonly siblings: readonly SiblingDocument[];
  readonly quorum: { readonly needed: number; readonly received: number; readonly fallbacks: number };
  /** If the client sent `explain=true`: which replicas were asked, and when and how each responded. */
  readonly trace?: Trace | undefined;
}

/**
 * The siblings of a read that have a value, the oldest first. Responses and the console refer to siblings by their
 * position, and this order makes the positions the same on every node. The coordinator has already removed expired
 * ones.
 */
export function siblingsOf(primitives: Primitives, { body, merging }: Got): readonly Sibling[] {
  const siblings = body.length === 0 ? [] : valued(decodeState(new Reader(primitives.text, body)));
  return siblings.length < 2 ? siblings : withWriters(siblings, merging).toSorted(compareAge);
}

/**
 * The deletes in a read's state that conflict with its values. A delete conflicts with a value if that value's writer
 * had read a version which the delete removes, but had not seen the delete. So a write that creates the key anew
 * conflicts with no delete.
 */
export function deletesOf(primitives: Primitives, { body, merging }: Got): readonly Sibling[] {
  if (body.length === 0) return [];
  return withWriters(racedAmong(versionsOf(decodeState(new Reader(primitives.text, body)))), merging);
}

export function envelopeOf({ bucket, key, sort }: KeyNames, got: Got, siblings: readonly Sibling[]): EnvelopeDocument {
  const { needed, received, fallbacks, version, trace } = got;
  return {
    bucket,
    key,
    sort,
    context: contextText(got.context) ?? null,
    ...(version !== undefined && { version }),
    siblings: siblings.map(siblingDocument),
    quorum: { needed, received, fallbacks },
    ...(trace !== undefined && { trace }),
  };
}

/** How lists, batches and watches present one key in JSON. */
export interface ItemDocument {
  /** The causal context for the next write, in an eventually consistent bucket. */
  readonly context?: string | undefined;
  /** The value's ETag, in a strongly consistent bucket. Missing if the key has no value. */
  readonly etag?: string | undefined;
  readonly siblings: readonly SiblingDocument[];
}

export function itemDocument(primitives: Primitives, got: Got): ItemDocument {
  const siblings = siblingsOf(primitives, got).map(siblingDocument);
  return { context: contextText(got.context), etag: got.version && entityTag(got.version), siblings };
}

/** A causal context in base64url, as headers and JSON responses carry it; undefined if it is empty. */
export function contextText(context: Uint8Array): string | undefined {
  return context.length === 0 ? undefined : textOf(context);
}

/**
 * Whether an `Accept` header asks for the envelope, the JSON response with all of a key's siblings and their metadata.
 */
export function wantsEnvelope(accept: string | undefined): boolean {
  // A fast check first: most requests have no `Accept` header, or one with `*/*`.
  if (accept === undefined || !/kvorum/i.test(accept)) return false;
  return accept.split(",").some((range) => {
    const [type, ...parameters] = range.split(";").map((part) => part.trim().toLowerCase());
    return type === ENVELOPE_TYPE && !parameters.some((parameter) => /^q=0(\.0*)?$/.test(parameter));
  });
}

export function siblingDocument({
  value,
  contentType,
  dot,
  stamp,
  expiresAtMs,
  clock,
  origin,
}: Sibling): SiblingDocument {
  return {
    ...valueDocument(value),
    contentType,
    dot: formatDot(dot),
    timestamp: stampMs(stamp),
    ...(expiresAtMs !== undefined && { expires: expiresAtMs }),
    clock: clockJson(shownClock(clock, dot)),
    origin,
  };
}
