/**
 * One end of a simulated connection. Frames are encoded, travel one by one, and are parsed on arrival by the shipped code.
 *
 * Greetings, joins and client writes arrive as the network port promises: in order and at most once, and if one is lost, all later ones are too.
 * Other frames get less than TCP gives: they may be lost, duplicated or reordered one by one, because the protocol between replicas must not depend
 * on more.
 */
import {
  allMessages,
  encodeFrame,
  FrameParser,
  HeldFrames,
  MalformedError,
  type AllowedFrames,
  type Envelope,
  type MessageKind,
} from "@kvorum/core";
import type { Pipe, PipeHandler, SendResult } from "@kvorum/core";
import type { Host } from "./hosts.js";
import type { Path } from "./path.js";

interface Parcel {
  readonly bytes: Uint8Array;
  readonly kind: MessageKind;
}

/** Kinds that arrive in order and at most once while the connection lives. */
const STEADY: ReadonlySet<MessageKind> = new Set([
  "hello",
  "proof",
  "refused",
  "put",
  "put-done",
  "client-puts",
  "client-puts-said",
  "propose",
  "proposed",
  "transact",
  "transacted",
  "join",
  "welcome",
]);

export class SimPipe implements Pipe {
  other: SimPipe | undefined;
  /** The connection is established, so frames can be sent. */
  reached = false;
  /** The first frame has arrived, which is the other side's greeting. */
  handshaken = false;
  readonly #parser: FrameParser;
  /** Frames that cannot be sent yet, because the connection is not established or the path is closed. */
  #waiting: Parcel[] = [];
  #queuedBytes = 0;
  #lastArrivalMs = 0;
  #state: "open" | "ending" | "closed" = "open";
  #stall: (() => void) | undefined;

  constructor(
    readonly from: Host,
    readonly path: Path,
    readonly handler: PipeHandler,
  ) {
    const { primitives, frameBytesMax } = from.network.options;
    this.#parser = new FrameParser(allMessages, primitives.text, frameBytesMax);
  }

  get open(): boolean {
    return this.#state === "open";
  }

