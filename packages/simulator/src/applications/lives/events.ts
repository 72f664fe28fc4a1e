/** The columns of the table: what can happen to a value between a user's read and write. */
import { bookingOf, partOf, seatOf, type Booking, type Desk, type PartName } from "./bookings.js";

/** What an event can do besides the calls of the client. */
export interface Stage extends Desk {
  /** Writes the key as an import does. */
  restore(value: Booking): Promise<void>;
  /** Writes the missing key, in one of the ways that programs have. */
  create(value: Booking): Promise<void>;
}

export interface LifeEvent {
  readonly name: string;
  /** How the booking begins, if it is not there without an expiry. */
  readonly start?: "missing" | "expiring";
  /** The part that it ends, and the creation that this part has afterwards. */
  readonly ends?: PartName;
  readonly successor?: string;
  /** The steps, between which the cluster may collect its tombstones. */
  readonly first?: (stage: Stage) => Promise<unknown>;
  readonly second?: (stage: Stage) => Promise<unknown>;
}

export const OLD = "ada";
export const NEW = "eve";

const remove = ({ documents, key }: Stage): Promise<unknown> => documents.delete(key);
const purge = ({ documents, key }: Stage): Promise<unknown> => documents.delete(key, { purge: true });
const create = (stage: Stage): Promise<unknown> => stage.create(bookingOf(NEW));

function changing(fields: Booking): (stage: Stage) => Promise<unknown> {
  return ({ documents, key }) => documents.update(key, (booking) => ({ ...booking, ...fields }));
}

/** Two users assign the price concurrently. */
export async function dispute({ documents, key }: Desk): Promise<void> {
  const reads = [await documents.get(key), await documents.get(key)];
  for (const [at, base] of reads.entries()) await documents.put(key, { ...base?.value, price: 10 + at }, { base });
}

const WHOLE = { ends: "booking" } as const;
const ANEW = { ...WHOLE, successor: NEW } as const;
const withoutGuest = changing({ guest: undefined });
const withoutSeat = changing({ seats: [{ id: 0 }] });

export const EVENTS: readonly LifeEvent[] = [
  { name: "created", start: "missing", first: (stage) => stage.create(bookingOf(OLD)) },
  { name: "removed", ...WHOLE, first: remove },
  { name: "created again", ...ANEW, first: remove, second: create },
  { name: "expired", start: "expiring", ...WHOLE },
  { name: "created after its expiry", start: "expiring", ...ANEW, second: create },
  { name: "purged", ...WHOLE, first: purge },
  { name: "created after a purge", ...ANEW, first: purge, second: create },
  { name: "restored", first: (stage) => stage.restore({ ...bookingOf(OLD), price: 5 }) },
  { name: "restored after a delete", ...ANEW, first: remove, second: (stage) => stage.restore(bookingOf(NEW)) },
  { name: "in conflict", first: dispute },
  { name: "object removed", ends: "guest", first: withoutGuest },
  {
    name: "object created again",
    ends: "guest",
    successor: NEW,
    first: withoutGuest,
    second: changing({ guest: partOf(NEW) }),
  },
  { name: "element removed", ends: "seat", first: withoutSeat },
  {
    name: "element created again",
    ends: "seat",
    successor: NEW,
    first: withoutSeat,
    second: changing({ seats: [{ id: 0 }, seatOf(NEW)] }),
  },
];
