/**
 * The frames of a member that errs or lies (I165): its own messages, some of them altered. An alteration knows the structure of a message. It
 * changes one or a few fields, often to a value that another message had in the same field: the state of another key, the answer "absent", another
 * member's name, an epoch or a stamp from the far future. Others are cut off, or get the number of another kind.
 *
 * Not altered are greetings, since only TLS can prove a name (I159), and what any member may do at an operator's request: membership events,
 * assignments, settings of buckets and tokens stay as they are, or become invalid.
 */
import {
  allMessages,
  adminPrefixes,
  assignmentProblem,
  decodeAssignments,
  decodeGossip,
  encodeGossip,
  factProblem,
  FRAME_HEADER_BYTES as HEADER_BYTES,
  MalformedError,
  Reader,
  Writer,
  type Message,
  type Primitives,
  type Rng,
} from "@kvorum/core";

const NUMBERS = [0, 1, 2, 0xff, 0xffff_ffff, 2 ** 40, 2 ** 48 - 1, Number.MAX_SAFE_INTEGER];
const TEXTS = ["", "../..", "a b", "n1", "n2", "n3", "\u0000", "x".repeat(400)];
const GREETINGS: ReadonlySet<string> = new Set(["hello", "proof", "refused", "join", "welcome", "waiting"]);
/** Messages, and items of their lists, that store a state. */
const WRITES: ReadonlySet<string> = new Set(["store", "stores.states[]", "store-hint", "put"]);
/** How many values of each field are remembered, to be used in other messages. */
const REMEMBERED = 32;
const PROTOCOL_AT = 2;
const KIND_AT = 3;
const SIZE_AT = 4;
/** More than there are. */
const KINDS = 80;

export class Distortion {
  readonly #seen = new Map<string, unknown[]>();

  constructor(
    readonly primitives: Primitives,
    readonly partitions: number,
    readonly rng: Rng,
    /** The share of messages that are altered. */
    readonly share: number,
    /** Whether the member has a replica of this key. */
    readonly holds: (id: Uint8Array) => boolean,
  ) {}

  /** The altered frame; undefined if it is sent as it is. */
  alter(frame: Uint8Array): Uint8Array | undefined {
    const { text } = this.primitives;
    const reader = new Reader(text, frame, HEADER_BYTES);
    const message = allMessages.decode(frame[KIND_AT] as number, reader, frame[PROTOCOL_AT]);
    if (GREETINGS.has(message.kind)) return undefined;
    const isGossip = message.kind === "gossip";
    const content = isGossip ? decodeGossip(new Reader(text, message.payload)) : message;
    this.#remember(message.kind, content);
    if (!this.rng.chance(this.share)) return undefined;
    const altered = this.#altered(message.kind, content);
    try {
      const payload = new Writer(text);
      const encoder = allMessages.encoderFor(frame[PROTOCOL_AT] as number);
      encoder.encode(payload, isGossip ? { ...message, payload: this.#gossip(altered) } : (altered as Message));
      return this.#damaged(frame, payload.take());
    } catch {
      // Not even a program that errs could send this: there are no bytes for it.
      return undefined;
    }
  }

  #gossip(altered: unknown): Uint8Array {
    const writer = new Writer(this.primitives.text);
    encodeGossip(writer, altered as Parameters<typeof encodeGossip>[1]);
    return writer.take();
  }

  /** The frame with another payload. Cuts off some frames, and gives some the number of another kind. */
  #damaged(frame: Uint8Array, payload: Uint8Array): Uint8Array {
    const kept = this.rng.chance(0.1) ? this.rng.below(payload.length + 1) : payload.length;
    const damaged = new Uint8Array(HEADER_BYTES + kept);
    damaged.set(frame.subarray(0, HEADER_BYTES));
    damaged.set(payload.subarray(0, kept), HEADER_BYTES);
    new DataView(damaged.buffer).setUint32(SIZE_AT, kept);
    if (this.rng.chance(0.05)) damaged[KIND_AT] = this.rng.below(KINDS);
    return damaged;
  }

