/** The requests of which locks consist. The client sends them to a consistent bucket, the command line over HTTP. */
import { MERGE_PATCH_TYPE } from "@kvorum/core/client";
import { utf8 } from "#platform";
import type { ConsistentBucket } from "../consistent/consistent-bucket.js";
import { ConditionFailedError, KvorumError, type KvorumErrorCode } from "../errors.js";
import { isPassing, NodeEndedError } from "../base/retryable.js";
import { textOf } from "../base/primitives.js";

/** The consistent bucket of locks that name none. */
export const LOCKS_BUCKET = "_locks";

const FINAL: readonly KvorumErrorCode[] = ["unauthorized", "forbidden", "cluster-changed"];

/** `holder` is a lock's value: random, and different each time the lock is taken. */
export interface LockKeys {
  /** Aborted when no more requests can be sent. */
  readonly closed: AbortSignal;
  get(name: string, signal?: AbortSignal): Promise<Found | undefined>;
  /** Writes if the key has this version, or without one if it is absent. Resolves with the new version, or undefined if the condition has failed. */
  put(name: string, holder: string, write: LockWrite): Promise<string | undefined>;
  /** Applies a JSON merge patch, and resolves with the new value. `ttl` is in seconds. */
  patch(name: string, json: string, ttl: number): Promise<Found>;
  /** False if the key has another version. */
  delete(name: string, ifVersion: string): Promise<boolean>;
  /** Whether a request that has failed with this error may succeed later. */
  isPassing(error: unknown): boolean;
  /** Whether no later renewal can succeed either. That is true of few errors that do not pass: a full disk, for one, may be freed in time. */
  isFinal(error: unknown): boolean;
}

export interface Found {
  readonly holder: string;
  readonly version: string;
}

export interface LockWrite {
  readonly ifVersion: string | undefined;
  /** Seconds. */
  readonly ttl: number;
  /** Milliseconds. */
  readonly timeout?: number;
}

/** The values are bytes, because a program that locks over HTTP may store anything. */
export function lockKeysIn(bucket: ConsistentBucket<Uint8Array>): LockKeys {
  const { registers } = bucket;
  return {
    closed: registers.transport.closed,
    async get(name, signal) {
      const found = await bucket.get(name, { signal });
      return found && { holder: textOf(found.value), version: found.version };
    },
    async put(name, holder, write) {
      const options = { ...write, ifAbsent: write.ifVersion === undefined };
      return bucket.put(name, utf8(holder), options).then(({ version }) => version, unlessFailed);
    },
    async patch(name, json, ttl) {
      const options = { ttl, patch: { r: undefined } };
      const written = await registers.write(name, utf8(json), MERGE_PATCH_TYPE, options, registers.deadline({}));
      return { holder: textOf(written.value as Uint8Array), version: written.version as string };
    },
    delete: async (name, ifVersion) =>
      (await bucket.delete(name, { ifVersion }).then(() => true, unlessFailed)) ?? false,
    isPassing: (error) => error instanceof KvorumError && isPassing(error),
    isFinal: (error) => error instanceof NodeEndedError || (error instanceof KvorumError && FINAL.includes(error.code)),
  };
}

function unlessFailed(error: unknown): undefined {
  if (!(error instanceof ConditionFailedError)) throw error;
}
