/** Every change of a key that a person makes is a decision: the node stores what it replaces, and can undo it. */
import type { WriteBack } from "@kvorum/core/checks";
import { ask, path } from "./api.js";

export interface KeyName {
  readonly bucket: string;
  readonly key: string;
}

export interface Shown extends KeyName {
  /** Null for a key that was never written. */
  readonly context: string | null;
}

export interface Resolution {
  readonly id: string;
  readonly at: number;
  readonly by: string | null;
  readonly how: string;
  readonly rule: string | null;
  readonly versions: number;
  readonly undone: { readonly at: number; readonly by: string | null } | null;
}

export interface Resolved {
  readonly resolution: Resolution;
  readonly context: string;
  /** Versions that were not shown, and remain. */
  readonly newer: number;
  /** Versions that were not shown, and were replaced because the bucket keeps only the last write. */
  readonly overwritten: number;
}

/** A large conflict takes many writes, and the node limits the time of each. */
const PATIENCE_MS = 300_000;

export function post<T>(to: string, body: object, method = "POST"): Promise<T> {
  const headers = { "Content-Type": "application/json" };
  return ask<T>(method, to, { headers, body: JSON.stringify(body), timeoutMs: PATIENCE_MS });
}

export function conflictPath({ bucket, key }: KeyName, ...more: readonly string[]): string {
  return path("v1", "conflicts", bucket, key, ...more);
}

/** Writes `result` in the place of what was shown. `how`: for the history. */
export function decide(shown: Shown, result: WriteBack, how: string): Promise<Resolved> {
  return post(conflictPath(shown, "resolve"), { context: shown.context, ...result, how });
}

export async function undoDecision(name: KeyName, { resolution }: Resolved): Promise<void> {
  await post(conflictPath(name, "undo"), { resolution: resolution.id });
}
