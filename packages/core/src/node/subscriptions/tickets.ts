/**
 * A *ticket* names one delivery of a change. It says which state was delivered, so that any later leader can tell what
 * to do when a worker reports on it too late.
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { unlessMalformed } from "../../base/json-shape.js";
import type { Primitives } from "../../base/primitives.js";
import { blob, fields, u32, u64, uvarint, type ValueOf } from "../../wire/fields.js";

const ticket = fields({
  /** The leader's run. `serial` is the ticket's number within it, plus its mark times `NUMBERS`. */
  run: u32,
  serial: uvarint,
  /** What the handler has got: see `identityOf`. */
  identity: u64,
  /** The key. It is empty in the ticket of the notice that the subscription starts over. */
  id: blob,
});
export type Ticket = ValueOf<typeof ticket>;

/** How many tickets one run of a leader can issue. */
export const NUMBERS = 2 ** 32;

export function numberOf({ serial }: Ticket): number {
  return serial % NUMBERS;
}

/**
 * A ticket's *mark* is a hash of what must still hold for a late report to finish its change: the subscription's pass,
 * and `repeats`, the feed entries that had asked for another delivery of the key when it was read.
 */
export function markOf(
  primitives: Primitives,
  { name, pass }: { readonly name: string; readonly pass: number },
  repeats: readonly bigint[] = [],
): number {
  const writer = new Writer(primitives.text);
  writer.string([name, pass, ...repeats.map(String).sort()].join());
  return 1 + Number(primitives.hash64(writer.view()) % (2n ** 21n - 1n));
}

export function hasMark({ serial }: Ticket, mark: number): boolean {
  return Math.floor(serial / NUMBERS) === mark;
}

export function ticketText(text: TextCodec, value: Ticket): string {
  const writer = new Writer(text, 64);
  ticket.write(writer, value);
  return encodeBase64url(writer.view());
}

export function parseTicket(text: TextCodec, given: string): Ticket | undefined {
  const bytes = decodeBase64url(given);
  return unlessMalformed(() => {
    const reader = new Reader(text, bytes ?? new Uint8Array());
    const value = ticket.read(reader);
    reader.finish();
    return value;
  });
}
