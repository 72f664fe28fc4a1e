/**
 * The documents of the runs in this folder. Each text in a booking, in its guest and in its seat names the creation that
 * its writer meant. So a part whose texts differ has got a change that was meant for another one.
 */
import type { Documents, Key } from "@kvorum/client";

export type Part = Record<string, unknown>;

export interface Booking extends Part {
  guest?: Part | undefined;
  seats?: Part[];
  /** A number, which users assign concurrently to make a conflict. */
  price?: number;
}

/** The booking itself, an object in it, and an element with an ID. */
export const PARTS = ["booking", "guest", "seat"] as const;
export type PartName = (typeof PARTS)[number];

/** The member that a story's write adds to a part. */
export const TRACE = "trace";

/** One user's access to one booking. */
export interface Desk {
  readonly documents: Documents<Booking>;
  readonly key: Key;
}

/** Each creation has a member that the other lacks, which a merge of the two would show. */
export function partOf(creation: string): Part {
  return { creation, [`only-${creation}`]: creation };
}

export function seatOf(creation: string): Part {
  return { id: 1, ...partOf(creation) };
}

export function bookingOf(creation: string): Booking {
  return { ...partOf(creation), guest: partOf(creation), seats: [{ id: 0 }, seatOf(creation)], price: 0 };
}

export function partIn(booking: Booking | undefined, name: PartName): Part | undefined {
  return name === "booking" ? booking : name === "guest" ? booking?.guest : booking?.seats?.find(({ id }) => id === 1);
}

/** A copy with the trace in this part, or in the booking if it lacks that part. */
export function traced(booking: Booking, name: PartName): Booking {
  const copy = structuredClone(booking);
  const part = partIn(copy, name) ?? copy;
  part[TRACE] = part.creation ?? true;
  return copy;
}
