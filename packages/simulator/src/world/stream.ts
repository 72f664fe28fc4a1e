/** The stream of the consistent bucket, in worlds that have one. A record says which key has changed from what to what. */
import { namesOf, type Primitives, type RecorderOf } from "@kvorum/core";
import { REGISTERS } from "./world.js";

export const SHARDS = ["even", "odd"] as const;

export interface StreamedChange {
  readonly key: string;
  /** Null for no value. */
  readonly before: string | null;
  readonly after: string | null;
}

export function recorderOf(primitives: Primitives): RecorderOf {
  return (bucket, id) => {
    if (bucket !== REGISTERS) return undefined;
    const recordOf = (old: Uint8Array | undefined, now: Uint8Array | undefined): Uint8Array => {
      const [before = null, after = null] = [old, now].map((value) => value && String.fromCharCode(...value));
      const change: StreamedChange = { key: namesOf(primitives, id).key, before, after };
      return Uint8Array.from(JSON.stringify(change), (character) => character.charCodeAt(0));
    };
    return { shard: SHARDS[(id.at(-1) ?? 0) % 2] as string, recordOf };
  };
}

export function changeIn(record: Uint8Array): StreamedChange {
  return JSON.parse(String.fromCharCode(...record)) as StreamedChange;
}
