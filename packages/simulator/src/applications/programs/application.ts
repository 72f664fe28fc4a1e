/** What an application is to a run. It uses documents through {@link User}, which shows it no question. */
import type { BucketChange, Rng } from "@kvorum/core";
import type { Evidence } from "../oracle/evidence.js";
import { elementOf, traceIn, type Trace } from "../oracle/traces.js";
import type { User } from "../user.js";

export interface Application<T> {
  readonly bucket: string;
  readonly settings: BucketChange;
  /** The option of `kv.documents`. */
  readonly initial?: T;
  readonly keys: readonly string[];
  readonly showsInsertions: Evidence["showsInsertions"];
  /** The mean pause of a user between two visits. */
  readonly pauseMs: number;
  /** The traces in a document, or in a part of one. */
  readonly tracesIn: (value: unknown) => Trace[];
  /** One entry for each change in a document that looks like others, and so has no trace. */
  readonly alikeIn?: (value: T) => string[];
  /** Before any fault. */
  create(user: User<T>, key: string): Promise<unknown>;
  /** One piece of a user's work. */
  visit(user: User<T>, key: string, rng: Rng): Promise<unknown>;
}

/** Returns a function that makes a new trace each time. */
export function numbering(): (place?: string) => Trace {
  let count = 0;
  return (place = "") => `${place}#${++count}`;
}

/** Returns a function that makes a new trace each time: in the element that has the trace `beside`, or else in a new element. */
export function elementNumbering(): (beside?: Trace) => Trace {
  const next = numbering();
  let elements = 0;
  return (beside = "") => traceIn(elementOf(beside) ?? `e${++elements}`, next());
}

/** Finds the traces of both numberings in all strings of a value. */
export function numberedIn(value: unknown): Trace[] {
  if (typeof value === "string") return value.match(/[^\s#]*#\d+/g) ?? [];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(numberedIn) : [];
}