  #remember(place: string, value: unknown): void {
    if (value === undefined || value === null) return;
    if (typeof value === "object" && !(value instanceof Uint8Array)) {
      for (const [name, part] of partsOf(value)) this.#remember(placeOf(place, value, name), part);
      return;
    }
    const seen = this.#seen.getOrInsert(place, []);
    const copy = value instanceof Uint8Array ? value.slice() : value;
    if (seen.length < REMEMBERED) seen.push(copy);
    else seen[this.rng.below(REMEMBERED)] = copy;
  }

  #altered(place: string, value: unknown): unknown {
    const { rng } = this;
    if (Array.isArray(value)) return this.#alteredList(place, value);
    if (typeof value === "object" && value !== null && !(value instanceof Uint8Array)) {
      const parts = partsOf(value).filter(([name]) => name !== "kind");
      if (parts.length === 0) return value;
      const [name, part] = rng.pick(parts);
      const changed = { ...value, [name]: this.#altered(placeOf(place, value, name), part) };
      const more = rng.chance(0.3) ? (this.#altered(place, changed) as object) : changed;
      return isAdministration(this.primitives, more) || this.#isWrite(place, value, more) ? value : more;
    }
    const seen = this.#seen.get(place) ?? [];
    if (seen.length > 0 && rng.chance(0.5)) return rng.pick(seen);
    switch (typeof value) {
      case "boolean":
        return !value;
      case "number":
        return rng.chance(0.5) ? value + rng.pick([-1, 1, 1, 2, 1_000]) : rng.pick(NUMBERS);
      case "bigint":
        return rng.chance(0.5) ? value ^ (1n << BigInt(rng.below(64))) : 0n;
      case "string":
        return rng.pick(TEXTS);
      default:
        return value instanceof Uint8Array ? this.#alteredBytes(value) : value;
    }
  }

  /** Whether this asks a replica to store something under a key of which the member has none itself. */
  #isWrite(place: string, ...messages: readonly object[]): boolean {
    if (!WRITES.has(place)) return false;
    return messages.some((each) => "id" in each && each.id instanceof Uint8Array && !this.holds(each.id));
  }

  #alteredList(place: string, list: readonly unknown[]): unknown[] {
    const at = this.rng.below(list.length);
    if (list.length === 0) return [];
    switch (this.rng.below(4)) {
      case 0:
        return list.toSpliced(at, 1);
      case 1:
        return list.toSpliced(at, 0, list[this.rng.below(list.length)]);
      default:
        return list.with(at, this.#altered(`${place}[]`, list[at]));
    }
  }

  #alteredBytes(bytes: Uint8Array): Uint8Array {
    const { rng } = this;
    const at = rng.below(bytes.length + 1);
    if (at === bytes.length || rng.chance(0.2)) return bytes.slice(0, at);
    const changed = bytes.slice();
    changed[at] = rng.chance(0.5) ? (bytes[at] as number) ^ (1 << rng.below(8)) : rng.below(256);
    return this.#areAssignments(bytes) && this.#areAssignments(changed) ? bytes : changed;
  }

  #areAssignments(bytes: Uint8Array): boolean {
    try {
      const all = decodeAssignments(this.primitives.text, bytes);
      return all.length > 0 && all.every((each) => assignmentProblem(each, this.partitions) === undefined);
    } catch (error) {
      if (error instanceof MalformedError) return false;
      throw error;
    }
  }
}

function partsOf(value: object): [string, unknown][] {
  return Array.isArray(value) ? value.map((each) => ["[]", each]) : Object.entries(value);
}

/** Where a field lies. The values of gossiped entries are told apart by their keys, so that one entry gets the value of another of the same sort. */
function placeOf(place: string, owner: object, name: string): string {
  if (name === "[]") return `${place}[]`;
  const key = name === "value" && "key" in owner ? `:${String(owner.key).split("/").slice(0, 2).join("/")}` : "";
  return `${place}.${name}${key}`;
}

/** Whether this is a gossiped entry with which a member could administer the cluster. */
function isAdministration(primitives: Primitives, value: object): boolean {
  if (!("key" in value && "value" in value && value.value instanceof Uint8Array)) return false;
  const { key } = value;
  if (typeof key !== "string" || !adminPrefixes.some((prefix) => key.startsWith(prefix))) return false;
  return factProblem(primitives, key, value.value) === undefined;
}
