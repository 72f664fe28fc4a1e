/**
 * Tracks the requests to other nodes that are waiting for a reply. Unless its caller abandons it, each request gets
 * exactly one result: the reply, or the reason why none will come.
 */
import { isLaterRequest, PendingRequests } from "../../base/pending-requests.js";
import type { Promptness } from "../../base/promptness.js";
import type { Clock } from "../../ports/clock.js";
import type { Address, Network } from "../../ports/network.js";
import type { InFlightEpoch, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { descriptors, type Hello, type Message } from "../../wire/messages.js";

/**
 * Why there is no reply. `unsent`: the request never left this node. `busy`: it did not leave either, because the queue
 * to this member is full. `lost`: the member may have received the request and acted on it.
 */
export interface NoReply {
  readonly kind: "unsent" | "busy" | "lost";
}

export type CallDone = (reply: Message | NoReply) => void;

/** The target of a call: a member's instance id, and its last known address. */
export interface Callee {
  readonly instance: number;
  readonly address: Address;
}

interface Pending {
  readonly callee: Callee;
  readonly done: CallDone;
  /**
   * Set if the message contains the state of a key. That state counts as in flight until the reply arrives, so that no
   * tombstone is removed while an older value may still be on its way.
   */
  readonly epoch: InFlightEpoch | undefined;
}

/**
 * The kinds of message that a node sends to another while a client is waiting for the result. If the reply to one of
 * them is overdue, its receiver is pinged, to find out whether it is slow. The messages of background work are not
 * timed, because they may take long.
 */
const TIMED: ReadonlySet<Message["kind"]> = new Set([
  ...(["get", "put", "run-function", "propose"] as const),
  ...(["digests", "digest", "fetch", "stores", "store", "prepare", "surveys", "accepts"] as const),
  ...(["range", "names", "items", "candidates"] as const),
]);

export class Calls {
  readonly #pending = new PendingRequests<Pending>();
  /** Whether messages that contain the states of keys may be sent to the member with this instance id. */
  mayGetStates: (instance: number) => boolean = () => true;
  /**
   * Returns the object that tracks how promptly a member responds. Undefined if the instance id belongs to no member.
   */
  promptnessOf: (instance: number) => Promptness | undefined = () => undefined;

  constructor(
    readonly network: Network,
    readonly clock: Clock,
    readonly epochs: InFlightEpochs,
  ) {}

  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Sends a request. The caller watches the deadline and ends the wait with `abandon`. Returns the request's id, or 0
   * if `done` was already called.
   */
  ask(callee: Callee, message: Message, deadlineMs: number, done: CallDone): number {
    const hasStates = descriptors[message.kind].carries !== "no-state";
    if (hasStates && !this.mayGetStates(callee.instance)) {
      done({ kind: "unsent" });
      return 0;
    }
    const requestId = this.#pending.nextId();
    const epoch = hasStates ? this.epochs.enter() : undefined;
    this.#pending.add(requestId, { callee, done, epoch });
    const result = this.network.send(callee.address, {
      requestId,
      deadlineMs: Math.max(1, Math.ceil(deadlineMs)),
      message,
    });
    // The connection may have broken during the call of `send` above. The network has then called this class's method
    // `lost`, which has already failed the request and called `done`.
    if (!this.#pending.has(requestId)) return 0;
    if (result === "taken") {
      if (TIMED.has(message.kind)) this.promptnessOf(callee.instance)?.asked(requestId);
      return requestId;
    }
    this.#pending.take(requestId);
    if (epoch !== undefined) this.epochs.leave(epoch);
    done({ kind: result === "full" ? "busy" : "unsent" });
    return 0;
  }

  /** Calls `run` at the end of this turn of the event loop. See {@link Network.atTurnsEnd}. */
  atTurnsEnd(run: () => void): void {
    this.network.atTurnsEnd(run);
  }

  /** Sends a message that needs no reply. Returns false if it did not leave this node. */
  tell(to: Address, message: Message): boolean {
    if (descriptors[message.kind].carries !== "no-state") this.#giveUp(this.epochs.enter());
    return this.network.send(to, { requestId: 0, deadlineMs: 0, message }) === "taken";
  }

  /**
   * Passes a reply to the request that it answers. Returns false if that request has ended. If the reply comes from
   * another instance than the one that was asked, it counts as `lost`: another member may have this address now, and
   * would otherwise count twice in a quorum (P4).
   */
  answer(requestId: number, message: Message, from: Hello): boolean {
    this.promptnessOf(from.instance)?.answered(requestId);
    const pending = this.#pending.take(requestId);
    if (pending === undefined) return false;
    if (pending.epoch !== undefined) this.epochs.leave(pending.epoch);
    pending.done(from.instance === pending.callee.instance ? message : { kind: "lost" });
    return true;
  }

  /** Stops waiting for a reply. `done` is not called any more. */
  abandon(requestId: number): void {
    this.#giveUp(this.#pending.take(requestId)?.epoch);
  }

  /**
   * Fails all pending requests to `address`, after the connection to it was lost. `sent` says whether requests may have
   * arrived there. `lastRead` is set if the other member has reported, as it stopped, the id of the last request that
   * it read. Later requests then count as `unsent`.
   */
  lost(address: Address, sent: boolean, lastRead?: number): void {
    // Fail only the requests that are pending at this moment. One of their callbacks may send a new request to the same
    // address, over a new connection, and that one must not be failed.
    for (const [requestId, { done, epoch }] of this.#pending.matching(({ callee }) => callee.address === address)) {
      if (this.#pending.take(requestId) === undefined) continue;
      const mayBeRead = sent && (lastRead === undefined || !isLaterRequest(requestId, lastRead));
      if (mayBeRead) this.#giveUp(epoch);
      else if (epoch !== undefined) this.epochs.leave(epoch);
      done({ kind: mayBeRead ? "lost" : "unsent" });
    }
  }

  #giveUp(epoch: InFlightEpoch | undefined): void {
    if (epoch !== undefined) this.epochs.giveUp(epoch, this.clock.monotonicMs());
  }
}
