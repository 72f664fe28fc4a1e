/** The line between a calling and an inviting site. Its connections keep the promises of the port for links, and no more. */
import {
  FrameJoiner,
  framesOf,
  type LinkListener,
  type LinkMessage,
  type LinkSocket,
  type Rng,
  WIDE,
} from "@kvorum/core";
import type { Process } from "../world/process.js";
import type { Site } from "./site.js";

interface End {
  readonly site: Site;
  readonly member: string;
  readonly process: Process | undefined;
  listener: LinkListener | undefined;
  /** What this end has sent, and the other has not received yet. */
  readonly queue: Carried[];
}

interface Carried {
  /** When it can arrive at the earliest. */
  readonly atMs: number;
  readonly kind: string | undefined;
  readonly bytes: number;
  readonly arrive: () => void;
}

const STALLED_LOOK_MS = 50;
/** What WebSocket and TLS add to a frame. */
const FRAME_BYTES = 28;
/** A slow line delivers a frame in packets of this duration. */
const PACKET_MS = 1_000;

export class Line {
  readonly #connections = new Set<readonly [End, End]>();
  /** What these sites send waits. */
  readonly stalled = new Set<Site>();
  /** What this site sends waits, from its next message of this kind on. */
  stallsAt: { readonly site: Site; readonly kind: LinkMessage["kind"] } | undefined;
  /** They hear of each message as it is sent. */
  readonly listeners = new Set<(message: LinkMessage, from: Site, member: string) => void>();
  /** Replaces a short message, as a faulty site would. The listeners hear the original. */
  forge: ((message: LinkMessage) => LinkMessage | undefined) | undefined;
  #cuts = 0;
  slowness = 1;
  /** Of each direction. The buffers before it have no limit, so a sender can't tell what has left. */
  bytesPerMs = Infinity;
  /** Each connection breaks after this time. */
  lifeMs = Infinity;
  /** What has crossed, in both directions. */
  bytes = 0;
  /** The member of the inviting site that takes calls. Default: any. */
  entry: string | undefined;
  /** That of the link which the operator makes. */
  narrowing = WIDE;

  constructor(
    readonly caller: Site,
    readonly host: Site,
    public delayMs: number,
    readonly rng: Rng,
  ) {
    for (const site of [caller, host])
      site.on((event) => {
        if (event.kind !== "down" || event.how === "power") return;
        for (const ends of this.#connections)
          if (ends.some((end) => end.site === site && end.member === event.node)) this.#close(ends);
      });
  }

  get name(): string {
    return `${this.caller.name}>${this.host.name}`;
  }

  /** Breaks all connections. Only the sites in `told` notice it at once. The returned function mends the line. */
  cut(told: readonly Site[] = [this.caller, this.host]): () => void {
    this.#cuts++;
    for (const ends of this.#connections) this.#break(ends, told);
    return () => (this.#cuts = Math.max(0, this.#cuts - 1));
  }

  heal(): void {
    this.#cuts = 0;
    this.lifeMs = Infinity;
    this.slowness = 1;
    this.stalled.clear();
    this.stallsAt = undefined;
  }

  dial(member: string, token: string, listener: LinkListener): LinkSocket {
    const near = endAt(this.caller, member, listener);
    const entry = this.entry ?? this.host.anyMember();
    const node = entry === undefined || this.#cuts > 0 ? undefined : this.host.node(entry);
    if (node === undefined) {
      near.process?.clock.after(2 * this.delayMs, () => hangUp(near, "the site can't be reached"));
      return { send: () => {}, close: () => (near.listener = undefined) };
    }
    const far = endAt(this.host, node.self, undefined);
    const ends = [near, far] as const;
    this.#connections.add(ends);
    if (this.lifeMs !== Infinity) this.caller.after(this.lifeMs, () => this.#break(ends, [this.caller, this.host]));
    // The handshakes of TCP, TLS and WebSocket take three round trips. Only on a slow line are they worth simulating.
    if (this.bytesPerMs !== Infinity)
      near.queue.push({ atMs: this.caller.nowMs + 6 * this.delayMs, kind: undefined, bytes: 0, arrive: () => {} });
    this.#deliver(near);
    this.#carry(near, far, () => {
      far.listener = node.links.admit(token)?.(this.#socket(far, near, ends));
      if (far.listener === undefined) this.#carry(far, near, () => hangUp(near, "the token is refused", true));
    });
    return this.#socket(near, far, ends);
  }

  #socket(own: End, other: End, ends: readonly [End, End]): LinkSocket {
    const joiner = new FrameJoiner(own.site.primitives.text);
    return {
      send: (frame) => {
        if (!this.#connections.has(ends) || own.process?.alive !== true) return;
        own.site.digest.bytes(frame);
        const message = joiner.take(frame, Infinity);
        const packetBytes = this.bytesPerMs * PACKET_MS;
        let left = frame.length + FRAME_BYTES;
        for (; left > packetBytes; left -= packetBytes)
          this.#carry(own, other, () => other.listener?.heard?.(), packetBytes, message?.kind);
        const forged = message && this.forge?.(message);
        const [arriving = frame] = forged === undefined ? [] : framesOf(own.site.primitives.text, forged);
        this.#carry(own, other, () => other.listener?.receive(arriving), left, message?.kind);
        if (message !== undefined) for (const hear of this.listeners) hear(message, own.site, own.member);
      },
      close: () => {
        own.listener = undefined;
        this.#close(ends);
      },
    };
  }

  #break(ends: readonly [End, End], told: readonly Site[]): void {
    if (!this.#connections.delete(ends)) return;
    for (const end of ends) {
      if (told.includes(end.site)) end.process?.clock.after(0, () => hangUp(end, "the connection was reset"));
      else end.listener = undefined;
      end.queue.length = 0;
    }
  }

  /** What was sent before still arrives. */
  #close(ends: readonly [End, End]): void {
    if (!this.#connections.delete(ends)) return;
    const [near, far] = ends;
    this.#carry(near, far, () => hangUp(far, "the connection was closed"));
    this.#carry(far, near, () => hangUp(near, "the connection was closed"));
  }

  #carry(from: End, to: End, receive: () => void, bytes = 0, kind?: string): void {
    const atMs = from.site.nowMs + this.delayMs * this.slowness * (0.5 + this.rng.float());
    if (from.queue.push({ atMs, kind, bytes, arrive: () => to.process?.run(receive) }) === 1) this.#deliver(from);
  }

  #deliver(from: End, leastMs = 0): void {
    const { site, queue } = from;
    if (queue[0] === undefined) return;
    site.after(Math.max(leastMs, queue[0].atMs - site.nowMs) + queue[0].bytes / this.bytesPerMs, () => {
      const isAtStall = this.stallsAt?.site === site && this.stallsAt.kind === queue[0]?.kind;
      if (isAtStall || this.stalled.has(site)) return this.#deliver(from, STALLED_LOOK_MS);
      const first = queue.shift();
      this.bytes += first?.bytes ?? 0;
      this.#deliver(from);
      first?.arrive();
    });
  }
}

function endAt(site: Site, member: string, listener: LinkListener | undefined): End {
  return { site, member, process: site.member(member).process, listener, queue: [] };
}

function hangUp(end: End, reason: string, isRefused = false): void {
  const { listener } = end;
  end.listener = undefined;
  listener?.closed(reason, isRefused);
}
