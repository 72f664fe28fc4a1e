/**
 * One connection to another site, which sends and receives whole messages. Its tasks and timers are in one group
 * (`scope`), and are cancelled when the connection ends.
 */
import { MalformedError } from "../../base/bytes.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";
import { Allowance } from "../../links/allowance.js";
import { FrameJoiner, framesOf } from "../../links/frames.js";
import { linkLimits } from "../../links/limits.js";
import { isTooOld, type LinkMessage } from "../../links/messages.js";
import type { Halt } from "../../links/pairing.js";
import type { Room } from "../../links/room.js";
import type { LinkListener, LinkSocket } from "../../ports/link-transport.js";
import { tooOld } from "../../wire/protocol.js";
import type { Environment } from "../environment.js";

export const FLOOD: Halt = { state: "blocked", reason: "a site calls or sends far more often than a link needs" };

/** Both sites show the reason of a halt, so it names neither as "this" or "the other" site. */
const TOO_OLD: Halt = { state: "blocked", reason: tooOld("site", "one site of the link") };

const EVICTED: Halt = { state: "offline", reason: "a batch was slow, and faster links needed its memory" };

export class Channel implements LinkListener {
  readonly #joiner: FrameJoiner;
  readonly #pieces: FrameJoiner;
  readonly #socket: LinkSocket;
  /**
   * For each message that a task is waiting for, the callback that resumes the task. The key is the message's kind and
   * batch number.
   */
  readonly #awaited = new Map<string, (message: LinkMessage) => void>();
  readonly #frames = new Allowance(linkLimits.frameRate);
  readonly #checkpoints = new Allowance(linkLimits.checkpointRate);
  #sentAtMs: number;
  #isOpen = true;
  heardAtMs: number;
  /** When data other than a heartbeat last arrived. */
  movedAtMs: number;
  /**
   * For each batch of keys on this connection that is waiting for its part of the memory that all links share: the time
   * at which it began to wait.
   */
  readonly claimsSinceMs = new Map<object, number>();
  /** Whether the transport has refused the connection, for example because of a wrong token or certificate. */
  isRefused = false;
  /**
   * The memory reserved for the states that this site has asked for. An incoming message may exceed the usual size
   * limit by this much.
   */
  grantedBytes = 0;
  /**
   * Receives the messages that no task is waiting for. It throws a MalformedError for a message that a correct site
   * would not send now.
   */
  onMessage = (message: LinkMessage): void => {
    throw unexpected(message);
  };
  onEnd: (halt: Halt) => void = () => {};

  constructor(
    readonly environment: Environment,
    readonly scope: Scope,
    connect: (listener: LinkListener) => LinkSocket,
  ) {
    this.#joiner = new FrameJoiner(environment.primitives.text);
    this.#pieces = new FrameJoiner(environment.primitives.text);
    this.#sentAtMs = this.heardAtMs = this.movedAtMs = environment.clock.monotonicMs();
    this.#socket = connect(this);
    this.#watch();
  }

