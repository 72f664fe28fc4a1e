/** All that the oracle knows about one document: what users were shown, and what they did. Times are those of the timeline. */
import type { Trace } from "./traces.js";

/** A write of unknown outcome may take effect this long after its call has failed. */
const LATE_MS = 10_000;

/** An answer that shows the document. */
export interface Sight {
  readonly user: string;
  readonly startMs: number;
  readonly endMs: number;
  /** As JSON; undefined if the key has no document. */
  readonly value: string | undefined;
  /** In their order in the value. */
  readonly shown: readonly Trace[];
  /** The elements of the value that are counted, because they look alike. */
  readonly alike: readonly string[];
  /** For each question, the traces of each candidate. No application sees these. */
  readonly questions: readonly (readonly (readonly Trace[])[])[];
  /** Infinity if it does not expire. */
  readonly expiresMs: number;
}

/** What a user meant to do once, however often it was sent. */
export interface Write {
  readonly user: string;
  /** Where it was sent: to a site, or to a side of every split of a single cluster. A save that was sent twice may have two. */
  readonly sides: readonly number[];
  /** `replace`: a put without a context. */
  readonly kind: "edit" | "replace" | "delete";
  readonly call: string;
  readonly startMs: number;
  readonly endMs: number;
  /** When the last repeat of an acknowledged save has ended. A member that lacks the first request carries it out again. */
  repeatedMs?: number;
  readonly outcome: "acknowledged" | "unknown" | "refused";
  /** The read at which its user has opened the document. An update has none. */
  readonly opened?: Sight | undefined;
  /** The traces of the value that its user has changed. */
  readonly saw: readonly Trace[];
  /** The traces of the value that its user has made of it, in their order. */
  readonly left: readonly Trace[];
  readonly adds: readonly Trace[];
  readonly addsAlike: readonly string[];
  /** Those of `saw` that its user has removed or overwritten. */
  readonly removes: readonly Trace[];
  /** The lifetime that it gives the document, or Infinity. Undefined: it keeps the expiry. */
  readonly ttlMs?: number | undefined;
}

/** A time in which nothing passes between one side and the others. */
export interface Cut {
  readonly side: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Evidence {
  /** `bucket/key` */
  readonly name: string;
  /** Infinity if the bucket has none. */
  readonly bucketTtlMs: number;
  /** Whether a trace must be in the value itself, unless it lies in an element that may be in conflict. So it is in lists. */
  readonly showsInsertions: boolean;
  /**
   * Whether users also save through shared servers. Neither such a process nor the node may know what the user has read.
   * The save can then conflict with any concurrent change.
   */
  readonly forgetsReads?: boolean;
  readonly cuts: readonly Cut[];
  /** In the order of their ends. */
  readonly writes: Write[];
  readonly sights: Sight[];
  /** The traces that the key's history has held at some time, and {@link DISCARDED} if it has held anything. */
  readonly history: Set<Trace>;
  /** For each site, the reads after the last write and the healing. */
  readonly ends: Sight[][];
}

/** In the value or in a candidate. */
export function heldIn({ shown, questions }: Sight): Trace[] {
  return [...new Set([...shown, ...questions.flat(2)])];
}

export function latestMs({ outcome, endMs, repeatedMs = endMs }: Write): number {
  return outcome === "unknown" ? endMs + LATE_MS : repeatedMs;
}

export function without(traces: readonly Trace[], others: readonly Trace[]): Trace[] {
  return traces.filter((trace) => !others.includes(trace));
}

/** Like `without`, for entries that repeat: each of `others` takes away only one. */
export function beyond(entries: readonly string[], others: readonly string[]): string[] {
  const rest = [...entries];
  for (const other of others) if (rest.includes(other)) rest.splice(rest.indexOf(other), 1);
  return rest;
}

export function seconds(ms: number): string {
  return ms === Infinity ? "never" : `${(ms / 1_000).toFixed(3)} s`;
}

export function writeText({ user, call, adds, addsAlike, removes, outcome, endMs }: Write): string {
  const added = [...adds, ...addsAlike];
  const changes = [
    added.length > 0 && `adds ${added.join(", ")}`,
    removes.length > 0 && `removes ${removes.join(", ")}`,
  ];
  return `${user}'s ${call} (${[...changes.filter(Boolean), `${outcome} at ${seconds(endMs)}`].join("; ")})`;
}

export function sightText({ user, endMs, value, shown, questions, expiresMs }: Sight): string {
  const asked = questions.map((candidates) => {
    const differing = candidates.map((own) => own.filter((trace) => candidates.some((each) => !each.includes(trace))));
    return `, with a question between ${differing.map((traces) => `[${traces.join(", ")}]`).join(" and ")}`;
  });
  const expiry = expiresMs === Infinity ? "" : `, which expires at ${seconds(expiresMs)}`;
  const meaning = shown.every((trace) => value?.includes(trace)) ? "" : ` (${shown.join(", ")})`;
  return `${user} is shown ${value ?? "no document"}${meaning} at ${seconds(endMs)}${expiry}${asked.join("")}`;
}

export const DISCARDED = "a discarded value";
