/** What a case of `npm run bench -- requests` is: one request whose size can be chosen. */
import type { Kvorum } from "@kvorum/client";

/** The node, and names that no other run of a case uses. */
export interface Target {
  readonly url: string;
  readonly dynamodbUrl: string;
  readonly kv: Kvorum;
  /** Fit for a bucket or a table. */
  readonly name: string;
}

export interface Answer {
  readonly status: number;
  readonly bytes: number;
}

export interface RequestCase {
  readonly title: string;
  /** Of the answer at the limit. */
  readonly status: number;
  /** Stores what the request needs, and returns the step that is measured. `share`: of the limit, 0.1 or 1. */
  prepare(target: Target, share: number): Promise<() => Promise<Answer>>;
}

/** Counts the answer's bytes without keeping them, so that this process is free to time its health checks. */
export async function send(url: string, init?: RequestInit): Promise<Answer> {
  const { status, body } = await fetch(url, init);
  let bytes = 0;
  for await (const chunk of body ?? []) bytes += (chunk as Uint8Array).length;
  return { status, bytes };
}
