/** One connection to another site, as messages. Its timers and what it holds end with it. */
import { MalformedError } from "../../base/bytes.js";
import { Allowance } from "../../links/allowance.js";
import { FrameJoiner, framesOf } from "../../links/frames.js";
import { linkLimits } from "../../links/limits.js";
import type { LinkMessage } from "../../links/messages.js";
import type { Halt } from "../../links/pairing.js";
import type { LinkListener, LinkSocket } from "../../ports/link-transport.js";
import type { Environment } from "../environment.js";

export const FLOOD: Halt = { state: "blocked", reason: "a site calls or sends far more often than a link needs" };

export class Channel implements LinkListener {
  readonly #joiner: FrameJoiner;
  readonly #socket: LinkSocket;
  readonly #held = new Set<() => void>();
  readonly #frames = new Allowance(linkLimits.frameRate);
  readonly #checkpoints = new Allowance(linkLimits.checkpointRate);
  #sentAtMs: number;
  heardAtMs: number;
  bytesHeard = 0;
  isOpen = true;
  /** The room that was granted for states. A message may be so much longer. */
  grantedBytes = 0;
  /** Throws a MalformedError for a message that a correct site would not send now. */
  onMessage: (message: LinkMessage) => void = () => {};
  onEnd: (halt: Halt) => void = () => {};

  constructor(
    readonly environment: Environment,
    connect: (listener: LinkListener) => LinkSocket,
  ) {
    this.#joiner = new FrameJoiner(environment.primitives.text);
    this.#sentAtMs = this.heardAtMs = environment.clock.monotonicMs();
    this.#socket = connect(this);
    this.#watch();
  }

  send(message: LinkMessage): void {
    if (!this.isOpen) return;
    this.#sentAtMs = this.environment.clock.monotonicMs();
    for (const frame of framesOf(this.environment.primitives.text, message)) this.#socket.send(frame);
  }

  receive(frame: Uint8Array): void {
    if (!this.isOpen) return;
    this.heardAtMs = this.environment.clock.monotonicMs();
    this.bytesHeard += frame.length;
    if (frame.length < linkLimits.frameBytesMax && !this.#frames.take(this.heardAtMs)) return this.halt(FLOOD);
    try {
      const message = this.#joiner.take(frame, linkLimits.messageBytesMax + this.grantedBytes);
      if (message?.kind === "halt") this.#end({ state: message.state, reason: message.reason });
      else if (message?.kind === "checkpoint" && !this.#checkpoints.take(this.heardAtMs)) this.halt(FLOOD);
      else if (message !== undefined) this.onMessage(message);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.halt({ state: "blocked", reason: `an invalid message has crossed the link: ${error.message}` });
    }
  }

  closed(reason: string, isRefused = false): void {
    this.#end({ state: isRefused ? "blocked" : "offline", reason });
  }

  /** Tells the other site why, and closes. */
  halt(halt: Halt): void {
    this.send({ kind: "halt", ...halt });
    this.#end(halt);
  }

  /** `release` runs once: when the result is called, or when the channel ends. */
  hold(release: () => void): () => void {
    if (this.isOpen) this.#held.add(release);
    else release();
    return () => void (this.#held.delete(release) && release());
  }

  after(delayMs: number, run: () => void): () => void {
    const cancel = this.hold(
      this.environment.clock.after(delayMs, () => {
        cancel();
        run();
      }),
    );
    return cancel;
  }

  /** Ends the channel unless the result is called in the time that these bytes may take. */
  expect(what: string, bytes = 0): () => void {
    const limitMs = linkLimits.batchMs + bytes / linkLimits.slowestBytesPerMs;
    return this.after(limitMs, () => this.halt({ state: "offline", reason: `${what} took too long` }));
  }

  #watch(): void {
    const nowMs = this.environment.clock.monotonicMs();
    if (nowMs - this.heardAtMs > linkLimits.silenceMs) return this.closed("the other site does not answer");
    if (nowMs - this.#sentAtMs > 2 * linkLimits.heartbeatMs) this.#socket.send(new Uint8Array());
    this.after(linkLimits.heartbeatMs, () => this.#watch());
  }

  #end(halt: Halt): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#socket.close();
    for (const release of this.#held) if (this.#held.delete(release)) release();
    this.onEnd(halt);
  }
}

export function unexpected({ kind }: LinkMessage): MalformedError {
  return new MalformedError(`an unexpected ${kind}`);
}