  send(clusterId: bigint, envelope: Envelope): SendResult {
    if (this.#state !== "open") return "closed";
    const { network } = this.from;
    const { writer } = network;
    writer.reset();
    encodeFrame(this.#parser.encoder, writer, clusterId, envelope);
    const size = writer.length;
    if (size > network.options.frameBytesMax) return "too-large";
    if (this.#queuedBytes > 0 && this.#queuedBytes + size > network.options.queueBytesMax) {
      network.options.onFull(this.path);
      return "full";
    }
    this.#queuedBytes += size;
    network.noteSizes(this.#queuedBytes, size);
    const frame = writer.take();
    this.#waiting.push({ bytes: network.alter?.(this.path, frame) ?? frame, kind: envelope.message.kind });
    this.depart();
    return "taken";
  }

  hold(): HeldFrames {
    const { options } = this.from.network;
    return new HeldFrames(options.primitives.text, options);
  }

  allow(frames: AllowedFrames): void {
    this.#parser.allowed = frames;
  }

  /** The connection is established. If this side has given up meanwhile, it is closed again. */
  connected(other: SimPipe): void {
    this.other = other;
    if (this.#state === "closed") return this.#tellOther();
    this.reached = true;
    this.depart();
  }

  /** Sends the waiting frames if possible. */
  depart(): void {
    if (!this.reached || this.#state === "closed" || this.#waiting.length === 0) return;
    if (!this.path.isOpen) return this.#hold();
    this.#stall?.();
    this.#stall = undefined;
    for (const parcel of this.#waiting.splice(0)) this.#travel(parcel);
  }

  end(reason: string): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#parser.end();
    this.from.network.timeline.after(0, () => this.destroy(reason));
  }

  destroy(reason: string, malformed = false): void {
    if (this.#state === "closed") return;
    this.#shut();
    this.handler.closed(reason, malformed);
    this.#tellOther();
  }

  /** The process is gone. After a kill, its kernel closes the connection; after a power cut, the other side hears nothing. */
  vanish(isSilent: boolean): void {
    if (this.#state === "closed") return;
    this.#shut();
    if (!isSilent) this.#tellOther();
  }

  /** TCP's keep-alive: finds out whether the other side still knows this connection. */
  probe(): void {
    const { other } = this;
    if (other !== undefined && other.#state === "closed") this.#unheard(other.from);
  }

  #shut(): void {
    this.#state = "closed";
    this.#waiting = [];
    this.#stall?.();
  }

  /** The closing arrives after everything in flight, and not at all while the path is closed. */
  #tellOther(): void {
    const { other, path } = this;
    if (other === undefined || !path.isOpen) return;
    this.#arriveAfter(path.travelMs(), () => other.from.run(() => other.destroy("closed by the other side")));
  }

  #hold(): void {
    this.path.wait(this);
    if (this.#stall === undefined) this.from.network.options.onWeather(this.path.closedBy, this.path);
    this.#giveUpLater();
  }

  /** Closes the connection if nothing can be sent for too long. */
  #giveUpLater(): void {
    const { timeline, options } = this.from.network;
    this.#stall ??= timeline.after(options.stallMs, () => {
      this.from.run(() => this.destroy("stalled: nothing was taken"));
    });
  }

  #travel(parcel: Parcel): void {
    if (this.from.network.keepsBack(this.path, parcel.kind, () => this.#travel(parcel))) return;
    const { weather, rng } = this.path;
    const { onWeather } = this.from.network.options;
    const isSteady = STEADY.has(parcel.kind);
    if (!isSteady && weather.loss > 0 && rng.chance(weather.loss)) {
      this.#queuedBytes -= parcel.bytes.length;
      onWeather("loss", this.path);
      return;
    }
    if (!isSteady && weather.duplicate > 0 && rng.chance(weather.duplicate)) {
      onWeather("duplicate", this.path);
      this.#queuedBytes += parcel.bytes.length;
      this.#overtake(parcel);
    }
    if (!isSteady && weather.reorder > 0 && rng.chance(weather.reorder)) {
      onWeather("reorder", this.path);
      this.#overtake(parcel);
      return;
    }
    this.#arriveAfter(this.path.travelMs(), () => this.#arrive(parcel));
    this.from.network.tap?.(this.path, parcel.bytes, this.#lastArrivalMs, this);
  }

  /** Delivers in the order of sending. */
  #arriveAfter(delayMs: number, run: () => void): void {
    const { timeline } = this.from.network;
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, timeline.nowMs + delayMs);
    // Not after a delay: its rounding could let a frame arrive before the one that it follows.
    timeline.at(this.#lastArrivalMs, run);
  }

  /** Delivers in any order, but never before the greeting. */
  #overtake(parcel: Parcel): void {
    const { timeline } = this.from.network;
    const earliestMs = Math.max(0, this.#lastArrivalMs - timeline.nowMs);
    const delayMs = this.path.travelMs() * (1 + 4 * this.path.rng.float());
    const afterMs = this.other?.handshaken === true ? delayMs : earliestMs + delayMs;
    timeline.after(afterMs, () => this.#arrive(parcel));
    this.from.network.tap?.(this.path, parcel.bytes, timeline.nowMs + afterMs, this);
  }

  #arrive(parcel: Parcel): void {
    const { other, from } = this;
    if (other === undefined) return;
    from.network.digest.word(this.path.number);
    from.network.digest.bytes(parcel.bytes);
    if (other.#state === "closed") return this.#unheard(other.from);
    other.from.run(() => {
      this.#queuedBytes -= parcel.bytes.length;
      from.network.onRead?.(parcel.bytes);
      other.#take(parcel.bytes);
    });
  }

  /** The frame has reached a host that no longer knows the connection. A host without power stays silent; any other resets the connection. */
  #unheard(host: Host): void {
    if (this.#state === "closed") return;
    const { network } = this.from;
    if (host.isSilent && !network.isReached(host.options.address)) return this.#giveUpLater();
    const back = network.path(host.name, this.from.name);
    if (!back.isOpen) return this.#giveUpLater();
    // A reset does not overtake what the other side has sent before it.
    const sentMs = this.other === undefined ? 0 : this.other.#lastArrivalMs;
    const atMs = Math.max(network.timeline.nowMs + back.travelMs(), sentMs);
    network.timeline.at(atMs, () => this.from.run(() => this.destroy("reset by the other side")));
  }

  #take(bytes: Uint8Array): void {
    if (this.#state === "closed") return;
    this.handshaken = true;
    try {
      this.#parser.push(bytes, (frame) => {
        if (this.#state === "open") this.handler.frame(frame);
      });
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.from.network.options.onMalformed(this.path, error.message);
      this.destroy(error.message, true);
    }
  }
}
