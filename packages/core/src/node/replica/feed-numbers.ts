/** Gives each new state of a linked bucket its number in this member's feed, also if a repair or a link has brought it (I645). */
import { BucketNames } from "../../base/key-id.js";
import { firstNumberOf, type FeedEntry, type FeedNumber } from "../../links/feed.js";
import type { Environment } from "../environment.js";
import type { LinkFacts } from "../membership/link-facts.js";

export class FeedNumbers {
  readonly #names: BucketNames;
  /** The last number that was given. */
  end: FeedNumber;
  /** When this member last gave up a copy, on the monotonic clock. It may have just before its start. */
  gaveUpAtMs: number;
  /** They hear of each entry just before it is applied. Its id is valid only during the call. */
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

  /** Undefined if the key's bucket is not linked. */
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
