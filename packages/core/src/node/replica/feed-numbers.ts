/**
 * Gives each new state of a linked bucket its sequence number in this node's change feed, even if the state came from a
 * repair or from another site (I645).
 */
import { BucketNames } from "../../base/key-id.js";
import { firstNumberOf, type FeedEntry, type FeedNumber } from "../../links/feed.js";
import type { Environment } from "../environment.js";
import type { LinkFacts } from "../membership/link-facts.js";

export class FeedNumbers {
  readonly #names: BucketNames;
  /**
   * The last sequence number that was assigned in this node's change feed, from which linked sites learn of its writes.
   */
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
    readonly links: Pick<LinkFacts, "isEmpty" | "of">,
    boot: number,
  ) {
    this.#names = new BucketNames(environment.primitives);
    this.end = firstNumberOf(boot);
    this.gaveUpAtMs = environment.clock.monotonicMs();
  }

  /**
   * Assigns the next sequence number to a new state of the key `id`. Returns undefined if the key's bucket is not
   * linked to another site.
   */
  next(id: Uint8Array, digest: bigint, bytes: number): FeedNumber | undefined {
    if (this.links.isEmpty) return undefined;
    const bucket = this.#names.of(id);
    if (this.links.of(bucket).length === 0) return undefined;
    const number = ++this.end;
    for (const hear of this.listeners) hear(bucket, { number, id, digest, bytes });
    return number;
  }

  gaveUp(): void {
    this.gaveUpAtMs = this.environment.clock.monotonicMs();
  }
}
