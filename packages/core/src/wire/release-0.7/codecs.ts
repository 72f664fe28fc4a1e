/**
 * Messages in the form that nodes and clients of release 0.7 read and write. Most kinds have the same bytes as in
 * protocol 8. This folder has the rest, and nothing outside it knows how they differ (design/formats/frame.md).
 */
import type { Reader, Writer } from "../../base/bytes.js";

/** How one kind of message differs in release 0.7. */
export interface Form<M> {
  write(this: void, writer: Writer, message: M): void;
  read(this: void, reader: Reader): M;
}

export type Forms<Message extends { readonly kind: string }> = {
  readonly [Kind in Message["kind"]]?: Form<Extract<Message, { readonly kind: Kind }>>;
};

export interface Differences<Message extends { readonly kind: string }> {
  readonly forms: Forms<Message>;
  /** The readers of the requests that a client of release 0.7 sends in yet another form before it is greeted. */
  readonly early?: { readonly [Kind in Message["kind"]]?: (reader: Reader) => Message };
}
