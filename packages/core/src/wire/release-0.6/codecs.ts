/**
 * Messages in the form that nodes and clients of release 0.6 read and write. Most kinds have the same bytes as in
 * protocol 7. This folder has the rest, and nothing outside it knows how they differ (design/formats/frame.md).
 *
 * That release marks each frame with the protocol version in which its kind of message last changed, 2 to 6, and some
 * of its decoders depend on that number.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import type { Descriptor, Sender } from "../descriptor.js";
import type { Field, Flagged } from "../fields.js";

/** The protocol version in the frames of all kinds that name no other. */
export const BASE_PROTOCOL = 2;

/** How one kind of message differs in release 0.6. Each part that is missing is as in protocol 7. */
export interface Form<M> {
  protocol?(this: void, message: M): number;
  /** The number of the kind as which the message is sent. */
  number?(this: void, message: M): number;
  write?(this: void, writer: Writer, message: M): void;
  /** Reads the frames with this kind's number. */
  read?(this: void, reader: Reader): { readonly kind: string };
}

export type Forms<Message extends { readonly kind: string }> = {
  readonly [Kind in Message["kind"]]?: Form<Extract<Message, { readonly kind: Kind }>>;
};

export interface Differences<Message extends { readonly kind: string }> {
  readonly forms: Forms<Message>;
  /** The readers of the requests between members that protocol 7 no longer has, by their numbers. */
  readonly ownKinds: ReadonlyMap<number, (reader: Reader) => Message>;
}

export class Release06<Message extends { readonly kind: string }> {
  readonly #descriptors: Readonly<Record<string, Descriptor<Message>>>;
  readonly #forms: Readonly<Record<string, Form<Message> | undefined>>;
  readonly #ownKinds: Differences<Message>["ownKinds"];
  readonly #readers: (Form<Message>["read"] | undefined)[] = [];

  constructor(descriptors: Readonly<Record<string, Descriptor<Message>>>, { forms, ownKinds }: Differences<Message>) {
    this.#descriptors = descriptors;
    this.#forms = forms as Readonly<Record<string, Form<Message>>>;
    this.#ownKinds = ownKinds;
    for (const [kind, { number }] of Object.entries(descriptors)) this.#readers[number] = this.#forms[kind]?.read;
    for (const [number, read] of ownKinds) this.#readers[number] = read;
  }

  encode(writer: Writer, message: Message): number {
    const descriptor = this.#descriptors[message.kind] as Descriptor<Message>;
    const form = this.#forms[message.kind];
    (form?.write ?? descriptor.write)(writer, message);
    return form?.number?.(message) ?? descriptor.number;
  }

  protocolOf(message: Message): number {
    return this.#forms[message.kind]?.protocol?.(message) ?? BASE_PROTOCOL;
  }

  /** Undefined if the kind with this number has the same bytes as in protocol 7. */
  readerOf(number: number): ((reader: Reader) => Message) | undefined {
    return this.#readers[number] as ((reader: Reader) => Message) | undefined;
  }

  /** Adds the kinds that only release 0.6 has to the frames that `sender` may send. */
  allowOwnKinds(sender: Sender, frameBytesMax: (number | undefined)[]): void {
    if (sender === "member") for (const number of this.#ownKinds.keys()) frameBytesMax[number] = Infinity;
  }
}

/** The form of a kind that has the same bytes as in protocol 7, in a frame of this protocol version. */
export function inProtocol(version: number): Form<unknown> {
  return { protocol: () => version };
}

/** The form of a kind whose bytes are those of `field`. */
export function formOf<M extends object>(kind: string, field: Field<M>): Pick<Form<M>, "write" | "read"> {
  return { write: field.write, read: (reader) => Object.assign({ kind }, field.read(reader)) };
}

/** An optional last field without a flag. It is written if it is set, and read if the message has bytes left. */
export function trailing<T>({ isSet, body, unset }: Flagged<T>): Field<T> {
  return {
    write(writer, value) {
      if (isSet(value)) body.write(writer, value);
    },
    read: (reader) => (reader.remaining > 0 ? body.read(reader) : unset),
  };
}
