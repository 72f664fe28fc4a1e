/**
 * Refuses requests in frames that may have been delayed so long that their caller has given up (decision 89). A frame
 * says how long its sender waits, but not since when. Where a late request would do harm, the node responds
 * `send-again`: only a client that still waits repeats the request, and so proves that it is current. A client
 * in the node's own process sends no frames, so its requests are never late.
 */
import { fail } from "../../base/failure.js";
import { isBulk } from "../../base/query-action.js";
import type { Requester } from "../../base/requester.js";
import type { Clock } from "../../ports/clock.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Link } from "../../ports/network.js";
import type { ClientQuery, Message } from "../../wire/messages.js";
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
 * A node responds `send-again` to a request that may have been delayed for too long. A client that is still waiting
 * echoes the fields of that response, and repeats its request. This is the last such echo on a connection. It proves
 * that the client's later frames were sent after that response.
 */
interface Confirmed {
  deletionsHeard: number;
  /**
   * A request to change or delete a bucket may have been delayed in the network until its client has given up. So the
   * node first responds `send-again`, and runs the request only if the client repeats it. This is the time of that
   * response, on the node's monotonic clock.
   *
   * The repeated request cannot have been sent earlier, so its timeout is counted from this time. The field is cleared
   * when that request is served, so that the next one needs a `send-again` of its own.
   */
  atMs: number | undefined;
}

/**
 * The kinds of request that can create a new version or fact. Just after this process was paused, it refuses them,
 * because they may have waited until their senders gave up. That harms no sender that is still waiting, because all
 * senders of these requests repeat them after a refusal.
 */
const CHANGING: ReadonlySet<Message["kind"]> = new Set([
  "put",
  "client-puts",
  "transact",
  "run-function",
  "propose",
  "client-set-bucket",
  "client-delete-bucket",
  "join",
] as const);

/**
 * Just after this process was paused, it refuses writes, because they may have waited until their callers gave up. This
 * is that refusal for a write that another member has forwarded. It has the code `stopping`, which makes that member
 * ask the next owner. The code `overloaded` would be passed on to the client.
 */
const ASK_ANOTHER = fail("stopping", WAITED_THROUGH_PAUSE.failure.detail);

function isBulkChange(message: Message): message is ClientQuery {
  return message.kind === "client-query" && isBulk(message.action);
}

export class LateFrames {
  /**
   * The node responds `send-again` to a request that may be too old to run. A client that is still waiting sends the
   * fields of that response back, and repeats its request. All its later requests are then known to be newer than the
   * response, and so newer than any deletion of a bucket that the node knew of by then.
   *
   * This map has the fields that were last sent back on each connection. A connection's `Hangup` object serves as its
   * identity.
   */
  readonly #confirmed = new WeakMap<Hangup, Confirmed>();

  constructor(private readonly options: LateFramesOptions) {}

  /**
   * Returns the response to a request that may be too old to run, or undefined if it may run (I1141, I1142). Just after
   * this process was paused, every request that changes something is refused, because its sender may have given up on
   * it long ago. A request to change or delete a bucket first gets `send-again`, and runs only if its client repeats
   * it. Neither response reveals anything about a bucket, so they are given before permissions are checked.
   */
  answerAtArrival(message: Message, link: Link): Message | undefined {
    const { kind } = message;
    if (link.inProcess !== undefined || !(CHANGING.has(kind) || isBulkChange(message))) return undefined;
    if (this.options.pauses.mayHaveDelayed()) {
      const { failure } = link.hello.role === "member" ? ASK_ANOTHER : WAITED_THROUGH_PAUSE;
      return { kind: "failed", failure };
    }
    if (kind !== "client-set-bucket" && kind !== "client-delete-bucket") return undefined;
    return link.hello.role === "client" && this.#confirmed.get(link.hangup)?.atMs === undefined
      ? this.#sendAgain(Math.ceil(this.options.clock.monotonicMs()))
      : undefined;
  }

  /**
   * Responds `send-again` to a write that its client may have sent before its bucket was deleted, so that it runs only
   * if the client is still waiting and repeats it (I1144). Once a client has done that, the later requests on its
   * connection are known to be newer than the deletion, and run at once.
   *
   * A browser page sends its last save of a document as it closes, and could not repeat it (I1490). Such a page also
   * watches the document. So a watch gets `send-again` too, which clears the connection long before that last save.
   */
  answerAfterDeletion(message: Message, link: Link): Message | undefined {
    const { buckets } = this.options;
    if (buckets.deletionsHeard === 0 || link.hello.role !== "client" || link.inProcess !== undefined) return undefined;
    const heard = this.#confirmed.get(link.hangup)?.deletionsHeard ?? 0;
    const isStale =
      message.kind === "put"
        ? buckets.isDeletedSince(message.id, heard)
        : message.kind === "transact"
          ? message.operations.some(({ bucket }) => buckets.isBucketDeletedSince(bucket, heard))
          : (message.kind === "client-puts" || message.kind === "client-watch" || isBulkChange(message)) &&
            buckets.isBucketDeletedSince(message.bucket, heard);
    return isStale ? this.#sendAgain(0) : undefined;
  }

  /**
   * Called when a client echoes the fields of a `send-again` response, by which this node has asked it to repeat a
   * request. This method records them for the connection.
   *
   * A write that was delayed from before its bucket's deletion must not run, or it would put old data into the emptied
   * bucket. The echo proves that the connection's further requests were sent after that response, and so after the
   * deletions that this node had heard of by then. They need no `send-again` for those deletions.
   */
  confirm({ atMs, deletionsHeard }: Moment, { hangup }: Link): void {
    this.#confirmed.set(hangup, { atMs: atMs || undefined, deletionsHeard });
  }

  /**
   * Describes the client that waits for its change of a bucket's settings, with the deadline after which the change
   * must not be made.
   *
   * The request may have been delayed in the network, so a timeout that counts from its arrival could end after the
   * client has given up. Therefore this node has first responded `send-again`, and the client has repeated the request.
   * The repetition cannot have been sent before that response, so a timeout that counts from the response ends no later
   * than the client's.
   */
  requesterOf({ hangup, inProcess }: Link, timeoutMs: number): Requester {
    if (inProcess !== undefined) return { hangup };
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