  send(message: LinkMessage, frameBytes?: number): void {
    if (!this.#isOpen) return;
    this.#sentAtMs = this.environment.clock.monotonicMs();
    for (const frame of framesOf(this.environment.primitives.text, message, frameBytes)) this.#socket.send(frame);
  }

  /**
   * Waits for the other site's next message of this kind, for the batch of keys with the number `batch`. If `fits`
   * returns false for that message, it counts as a protocol error, and the connection ends.
   */
  next<Kind extends LinkMessage["kind"]>(
    kind: Kind,
    batch?: number,
    fits: (message: LinkMessage<Kind>) => boolean = () => true,
  ): Task<LinkMessage<Kind>> {
    return waitFor(`the other site's message "${kind}"`, (done) => {
      const name = nameOf({ kind, batch });
      this.#awaited.set(name, (arrived) => {
        const message = arrived as unknown as LinkMessage<Kind>;
        if (!fits(message)) throw unexpected(arrived);
        this.#awaited.delete(name);
        done(message);
      });
    });
  }

  heard(): void {
    this.heardAtMs = this.environment.clock.monotonicMs();
  }

  receive(frame: Uint8Array): void {
    if (!this.#isOpen) return;
    this.heard();
    if (frame.length < linkLimits.frameBytesMax && !this.#frames.take(this.heardAtMs)) return this.halt(FLOOD);
    try {
      let message = this.#joiner.take(frame, linkLimits.messageBytesMax + this.grantedBytes);
      if (frame.length > 0 && message?.kind !== "checkpoint" && message?.kind !== "saved")
        this.movedAtMs = this.heardAtMs;
      if (message?.kind === "hello" && isTooOld(message)) return this.halt(TOO_OLD);
      if (message?.kind === "piece") message = this.#takePiece(message);
      if (message?.kind === "halt") this.#end({ state: message.state, reason: message.reason });
      else if (message?.kind === "checkpoint" && !this.#checkpoints.take(this.heardAtMs)) this.halt(FLOOD);
      else if (message !== undefined) (this.#awaited.get(nameOf(message)) ?? this.onMessage)(message);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.halt(invalid(error.message));
    }
  }

  #takePiece(piece: LinkMessage<"piece">): LinkMessage | undefined {
    const message = this.#pieces.take(piece.bytes, this.grantedBytes);
    if (this.grantedBytes === 0 || (message !== undefined && message.kind !== "states")) throw unexpected(piece);
    this.send({ kind: "got", batch: piece.batch });
    return message;
  }

  closed(reason: string, isRefused = false): void {
    this.isRefused = isRefused;
    this.#end({ state: isRefused ? "blocked" : "offline", reason });
  }

  /**
   * Closes this connection, after telling the other site why. `halt` has that reason, and the status that the link then
   * shows, such as `offline`. The link itself remains, and may connect again.
   */
  halt(halt: Halt): void {
    this.send({ kind: "halt", ...halt });
    this.#end(halt);
  }

  /**
   * Like `halt`, for use inside one of this channel's tasks. The calling task never resumes, because it is stopped
   * together with the channel's other tasks.
   */
  quit(halt: Halt): Task<never> {
    return waitFor<never>(undefined, () => this.halt(halt));
  }

  /**
   * Waits for `bytes` of the memory that all links share. The function that frees the memory is appended to `held`. The
   * caller must call it, even if its task is stopped while it is still waiting.
   */
  claim(room: Room, link: string, bytes: number, held: (() => void)[]): Task {
    return waitFor("memory for a batch", (done) => {
      // Resume the waiting task once it gets its memory, unless the connection has ended. A closing connection stops
      // its tasks one by one, and each frees its memory. That memory may be granted to another task of the same
      // connection, which is about to be stopped too.
      const run = (): void => void (this.claimsSinceMs.delete(held) && this.#isOpen && done());
      // All links share a limited amount of memory for batches of keys. If another link needs what this batch holds,
      // `evict` closes this connection, whose tasks then free their memory by the functions in `held`. But the caller
      // may have moved those functions to a task that outlives the connection, which leaves `held` empty. Closing would
      // then free nothing, so `evict` leaves the connection open.
      const evict = (): void => void (held.length > 0 && this.halt(EVICTED));
      this.claimsSinceMs.set(held, this.environment.clock.monotonicMs());
      room.take({ link, bytes, run, evict }, (free) => void held.push(free));
    });
  }

  /**
   * Starts a timeout for a response from the other site, and returns the function that cancels it. The connection is
   * closed if nothing but heartbeats arrives for a minute, or if the wait is far longer than the transfer of `bytes`
   * could take. There is no fixed deadline, because on a slow connection a response may be queued behind any amount of
   * data. `onSlow` is called after each minute of waiting.
   */
  expect(what: string, bytes = 0, onSlow?: () => void): () => void {
    const { clock } = this.environment;
    const { batchMs, slowestBytesPerMs } = linkLimits;
    const endMs = clock.monotonicMs() + 10 * batchMs + bytes / slowestBytesPerMs;
    const look = (): void => {
      const nowMs = clock.monotonicMs();
      if (nowMs >= Math.min(endMs, this.movedAtMs + batchMs))
        return this.halt({ state: "offline", reason: `${what} took too long` });
      cancel = this.scope.after(batchMs, look);
      onSlow?.();
    };
    let cancel = this.scope.after(batchMs, look);
    return () => cancel();
  }

  #watch(): void {
    const nowMs = this.environment.clock.monotonicMs();
    if (nowMs - this.heardAtMs > linkLimits.silenceMs) return this.closed("the other site is not responding");
    if (nowMs - this.#sentAtMs > 2 * linkLimits.heartbeatMs) this.#socket.send(new Uint8Array());
    this.scope.after(linkLimits.heartbeatMs, () => this.#watch());
  }

  #end(halt: Halt): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#socket.close();
    this.scope.stop();
    this.onEnd(halt);
  }
}

function nameOf({ kind, batch }: { readonly kind: string; readonly batch?: number | undefined }): string {
  return `${kind} ${batch}`;
}

export function invalid(what: string): Halt {
  return { state: "blocked", reason: `an invalid message was received over the link: ${what}` };
}

export function unexpected({ kind }: LinkMessage): MalformedError {
  return new MalformedError(`an unexpected ${kind}`);
}
