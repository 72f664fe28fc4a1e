/**
 * The envelope: a JSON document with all siblings of a key, each with its value, dot, clock and origin, and with the
 * context that covers them.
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
  /** The version vector of this version. It includes the version's own dot and everything that the writer had seen. */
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
   * The causal context for the next write. Null in a strongly consistent bucket, and if a local read finds no trace of
   * the key.
   */
  readonly context: string | null;
  /** In a strongly consistent bucket, the value's version: the ETag without its quotes. */
  readonly version?: string | undefined;
  readonly siblings: readonly SiblingDocument[];
  readonly quorum: { readonly needed: number; readonly received: number; readonly fallbacks: number };
  /** The request's trace through the cluster, if the client sent `explain=true`. */
  readonly trace?: Trace | undefined;
}

/**
 * The siblings that have a value, the oldest first, as in the console: so their numbers are the same on every node and
 * in every response, and a new one gets the last number. The coordinator has already removed expired ones.
 */
export function siblingsOf(primitives: Primitives, { body, merging }: Got): readonly Sibling[] {
  const siblings = body.length === 0 ? [] : valued(decodeState(new Reader(primitives.text, body)));
  return siblings.length < 2 ? siblings : withWriters(siblings, merging).toSorted(compareAge);
}

/** The deletes in a read's state that are concurrent with its values. */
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

/** The context as text for headers and envelopes; undefined if it is empty. */
export function contextText(context: Uint8Array): string | undefined {
  return context.length === 0 ? undefined : textOf(context);
}

/** Whether an `Accept` header contains the envelope's type. */
export function wantsEnvelope(accept: string | undefined): boolean {
  // A fast check first: most requests have no such header, or `*/*`.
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
