/**
 * Refuses requests in frames that may have been delayed so long that their caller has given up (decision 89). A frame
 * says how long its sender waits, but not since when. Where a late request would do harm, the node responds
 * `send-again`: only a client that still waits repeats the request, and so proves that it is current.
 */
import { fail } from "../../base/failure.js";
import type { Requester } from "../../base/requester.js";
import type { Clock } from "../../ports/clock.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Link } from "../../ports/network.js";
import type { Message } from "../../wire/messages.js";
import type { Moment } from "../../wire/routing-messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Pauses } from "../membership/clock/pauses.js";
import { WAITED_THROUGH_PAUSE } from "../writes/late-attempts.js";

export interface LateFramesOptions {
  readonly clock: Clock;
  readonly pauses: Pauses;
  readonly buckets: Pick<Buckets, "deletionsHeard" | "isDeletedSince" | "isBucketDeletedSince">;
}

/**
 * What a client has echoed from the last `send-again` on its connection. Its later frames were sent after that
 * response.
 */
interface Confirmed {
  deletionsHeard: number;
  /** This node's monotonic time at the `send-again`. It serves for one change of a bucket, and is cleared then. */
  atMs: number | undefined;
}

/** The requests that can make a new version or fact. All their senders repeat them after a refusal. */
const CHANGING: ReadonlySet<Message["kind"]> = new Set([
  "put",
  "aliased-put",
  "limited-put",
  "client-puts",
  "transact",
  "run-function",
  "propose",
  "client-set-bucket",
  "client-delete-bucket",
  "join",
] as const);

/**
 * The refusal for a request that another member has forwarded. With the code `stopping`, that member asks the next
 * owner. It would pass `overloaded` on to its client.
 */
const ASK_ANOTHER = fail("stopping", WAITED_THROUGH_PAUSE.failure.detail);

export class LateFrames {
  /** What each connection's client has confirmed. A connection's `Hangup` object serves as its identity. */
  readonly #confirmed = new WeakMap<Hangup, Confirmed>();

  constructor(private readonly options: LateFramesOptions) {}

  /**
   * Returns the response to a frame that must not run now, or undefined (I1141, I1142). Any change is refused just
   * after a pause of this process, and a change of a bucket must first be confirmed by its client. The response reveals
   * nothing about a bucket, so it is given before permissions are checked.
   */
  answerAtArrival({ kind }: Message, link: Link): Message | undefined {
    if (!CHANGING.has(kind)) return undefined;
    if (this.options.pauses.mayHaveDelayed()) {
      const { failure } = link.hello.role === "member" ? ASK_ANOTHER : WAITED_THROUGH_PAUSE;
      return { kind: "failed", failure };
    }
    if (kind !== "client-set-bucket" && kind !== "client-delete-bucket") return undefined;
    return sendsAgain(link) && this.#confirmed.get(link.hangup)?.atMs === undefined
      ? this.#sendAgain(Math.ceil(this.options.clock.monotonicMs()))
      : undefined;
  }

  /**
   * Responds `send-again` to a write that its client may have sent before its bucket was deleted (I1144). A watch gets
   * that response too, so that an editor's connection is already confirmed when its page closes: the page could not
   * repeat its last save (I1490).
   */
  answerAfterDeletion(message: Message, link: Link): Message | undefined {
    const { buckets } = this.options;
    if (buckets.deletionsHeard === 0 || !sendsAgain(link)) return undefined;
    const heard = this.#confirmed.get(link.hangup)?.deletionsHeard ?? 0;
    const isStale =
      message.kind === "put"
        ? buckets.isDeletedSince(message.id, heard)
        : message.kind === "transact"
          ? message.operations.some(({ bucket }) => buckets.isBucketDeletedSince(bucket, heard))
          : (message.kind === "client-puts" || message.kind === "client-watch") &&
            buckets.isBucketDeletedSince(message.bucket, heard);
    return isStale ? this.#sendAgain(0) : undefined;
  }

  /**
   * Notes that a client has echoed a `send-again`. All further frames of its connection were sent after that response.
   */
  confirm({ atMs, deletionsHeard }: Moment, { hangup }: Link): void {
    this.#confirmed.set(hangup, { atMs: atMs || undefined, deletionsHeard });
  }

  /**
   * Describes the caller that waits for a change of a bucket. Its timeout counts from the `send-again` that it has
   * echoed, not from the frame's arrival, because the frame may have been delayed.
   */
  requesterOf({ hangup }: Link, timeoutMs: number): Requester {
    const arrivedAtMs = this.options.clock.monotonicMs();
    const confirmed = this.#confirmed.get(hangup);
    const sentAtMs = Math.min(arrivedAtMs, confirmed?.atMs ?? Infinity);
    if (confirmed !== undefined) confirmed.atMs = undefined;
    return { arrivedAtMs, deadlineAtMs: sentAtMs + timeoutMs, hangup };
  }

  #sendAgain(atMs: number): Message {
    return { kind: "send-again", atMs, deletionsHeard: this.options.buckets.deletionsHeard };
  }
}

/**
 * Whether the connection is from a client that understands `send-again`. In a client's greeting, the field `process`
 * has its protocol version. Clients before release 0.5 would close the connection.
 */
function sendsAgain({ hello }: Link): boolean {
  return hello.role === "client" && hello.process >= 5;
}
