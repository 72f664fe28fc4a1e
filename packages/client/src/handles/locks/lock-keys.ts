/**
 * Declares `LockKeys`, the reads and conditional writes of keys from which locks are built, and implements it on a
 * strongly consistent bucket. The command line has a second implementation, which sends these requests over HTTP.
 */
import { MERGE_PATCH_TYPE } from "@kvorum/core/client";
import { utf8 } from "#platform";
import type { ConsistentBucket } from "../consistent-bucket.js";
import { ConditionFailedError, KvorumError, type KvorumErrorCode } from "../../base/errors.js";
import { isPassing, NodeEndedError } from "../../base/retryable.js";
import { textOf } from "../../base/primitives.js";

/** The strongly consistent bucket that holds locks by default. */
export const LOCKS_BUCKET = "_locks";

const FINAL: readonly KvorumErrorCode[] = ["unauthorized", "forbidden", "cluster-changed"];

/**
 * Reads and writes the keys that represent locks. The value of such a key is its `holder`: a random ID that is new each
 * time the lock is acquired. The same methods access the key that stores a lock's queue of waiters, whose `holder` is a
 * JSON text.
 */
export interface LockKeys {
  /** Aborted when no more requests can be sent, as after the client was closed. */
  readonly closed: AbortSignal;
  get(name: string, signal?: AbortSignal): Promise<Found | undefined>;
  /**
   * Writes `holder` if the key has the version `write.ifVersion`. If that is undefined, it writes only if the key has
   * no value. Resolves with the new version, or with undefined if the condition has failed.
   */
  put(name: string, holder: string, write: LockWrite): Promise<string | undefined>;
  /**
   * Applies a JSON merge patch to the key `name`, and resolves with the new value. Waiters use this to join and leave a
   * lock's queue, which is stored under a key of its own. `ttl` is the key's new time to live, in seconds.
   */
  patch(name: string, json: string, ttl: number): Promise<Found>;
  /** Deletes the key if it has the version `ifVersion`, and resolves with whether it did. */
  delete(name: string, ifVersion: string): Promise<boolean>;
  /** Whether this error is temporary, as in an outage, so that the failed request is worth repeating. */
  isPassing(error: unknown): boolean;
  /**
   * Whether this error, from a renewal of a lock, means that no later renewal can succeed, as with a revoked token. The
   * holder then gives up the lock at once. After all other errors, even those that `isPassing` does not count as
   * temporary, it keeps trying: a full disk, for example, may be freed before the lock expires.
   */
  isFinal(error: unknown): boolean;
}

export interface Found {
  readonly holder: string;
  readonly version: string;
}

export interface LockWrite {
  readonly ifVersion: string | undefined;
  /** The time to live of the lock's key, in seconds. */
  readonly ttl: number;
  /** The timeout of the request, in milliseconds. */
  readonly timeout?: number;
}

/**
 * Implements `LockKeys` on a strongly consistent bucket. The bucket's values are raw bytes, because a program that
 * takes the same locks over HTTP may store anything in them.
 */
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
