/** A calling site that says what a test tells it to, and the states that it may send. */
import { Writer } from "../../../src/base/bytes.js";
import { stampAt } from "../../../src/base/hlc.js";
import { FrameJoiner, framesOf } from "../../../src/links/frames.js";
import type { LinkMessage } from "../../../src/links/messages.js";
import { EMPTY_GREETING } from "../../../src/links/pairing.js";
import { compareSiblings, type Sibling } from "../../../src/versions/sibling.js";
import { encodeState } from "../../../src/versions/state-codec.js";
import { VersionVector } from "../../../src/versions/version-vector.js";
import { testPrimitives } from "../../primitives.js";
import type { Sites } from "./sites.js";

const { text } = testPrimitives;

/** It calls the site `hq`, for the bucket `b`. */
export class MockSite {
  readonly token: string;
  heard: LinkMessage[] = [];
  /** Why the connection has ended. */
  halt: string | undefined = "not called yet";
  /** What it says about each state that it is offered. Undefined if it wants no state. */
  verdict: string | undefined;
  readonly #pieces = new FrameJoiner(text);
  alter = (frame: Uint8Array, _kind: string): Uint8Array => frame;
  socket;
  #count = 0;

  constructor(
    readonly sites: Sites,
    name = "mock",
    readonly narrowing = {},
  ) {
    this.token = sites.invite("hq", name, narrowing);
  }

  /** Each call makes a new pairing. `claims` replace fields of its greeting. */
  call(claims = {}, revision?: number): this {
    const joiner = new FrameJoiner(text);
    this.socket?.close();
    this.heard = [];
    this.halt = undefined;
    this.socket = this.sites.dial(
      { to: "hq", token: this.token },
      {
        receive: (frame) => this.#take(joiner.take(frame, Infinity)),
        closed: (reason) => (this.halt ??= reason),
      },
    );
    const side = { cluster: "abc", link: "def", mergeAt: ++this.#count };
    const buckets = [{ name: "b", settings: '{"conflicts":"siblings","sources":"00000abc"}' }];
    const { instance } = this.sites.node("hq").membership.memberTable.members()[0];
    const greeting = { ...EMPTY_GREETING, side, name: "hq", buckets, ...this.narrowing, ...claims };
    this.say({ kind: "hello", greeting, wallMs: this.#wallMs, revision });
    this.say({ kind: "resume", cursors: [{ ...CURSOR, instance }] });
    this.await("ready");
    this.say({ kind: "ready" });
    return this;
  }

  say(message: LinkMessage): void {
    for (const frame of framesOf(text, message)) this.socket.send(this.alter(frame, message.kind));
  }

  await(kind: string) {
    const place = (): number => this.heard.findIndex((each) => each.kind === kind);
    this.sites.timeline.until(() => this.halt !== undefined || place() >= 0, 100_000, kind, 5);
    return place() < 0 ? undefined : this.heard.splice(place(), 1)[0];
  }

  offer(id: string | Uint8Array, bytes: number): number {
    this.say({
      kind: "offer",
      batch: ++this.#count,
      keys: [{ id: typeof id === "string" ? this.sites.site("hq").bytes(id) : id, digest: 0n, bytes }],
    });
    return this.#count;
  }

  /** Returns why the state was not stored, or an empty text. */
  send(key: string, body: Uint8Array, bytes = body.length): string {
    const batch = this.offer(`b/${key}`, bytes);
    this.await("wanted");
    this.say({ kind: "states", batch, bodies: [body] });
    return this.await("stored")?.problems[0] ?? `ended: ${this.halt}`;
  }

  get #wallMs(): number {
    return this.sites.node("hq").links.nowMs();
  }

  #take(message: LinkMessage | undefined): void {
    if (message === undefined) return;
    if (message.kind === "piece") {
      this.say({ kind: "got", batch: message.batch });
      return this.#take(this.#pieces.take(message.bytes, Infinity));
    }
    this.heard.push(message);
    if (message.kind === "halt") this.halt = message.reason;
    if (message.kind === "checkpoint") this.say({ kind: "saved", wallMs: this.#wallMs, monotonicMs: 1 });
    if (message.kind === "offer")
      this.say({
        kind: "wanted",
        batch: message.batch,
        places: this.verdict === undefined ? [] : [...message.keys.keys()],
      });
    if (message.kind === "states")
      this.say({ kind: "stored", batch: message.batch, problems: message.bodies.map(() => this.verdict ?? "") });
  }
}

export const CURSOR = { instance: 1, bucket: "b", pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };

export function version(birth: number, more: Partial<Sibling> = {}): Sibling {
  const { dot = { actor: { instance: 7, boot: 1, birth, chain: 0 }, n: 1 } } = more;
  return {
    dot,
    clock: VersionVector.of(dot),
    stamp: stampAt(1_700_000_000_000),
    deleted: false,
    contentType: "text/plain",
    value: Uint8Array.of(118),
    origin: { node: "m1", fallback: false, context: false },
    ...more,
  };
}

/** Covers the versions with `count` births from `first` on. */
export function births(first: number, count: number, runs = [1, 1]): VersionVector {
  return VersionVector.ofLifetimes(
    Array.from({ length: count }, (_, at) => ({ instance: 7, boot: 1, birth: first + at, runs })),
  );
}

export function bodyOf(
  siblings: Sibling[],
  vector = siblings.reduce((all, { clock }) => all.union(clock), VersionVector.EMPTY),
): Uint8Array {
  const writer = new Writer(text);
  encodeState(writer, { siblings: siblings.toSorted(compareSiblings), vector });
  return writer.take();
}
