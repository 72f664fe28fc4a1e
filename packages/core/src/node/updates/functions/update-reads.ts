/**
 * Remembers the reads with which clients begin their updates of documents, so that an update's write need not read from a
 * quorum again (decision 84, I1110).
 *
 * A write of a document normally reads first, to find versions that this node lacks. But while this node holds all
 * permits of the partition, no other member that can reach it writes a document there. So if it has held them since the
 * update's own read began, that read is enough.
 */
import { equalBytes, low32 } from "../../../base/bytes.js";
import type { KeyId } from "../../../base/key-id.js";
import type { Clock } from "../../../ports/clock.js";
import type { Got } from "../../../wire/messages.js";
import type { Reply } from "../../api/api.js";
import type { Call } from "./call.js";
import type { Permits } from "./permits.js";

/**
 * What this node remembers of the read with which a client began an update of a document, so that the update's write
 * need not read again. It is kept only if owners alone, and no fallback, made up the read's quorum.
 */
interface Read {
  readonly context: Uint8Array;
  readonly tenure: number;
  readonly begunAtMs: number;
}

/**
 * The write of a document's update need not read from a quorum again if the update's own read began at most this long
 * ago, and this node has held the partition's permits since. Other members write without this node's permit only after
 * this node has been silent for longer than this (base/promptness.ts), so none can have done that since the read.
 */
const READ_VALID_MS = 500;
/**
 * This node remembers the latest read of an update for each key, so that the update's write can skip its own quorum
 * read. This is the size of that hash table. If another key has overwritten a key's entry, its update just reads again.
 */
const SLOTS = 4_096;

export class UpdateReads {
  readonly #reads = new Array<Read | undefined>(SLOTS).fill(undefined);

  constructor(
    readonly clock: Pick<Clock, "monotonicMs">,
    readonly permits: Pick<Permits, "tenureOf">,
  ) {}

  /**
   * Wraps `reply` for the read with which a client begins an update of a document. The read is then remembered, so that
   * the update's write can skip a second quorum read. Call this when the read begins.
   */
  noting({ hash, partition }: KeyId, reply: Reply<Got>): Reply<Got> {
    const tenure = this.permits.tenureOf(partition);
    if (tenure === undefined) return reply;
    const begunAtMs = this.clock.monotonicMs();
    return (outcome) => {
      if (outcome.ok && outcome.value.fallbacks === 0)
        this.#reads[low32(hash) % SLOTS] = { context: outcome.value.context, tenure, begunAtMs };
      reply(outcome);
    };
  }

  /**
   * Whether this write of a document can skip its quorum read, because this node remembers the read with which the
   * client began the update. That read must be recent, and this node must have held all of the partition's permits
   * since. Keys can collide in the table of reads, but another key's read never matches: the contexts are compared, and
   * each is signed for its key.
   */
  isEnoughFor({ request, immediateRead }: Call): boolean {
    if (immediateRead === undefined) return false;
    const { hash, partition } = request.key;
    const read = this.#reads[low32(hash) % SLOTS];
    return (
      read !== undefined &&
      read.tenure === this.permits.tenureOf(partition) &&
      this.clock.monotonicMs() - read.begunAtMs <= READ_VALID_MS &&
      equalBytes(read.context, immediateRead)
    );
  }
}
