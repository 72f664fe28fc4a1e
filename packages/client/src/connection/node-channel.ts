/**
 * The channel to a node in the same process, an embedded node or a fake. It hands each message, unencoded, to the code
 * that receives the frames of remote clients, so the node checks, limits and counts both alike (I2600).
 */
import {
  Hangup,
  PROTOCOL_VERSION,
  sharedLimits,
  type Envelope,
  type Failure,
  type Hello,
  type Link,
  type Message,
  type Primitives,
} from "@kvorum/core/client";
import { ClosedError, errorOf, KvorumError } from "../base/errors.js";
import { NodeEndedError } from "../base/retryable.js";
import { onAbort } from "../base/waits/aborts.js";
import { Deadline } from "../base/waits/deadline.js";
import { KeepAlive, keptAlive } from "../base/waits/keep-alive.js";
import type { CallOptions } from "../port/request-options.js";
import type { CallRequest } from "./call-request.js";
import type { Channel } from "./channel.js";
import { checkTimeout } from "./client-session.js";
import { changesBucket, mayWrite } from "./may-write.js";
import { RawClient } from "./raw-client.js";

/** Takes a client's request, and responds through `link`. */
export type Receive = (envelope: Envelope, link: Link) => void;

export interface NodeChannelOptions {
  readonly receive: Receive;
  readonly cluster: string;
  readonly primitives: Primitives;
  /** Limits the program to the permissions of this token. Without it, the program may do everything. */
  readonly token?: string | undefined;
  /** The timeout for calls that do not set their own. */
  readonly timeoutMs?: number | undefined;
  /** The node's limit for the size of a value, if it differs from the default. */
  readonly valueBytesMax?: number;
  /** Resolves, with the reason, if the node leaves its cluster or fails. */
  readonly ended?: Promise<string>;
  /** Stops the node. */
  readonly close: () => Promise<void>;
}

interface Pending {
  readonly question: CallRequest<unknown>;
  readonly hangup: Hangup;
  readonly resolve: (value: unknown) => void;
  readonly reject: (reason: unknown) => void;
  /** Removes the call's listener from its abort signal. */
  readonly forget: (() => void) | undefined;
}

/** Returns the transport of a program whose node runs in the same process. */
export function nodeTransport(options: NodeChannelOptions): RawClient<Channel> {
  return new RawClient(new NodeChannel(options));
}

class NodeChannel implements Channel {
  readonly primitives: Primitives;
  readonly cluster: string;
  readonly writer = undefined;
  readonly tokens = { isProven: true, isRenewable: false, lastUser: undefined };
  readonly ring: Channel["ring"];
  readonly defaultTimeoutMs: number = sharedLimits.requestTimeoutMs;
  readonly #options: NodeChannelOptions;
  /** The node's side of this channel. Calls that can be ended one by one get a copy with a `Hangup` of their own. */
  readonly #link: Link;
  readonly #pending = new Map<number, Pending>();
  readonly #keepAlive = new KeepAlive(() => this.#pending.size > 0);
  readonly #end = new AbortController();
  #lastRequestId = 0;
  #whyEnded: string | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: NodeChannelOptions) {
    const { token: credential, valueBytesMax = sharedLimits.valueBytesMax } = options;
    this.#options = options;
    this.primitives = options.primitives;
    this.cluster = options.cluster;
    // The node routes each request itself, so one partition stands for the whole ring.
    this.ring = { partitions: 1, valueBytesMax };
    const hello: Hello = {
      kind: "hello",
      role: "client",
      name: "",
      instance: 0,
      process: PROTOCOL_VERSION,
      credential,
    };
    const reply = (requestId: number, message: Message): void => this.#answered(requestId, message);
    this.#link = { hello, inProcess: "embedded", hangup: new Hangup(), reply };
    void options.ended?.then((why) => {
      this.#whyEnded = why;
      for (const { question, hangup } of this.#pending.values())
        if (question.message.kind === "client-watch") hangup.happen();
    });
  }

  get end(): AbortSignal {
    return this.#end.signal;
  }

  ask<T>(question: CallRequest<T>, { timeoutMs, signal, trace }: CallOptions): Promise<T> {
    const { message } = question;
    const leftMs =
      timeoutMs === undefined ? (this.#options.timeoutMs ?? this.defaultTimeoutMs) : checkTimeout(timeoutMs);
    if (trace !== undefined) trace.target = "embedded";
    if (this.#closing !== undefined) return Promise.reject(new ClosedError());
    if (message.kind !== "client-watch" && !changesBucket(message))
      return this.#send(question, leftMs, signal, this.#link);
    // When such a call ends, its `Hangup` makes the node end the watch, or drop a change that it has not begun.
    const hangup = new Hangup();
    // A node that has left its cluster or failed learns of no more changes, so a watch would wait as if nobody wrote.
    if (message.kind === "client-watch" && this.#whyEnded !== undefined) hangup.happen();
    const asked = this.#send(question, leftMs, signal, { ...this.#link, hangup });
    // The node enforces the timeouts of all requests, except that it sees a change of a bucket through once it has begun.
    const timed = changesBucket(message)
      ? new Deadline(leftMs, { closed: this.end }).within("write", asked, { effect: "unknown" })
      : asked;
    return timed.finally(() => hangup.happen());
  }

  doubtRing(): void {}

  close(): Promise<void> {
    if (this.#closing === undefined) {
      this.#end.abort();
      // A pending write may still take effect: the node continues with it, and other members may already have it.
      for (const [requestId, { question }] of this.#pending)
        this.#take(requestId)?.reject(new ClosedError({ effect: mayWrite(question.message) ? "unknown" : "none" }));
      this.#closing = keptAlive(this.#options.close());
    }
    return this.#closing;
  }

  #send<T>(question: CallRequest<T>, deadlineMs: number, signal: AbortSignal | undefined, link: Link): Promise<T> {
    return new Promise<unknown>((resolve, reject) => {
      if (signal?.aborted === true) return reject(signal.reason);
      const requestId = ++this.#lastRequestId;
      const forget = signal && onAbort(signal, () => this.#take(requestId)?.reject(signal.reason));
      this.#pending.set(requestId, { question, hangup: link.hangup, resolve, reject, forget });
      this.#keepAlive.begin();
      this.#options.receive({ requestId, deadlineMs, message: question.message }, link);
    }) as Promise<T>;
  }

  #answered(requestId: number, message: Message): void {
    const call = this.#take(requestId);
    if (call === undefined) return;
    if (message.kind === "failed") return call.reject(this.#errorOf(message.failure));
    const value = call.question.accept(message);
    if (value !== undefined) call.resolve(value);
    else call.reject(new KvorumError("protocol", `${message.kind} is not a valid response`, { effect: "unknown" }));
  }

  /** Removes a call from the pending ones, so that it is settled only once. */
  #take(requestId: number): Pending | undefined {
    const call = this.#pending.get(requestId);
    this.#pending.delete(requestId);
    call?.forget?.();
    return call;
  }

  #errorOf(failure: Failure): Error {
    const error = errorOf(failure);
    const why = this.#whyEnded;
    return why !== undefined && error.code === "stopping" ? new NodeEndedError(why, error) : error;
  }
}
