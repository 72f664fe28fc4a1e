/** What an application is to a run. It uses documents through {@link User}, which shows it no question. */
import type { BucketChange, Rng } from "@kvorum/core";
import type { Evidence, Trace } from "../oracle/evidence.js";
import type { User } from "../user.js";

export interface Application<T> {
  readonly bucket: string;
  readonly settings: BucketChange;
  readonly keys: readonly string[];
  readonly assigns: Evidence["assigns"];
  /** The mean pause of a user between two visits. */
  readonly pauseMs: number;
  /** The traces in a document, or in a part of one. */
  readonly tracesIn: (value: unknown) => Trace[];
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

/** Finds the traces of {@link numbering} in all strings of a value. */
export function numberedIn(value: unknown): Trace[] {
  if (typeof value === "string") return value.match(/[a-z]*#\d+/g) ?? [];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(numberedIn) : [];
}
