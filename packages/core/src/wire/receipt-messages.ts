/** Messages by which members search and copy each other's journals of receipts (decision 81). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { NO_STAMP, readStamp, type Stamp } from "../base/hlc.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

/** Of a write to an available key, of an operation on a register, and a result that is too long for the latter. */
export const receiptKinds = ["dot", "ballot", "answer"] as const;
export type ReceiptKind = (typeof receiptKinds)[number];

/** A moment in the past: by the sender's wall clock, and how long ago it was at least. */
export interface Aged {
  readonly atMs: number;
  readonly ageMs: number;
}

/** Asks for a key's receipts with these ids, from its state and from the journal. */
export interface FindReceipts {
  readonly kind: "find-receipts";
  readonly id: Uint8Array;
  readonly of: ReceiptKind;
  readonly ids: readonly Uint8Array[];
  /** Only from members of release 0.4: the deletion of a register's bucket. A later state is not searched, so that each receipt in the reply is final. */
  readonly deletedAt?: Stamp | undefined;
}

export interface ReceiptsReply {
  readonly kind: "receipts-reply";
  readonly receipts: readonly Uint8Array[];
  /** The sender may lack receipts that were made until then. */
  readonly horizon: Aged | undefined;
  /** For registers: the sender is no owner that may vote, at least for now, so it counts for no majority. */
  readonly abstains?: true;
}

export interface ExcerptPage extends Aged {
  readonly of: ReceiptKind;
  readonly entries: Uint8Array;
}

/** Some of a partition's receipts. */
export interface Excerpt {
  readonly pages: readonly ExcerptPage[];
  readonly horizons: readonly (Aged & { readonly of: ReceiptKind })[];
  /** The number of the last page, after which the next excerpt begins. */
  readonly last: number;
  readonly more: boolean;
}

export interface PullExcerpt {
  readonly kind: "pull-excerpt";
  readonly partition: number;
  readonly after: number;
}

export interface ExcerptReply extends Excerpt {
  readonly kind: "excerpt-reply";
}

/** Answered by `stored`. */
export interface StoreExcerpt extends Excerpt {
  readonly kind: "store-excerpt";
  readonly partition: number;
}

/** More than the operations of one round. */
const IDS_MAX = 4_096;

export const receiptMessages = {
  "find-receipts": request<FindReceipts>({
    number: 202,
    protocol: ({ deletedAt }) => (deletedAt === undefined ? 3 : 4),
    size: "list",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write(writer, message) {
      writer.blob(message.id);
      writeOneOf(writer, receiptKinds, message.of);
      writeList(writer, message.ids, (id) => writer.blob(id));
      if (message.deletedAt !== undefined) writer.uvarint(message.deletedAt);
    },
    read: (reader) => ({
      kind: "find-receipts",
      id: reader.blob(),
      of: readOneOf(reader, receiptKinds),
      ids: readList(reader, () => reader.blob(), IDS_MAX),
      ...(reader.remaining > 0 && { deletedAt: readDeletion(reader) }),
    }),
  }),
  "receipts-reply": reply<ReceiptsReply>({
    number: 203,
    protocol: 3,
    size: "any",
    write(writer, { receipts, horizon, abstains }) {
      writeList(writer, receipts, (receipt) => writer.blob(receipt));
      writeFlags(writer, horizon !== undefined, abstains === true);
      if (horizon !== undefined) writeAged(writer, horizon);
    },
    read(reader) {
      const receipts = readList(reader, () => reader.blob());
      const has = readFlags(reader, 2);
      const horizon = has(0) ? readAged(reader) : undefined;
      return { kind: "receipts-reply", receipts, horizon, ...(has(1) && { abstains: true }) };
    },
  }),
  "pull-excerpt": request<PullExcerpt>({
    number: 204,
    protocol: 3,
    size: "small",
    carries: "no-state",
    check: ({ partition }, valid) => valid.partition(partition),
    write(writer, message) {
      writer.u16(message.partition);
      writer.uvarint(message.after);
    },
    read: (reader) => ({ kind: "pull-excerpt", partition: reader.u16(), after: reader.uvarint() }),
  }),
  "excerpt-reply": reply<ExcerptReply>({
    number: 205,
    protocol: 3,
    size: "any",
    write: writeExcerpt,
    read: (reader) => ({ kind: "excerpt-reply", ...readExcerpt(reader) }),
  }),
  "store-excerpt": request<StoreExcerpt>({
    number: 206,
    protocol: 3,
    size: "any",
    carries: "no-state",
    check: ({ partition }, valid) => valid.partition(partition),
    write(writer, message) {
      writer.u16(message.partition);
      writeExcerpt(writer, message);
    },
    read: (reader) => ({ kind: "store-excerpt", partition: reader.u16(), ...readExcerpt(reader) }),
  }),
};

function readDeletion(reader: Reader): Stamp {
  const stamp = readStamp(reader);
  if (stamp === NO_STAMP) throw new MalformedError("a deletion without a stamp");
  return stamp;
}

function writeAged(writer: Writer, { atMs, ageMs }: Aged): void {
  writer.u48(atMs);
  writer.u48(ageMs);
}

function readAged(reader: Reader): Aged {
  return { atMs: reader.u48(), ageMs: reader.u48() };
}

function writeExcerpt(writer: Writer, { pages, horizons, last, more }: Excerpt): void {
  const writeHead = (head: Excerpt["horizons"][number]): void => {
    writeOneOf(writer, receiptKinds, head.of);
    writeAged(writer, head);
  };
  writeList(writer, pages, (page) => {
    writeHead(page);
    writer.blob(page.entries);
  });
  writeList(writer, horizons, writeHead);
  writer.uvarint(last);
  writeFlags(writer, more);
}

function readExcerpt(reader: Reader): Excerpt {
  const readHead = (): Excerpt["horizons"][number] => ({ of: readOneOf(reader, receiptKinds), ...readAged(reader) });
  return {
    pages: readList(reader, () => ({ ...readHead(), entries: reader.blob() })),
    horizons: readList(reader, readHead, receiptKinds.length),
    last: reader.uvarint(),
    more: readFlags(reader, 1)(0),
  };
}
