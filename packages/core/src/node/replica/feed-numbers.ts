/**
 * Gives each new state of a followed bucket its sequence number in this node's change feed, even if the state came from
 * a repair or from another site (I645).
 */
import { Writer } from "../../base/bytes.js";
import { BucketNames, type KeyId } from "../../base/key-id.js";
import type { Primitives } from "../../base/primitives.js";
import { compareBallots, NO_BALLOT, writeBallot, type Ballot } from "../../consensus/ballot.js";
import { isRegisterBody, valueIn, versionIn } from "../../consensus/register.js";
import { firstNumberOf, numberAfter, type FeedCause, type FeedEntry, type FeedNumber } from "../../feeds/feed.js";
import { digestOf } from "../../replication/record.js";
import type { Environment } from "../environment.js";
import type { Followers } from "../membership/followers.js";
import type { EnteredRecord } from "./entries-to-keep.js";
import type { States } from "./states.js";

export class FeedNumbers {
  readonly #names: BucketNames;
  /** The last sequence number that was assigned in this node's change feed. */
  end: FeedNumber;
  /**
   * When this node last removed a record from its change feed other than by reaping, for example after the partition
   * had moved away. The time is on the monotonic clock. It begins as the time of the node's start, because a removal
   * may have happened just before.
   */
  gaveUpAtMs: number;
  /**
   * Callbacks that get each new entry of the change feed just before it is written. The entry's `id` is valid only
   * during the call.
   */
  readonly listeners = new Set<(bucket: string, entry: FeedEntry) => void>();

  constructor(
    readonly environment: Pick<Environment, "primitives" | "clock">,
    readonly followers: Pick<Followers, "isEmpty" | "isFollowed">,
    readonly states: Pick<States, "outline">,
    boot: number,
  ) {
    this.#names = new BucketNames(environment.primitives);
    this.end = firstNumberOf(boot);
    this.gaveUpAtMs = environment.clock.monotonicMs();
  }

  /**
   * Returns the sequence number of the record that is about to replace `before`, or undefined if its bucket has no link
   * and no subscription.
   *
   * An unchanged state keeps its number, unless the caller names a `cause` for a new one. Otherwise it would be
   * offered to linked sites again, and two sites would send it back and forth forever.
   */
  of(
    key: KeyId,
    before: EnteredRecord | undefined,
    body: Uint8Array,
    digest: bigint,
    cause?: FeedCause,
  ): FeedNumber | undefined {
    const isFollowed = !this.followers.isEmpty && this.followers.isFollowed(this.#names.of(key.id));
    if (!isFollowed && before?.number === undefined) return undefined;
    const isSame = cause === undefined && isSameState(before, body, digest);
    if (isSame && before?.number !== undefined) return before.number;
    if (!isFollowed) return undefined;
    const number = numberAfter(
      this.end,
      cause ?? (isSame ? "backfill" : this.expiredAtMs(body) > 0 ? "expiry" : "change"),
    );
    const entry = { number, id: key.id, ...listedAs(this.environment.primitives, key, body, digest) };
    this.end = number;
    for (const hear of this.listeners) hear(this.#names.of(key.id), entry);
    return number;
  }

  /** The last time at which a value of this state has expired, or 0. A register's value is deleted by a write instead. */
  expiredAtMs(body: Uint8Array): number {
    const expiries = isRegisterBody(body) ? [] : this.states.outline(body).expiries;
    return expiries.findLast((atMs) => atMs <= this.environment.clock.wallMs()) ?? 0;
  }

  gaveUp(): void {
    this.gaveUpAtMs = this.environment.clock.monotonicMs();
  }
}

/**
 * The digest and size under which the change feed lists a state. For a register they describe only its version and
 * value, because consensus and transactions rewrite the rest without any change that a reader could see.
 */
export function listedAs(
  primitives: Primitives,
  key: KeyId,
  body: Uint8Array,
  digest: bigint,
): Pick<FeedEntry, "digest" | "bytes"> {
  if (!isRegisterBody(body)) return { digest, bytes: body.length };
  return { digest: versionDigest(primitives, key, versionIn(body)), bytes: valueIn(body)?.length ?? 0 };
}

export function versionDigest(primitives: Primitives, key: KeyId, version: Ballot): bigint {
  const writer = new Writer(primitives.text, 32);
  writeBallot(writer, version);
  return digestOf(primitives, key.hash, writer.view());
}

function isSameState(before: EnteredRecord | undefined, body: Uint8Array, digest: bigint): boolean {
  if (!isRegisterBody(body)) return before?.digest === digest;
  return compareBallots(before === undefined ? NO_BALLOT : versionIn(before.body), versionIn(body)) === 0;
}
