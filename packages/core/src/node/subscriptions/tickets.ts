/**
 * A *ticket* names one delivery of a change. It says which state was delivered, so that any later leader can tell what
 * to do when a worker reports on it too late.
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { Reader, Writer, type TextCodec } from "../../base/bytes.js";
import { unlessMalformed } from "../../base/json-shape.js";
import { blob, fields, u32, u64, uvarint, type ValueOf } from "../../wire/fields.js";

const ticket = fields({
  /** The leader's run, and the ticket's number within it. */
  run: u32,
  serial: uvarint,
  /** What the handler has got: see `identityOf`. */
  identity: u64,
  /** The key. It is empty in the ticket of the notice that the subscription starts over. */
  id: blob,
});
export type Ticket = ValueOf<typeof ticket>;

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
