/**
 * The membership log: a grow-only set of events, each an explicit act of an operator (Dynamo §4.8.1). The ring is
 * computed by replaying (*folding*) these events in order.
 */
import type { Reader, Writer } from "../base/bytes.js";
import { MalformedError } from "../base/bytes.js";
import { readStamp, type Stamp } from "../base/hlc.js";
import { unreachable } from "../base/assert.js";

interface Authored {
  /**
   * The time on the hybrid logical clock of the node that wrote the event. It is later than every event that this node
   * had seen.
   */
  readonly stamp: Stamp;
  /** The 48-bit instance ID of the node that wrote the event. */
  readonly by: number;
  /**
   * The name of the member that the event is about. Partitions are assigned to names, so a member keeps its partitions
   * when its instance (data directory) is replaced.
   */
  readonly name: string;
}

/**
 * A new member joins. The event is ignored if another member has the name. `weight` is a whole number from 1, and
 * members hold data in proportion to it.
 */
export interface Joined extends Authored {
  readonly kind: "joined";
  readonly instance: number;
  readonly zone: string;
  readonly weight: number;
}

/** A member continues with a new, empty data directory, and keeps its partitions. */
export interface Replaced extends Authored {
  readonly kind: "replaced";
  readonly instance: number;
}

/** A planned departure: the target ring gives the member no partitions, but it remains a member until it is removed. */
export interface Leaving extends Authored {
  readonly kind: "leaving";
}

/**
 * Cancels a member's planned departure (`Leaving`). If the member is also removed, the removal wins, whichever of the
 * two events comes first.
 */
export interface Staying extends Authored {
  readonly kind: "staying";
}

/** Removes one instance permanently: neither an event that sorts later nor a new `joined` brings it back. */
export interface Removed extends Authored {
  readonly kind: "removed";
  readonly instance: number;
}

export interface Changed extends Authored {
  readonly kind: "changed";
  readonly zone: string;
  readonly weight: number;
}

export type MembershipEvent = Joined | Replaced | Leaving | Staying | Removed | Changed;

/**
 * The largest weight that a member can have. Weights are whole numbers from 1, and members hold data in proportion to
 * them.
 */
export const WEIGHT_MAX = 1_000_000;
/** The weight of a member that joins without one. */
export const WEIGHT_DEFAULT = 1;

const FORMAT_VERSION = 1;
const KIND_CODES = { joined: 1, replaced: 2, leaving: 3, removed: 4, changed: 5, staying: 6 } as const;

/**
 * Layout: version u8, kind u8, stamp uvarint, by u48, name; then, where the kind has them, instance u48, zone, weight
 * uvarint.
 */
export function encodeMembershipEvent(writer: Writer, event: MembershipEvent): void {
  writer.u8(FORMAT_VERSION);
  writer.u8(KIND_CODES[event.kind]);
  writer.uvarint(event.stamp);
  writer.u48(event.by);
  writer.string(event.name);
  if ("instance" in event) writer.u48(event.instance);
  if ("zone" in event) {
    writer.string(event.zone);
    writer.uvarint(event.weight);
  }
}

/** Reads one event at the reader's offset. Throws {@link MalformedError}. */
export function decodeMembershipEvent(reader: Reader): MembershipEvent {
  const version = reader.u8();
  if (version !== FORMAT_VERSION) throw new MalformedError(`membership event of version ${version}`);
  const kind = reader.u8();
  const authored = { stamp: readStamp(reader), by: reader.u48(), name: reader.string() };
  switch (kind) {
    case KIND_CODES.joined:
      return { kind: "joined", ...authored, instance: reader.u48(), ...decodePlacing(reader) };
    case KIND_CODES.replaced:
      return { kind: "replaced", ...authored, instance: reader.u48() };
    case KIND_CODES.leaving:
      return { kind: "leaving", ...authored };
    case KIND_CODES.staying:
      return { kind: "staying", ...authored };
    case KIND_CODES.removed:
      return { kind: "removed", ...authored, instance: reader.u48() };
    case KIND_CODES.changed:
      return { kind: "changed", ...authored, ...decodePlacing(reader) };
    default:
      throw new MalformedError(`membership event of kind ${kind}`);
  }
}

function decodePlacing(reader: Reader): { zone: string; weight: number } {
  const zone = reader.string();
  const weight = reader.uvarint();
  if (weight < 1 || weight > WEIGHT_MAX) throw new MalformedError(`a weight of ${weight}`);
  return { zone, weight };
}

/** The identity of an event in the log: its stamp and author. */
export function membershipEventId(event: MembershipEvent): string {
  return `${event.stamp}-${event.by}`;
}

/** All fields of an event as one text: equal events give equal texts. */
export function canonicalText(event: MembershipEvent): string {
  return JSON.stringify([event.stamp, event.by, event.kind, event.name, ...detailsOf(event)]);
}

function detailsOf(event: MembershipEvent): readonly (string | number)[] {
  switch (event.kind) {
    case "joined":
      return [event.instance, event.zone, event.weight];
    case "changed":
      return [event.zone, event.weight];
    case "replaced":
    case "removed":
      return [event.instance];
    case "leaving":
    case "staying":
      return [];
    default:
      return unreachable(event);
  }
}

/**
 * The order in which membership events are replayed: by timestamp, then author, then content. Content matters only if
 * an author ever uses a timestamp twice, because members must agree on an order even then.
 */
export function compareEvents(a: MembershipEvent, b: MembershipEvent): number {
  return a.stamp - b.stamp || a.by - b.by || compareTexts(canonicalText(a), canonicalText(b));
}

/** Compares strings by UTF-16 code units, which gives the same order on every machine, unlike a locale's order. */
export function compareTexts(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The events in the order in which they are replayed (`compareEvents`), without duplicates. */
export function orderEvents(events: Iterable<MembershipEvent>): readonly MembershipEvent[] {
  const sorted = [...events].sort(compareEvents);
  return sorted.filter((event, i) => i === 0 || compareEvents(sorted[i - 1] as MembershipEvent, event) !== 0);
}
