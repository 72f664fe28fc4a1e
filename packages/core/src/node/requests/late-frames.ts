/**
 * Finds the frames that may be older than they look (decision 89). A frame tells how long its sender waits, but not since when.
 * Where that matters, the node has the client send the request again: only a caller that still waits does so.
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

/** What a client has confirmed on one connection. */
interface Confirmed {
  deletionsHeard: number;
  /** Only for its next change of a bucket. */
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

/** A member that is told `overloaded` passes that on to its client. After this code it asks the next owner. */
const ASK_ANOTHER = fail("stopping", WAITED_THROUGH_PAUSE.failure.detail);

export class LateFrames {
  /** By connection. */
  readonly #confirmed = new WeakMap<Hangup, Confirmed>();

  constructor(private readonly options: LateFramesOptions) {}

  /** The answer to a frame that must not run now (I1141, I1142). It says nothing about any bucket, so it needs no rights. */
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
   * The answer to a write that its client may have sent before its bucket was deleted (I1144). A watch gets it too, so that an
   * editor's connection is confirmed before its last save, which the page could not send again (I1490).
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

  /** All further frames of the connection were sent after that moment. */
  confirm({ atMs, deletionsHeard }: Moment, { hangup }: Link): void {
    this.#confirmed.set(hangup, { atMs: atMs || undefined, deletionsHeard });
  }

  /** Who waits for a change of a bucket. Its time counts from the moment that it has confirmed, not from the frame's arrival. */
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

/** A client greets with its protocol. Those before release 0.5 would close the connection. */
function sendsAgain({ hello }: Link): boolean {
  return hello.role === "client" && hello.process >= 5;
}
