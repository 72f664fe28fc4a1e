/** What two sites say to each other. Both ends send and receive in the same way (docs/formats/link.md). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { readList, readOneOf, writeList, writeOneOf } from "../wire/codec-parts.js";
import { directoryLimits, readTold, writeTold, type ToldInstance } from "./directory.js";
import { readCursor, readNumber, writeCursor, writeNumber, type Cursor, type FeedEntry } from "./feed.js";
import { linkLimits } from "./limits.js";
import { EMPTY_GREETING, GREETING_DEFAULTS, haltStates, type Greeting, type Halt } from "./pairing.js";
import { parseLike } from "./shapes.js";

/** Transports agree on this name before the first frame. */
export const LINK_PROTOCOL = "kvorum-link.1";

/** What a site knows of the messages. 1 is release 0.3, and 2 adds pieces, spans and `held`. */
export const LINK_REVISION = 2;

/** The digest is 0 if members have named different states. A size of 0 only asks whether the state is wanted. */
export type Offered = Omit<FeedEntry, "number">;

interface Fields {
  /** The caller's comes first. One with an empty `side.link` only asks for the other's. */
  hello: { greeting: Greeting; wallMs: number; revision?: number };
  /** The position that the sender has saved of the receiver's feeds. */
  resume: { cursors: readonly Cursor[] };
  /** That position fits the feeds. States flow when both have said so. */
  ready: object;
  halt: Halt;
  offer: { batch: number; keys: readonly Offered[] };
  /** The places in the offer of the states that a majority of the owners lacks. */
  wanted: { batch: number; places: readonly number[] };
  /**
   * One for each of those places; empty where there is nothing to store. `kept`: the digests of those that a majority of the
   * sender's owners has on disk. They need not be offered back.
   */
  states: { batch: number; bodies: readonly Uint8Array[]; kept?: readonly bigint[] };
  /** One for each of those places; empty where all went well. */
  stored: { batch: number; problems: readonly string[] };
  /**
   * Also the heartbeat. It has the cursors that have moved, and the instances that are members no more. `completeMs`: on
   * the sender's monotonic clock, until when its writes have crossed, or 0.
   */
  checkpoint: { cursors: readonly Cursor[]; gone: readonly number[]; completeMs: number; keysLeft: number };
  saved: { wallMs: number; monotonicMs: number };
  /** All at first, and then those that are new. */
  sites: { instances: readonly ToldInstance[] };
  /** The next bytes of a large `states`, so that other messages can pass it. `batch` counts the pieces. */
  piece: { batch: number; bytes: Uint8Array };
  got: { batch: number };
  /** The first keys that the sender holds back as too large for the connection, for the receiver's status. Sent when they change. */
  held: { keys: readonly Offered[] };
}

export type LinkMessage<Kind extends keyof Fields = keyof Fields> = {
  [Each in Kind]: Readonly<{ kind: Each } & Fields[Each]>;
}[Kind];

interface Codec<T> {
  write(writer: Writer, message: T): void;
  read(reader: Reader): T;
}

const TEXT_CHARS_MAX = 500;

const offered: Codec<Offered> = {
  write(writer, { id, digest, bytes }) {
    writer.blob(id);
    writer.u64(digest);
    writer.uvarint(bytes);
  },
  read: (reader) => ({ id: reader.blob(), digest: reader.u64(), bytes: reader.uvarint() }),
};

/** Append only: a message begins with its kind's place here. */
const codecs: { [Kind in keyof Fields]: Codec<Fields[Kind]> } = {
  hello: {
    write(writer, { greeting, wallMs, revision }) {
      writer.string(JSON.stringify({ ...greeting, revision }));
      writer.u48(wallMs);
    },
    read(reader) {
      const example = { ...EMPTY_GREETING, revision: 0 };
      const { revision, ...greeting } = parseLike(example, reader.string(), { ...GREETING_DEFAULTS, revision: 1 });
      return { greeting, revision, wallMs: reader.u48() };
    },
  },
  resume: {
    write(writer, { cursors }) {
      writeCursors(writer, cursors);
      writeSpans(writer, cursors);
    },
    read: (reader) => ({ cursors: withSpans(reader, readCursors(reader)) }),
  },
  ready: { write: () => {}, read: () => ({}) },
  halt: {
    write(writer, { state, reason }) {
      writeOneOf(writer, haltStates, state);
      writer.string(plainText(reason));
    },
    read: (reader) => ({ state: readOneOf(reader, haltStates), reason: plainText(reader.string()) }),
  },
  offer: ofBatch<"keys", Offered>("keys", offered),
  wanted: ofBatch<"places", number>("places", {
    write: (writer, place) => writer.uvarint(place),
    read: (reader) => reader.uvarint(),
  }),
  states: {
    write(writer, { batch, bodies, kept = [] }) {
      writer.uvarint(batch);
      writeList(writer, bodies, (body) => writer.blob(body));
      writeList(writer, kept, (digest) => writer.u64(digest));
    },
    read: (reader) => ({
      batch: reader.uvarint(),
      bodies: readList(reader, () => reader.blob(), linkLimits.batchKeysMax),
      kept: readList(reader, () => reader.u64(), linkLimits.batchKeysMax),
    }),
  },
  stored: ofBatch<"problems", string>("problems", {
    write: (writer, problem) => writer.string(plainText(problem)),
    read: (reader) => plainText(reader.string()),
  }),
  checkpoint: {
    write(writer, { cursors, gone, completeMs, keysLeft }) {
      writeCursors(writer, cursors);
      writeList(writer, gone, (instance) => writer.u48(instance));
      writer.u48(completeMs);
      writer.u48(keysLeft);
      writeSpans(writer, cursors);
    },
    read(reader) {
      const [cursors, gone] = [readCursors(reader), readList(reader, () => reader.u48(), linkLimits.cursorsMax)];
      return { gone, completeMs: reader.u48(), keysLeft: reader.u48(), cursors: withSpans(reader, cursors) };
    },
  },
  saved: {
    write(writer, { wallMs, monotonicMs }) {
      writer.u48(wallMs);
      writer.u48(monotonicMs);
    },
    read: (reader) => ({ wallMs: reader.u48(), monotonicMs: reader.u48() }),
  },
  sites: {
    write: (writer, { instances }) => writeList(writer, instances, (each) => writeTold(writer, each)),
    read: (reader) => ({ instances: readList(reader, () => readTold(reader), directoryLimits.ofLinkMax) }),
  },
  piece: {
    write(writer, { batch, bytes }) {
      writer.uvarint(batch);
      writer.blob(bytes);
    },
    read: (reader) => ({ batch: reader.uvarint(), bytes: reader.blob() }),
  },
  got: { write: (writer, { batch }) => writer.uvarint(batch), read: (reader) => ({ batch: reader.uvarint() }) },
  held: {
    write: (writer, { keys }) => writeList(writer, keys, (key) => offered.write(writer, key)),
    read: (reader) => ({ keys: readList(reader, () => offered.read(reader), linkLimits.failedKeysShown) }),
  },
};

const kinds = Object.keys(codecs) as (keyof Fields)[];

export function writeLinkMessage(writer: Writer, message: LinkMessage): void {
  writeOneOf(writer, kinds, message.kind);
  (codecs[message.kind] as Codec<LinkMessage>).write(writer, message);
}

/** @throws MalformedError */
export function readLinkMessage(reader: Reader): LinkMessage {
  const kind = readOneOf(reader, kinds);
  if (kind !== "states" && reader.remaining > linkLimits.messageBytesMax)
    throw new MalformedError(`too long a ${kind}`);
  const fields = codecs[kind].read(reader);
  reader.finish();
  return { kind, ...fields } as LinkMessage;
}

export function writeCursors(writer: Writer, cursors: readonly Cursor[]): void {
  writeList(writer, cursors, (cursor) => writeCursor(writer, cursor));
}

export function readCursors(reader: Reader): Cursor[] {
  return readList(reader, () => readCursor(reader), linkLimits.cursorsMax);
}

/** The last field behind cursors, where release 0.3 does not look. Each bound is its distance from the one before. */
export function writeSpans(writer: Writer, cursors: readonly Cursor[]): void {
  if (cursors.every(({ spans }) => spans === undefined)) return;
  let left: number = linkLimits.spansMax;
  for (const { spans = [] } of cursors) {
    let before = 0n;
    writeList(writer, spans.slice(0, left), ({ after, last }) => {
      for (const bound of [after, last]) {
        const isNear = bound > before && bound - before < 2n ** 32n;
        writer.uvarint(isNear ? Number(bound - before) : 0);
        if (!isNear) writeNumber(writer, bound);
        before = bound;
      }
    });
    left = Math.max(0, left - spans.length);
  }
}

export function withSpans(reader: Reader, cursors: Cursor[]): Cursor[] {
  if (reader.remaining === 0) return cursors;
  let left: number = linkLimits.spansMax;
  return cursors.map((cursor) => {
    let before = 0n;
    const bound = (distance = reader.uvarint()): bigint =>
      (before = distance === 0 ? readNumber(reader) : before + BigInt(distance));
    const spans = readList(reader, () => ({ after: bound(), last: bound() }), left);
    left -= spans.length;
    if (spans.some(({ after, last }, at) => last <= after || last > cursor.end || after < (spans[at - 1]?.last ?? 0n)))
      throw new MalformedError("spans that no feed has");
    return spans.length === 0 ? cursor : { ...cursor, spans };
  });
}

/** The room that the states of these keys get. They may have grown since they were offered. One that is too large gets no room. */
export function roomFor(keys: readonly Offered[]): number {
  const bytes = keys.reduce((sum, each) => sum + (each.bytes > linkLimits.stateMax.bytes ? 0 : each.bytes), 0);
  return bytes + Math.ceil(bytes / 4) + 4_096;
}

/** Another site's words reach terminals and logs. */
export function plainText(text: string, charsMax = TEXT_CHARS_MAX): string {
  return text.slice(0, charsMax).replace(/[\p{Cc}\p{Cs}]/gu, " ");
}

function ofBatch<Name extends string, T>(
  name: Name,
  item: Codec<T>,
): Codec<{ batch: number } & Record<Name, readonly T[]>> {
  return {
    write(writer, message) {
      writer.uvarint(message.batch);
      writeList(writer, message[name], (each) => item.write(writer, each));
    },
    read(reader) {
      const [batch, items] = [reader.uvarint(), readList(reader, () => item.read(reader), linkLimits.batchKeysMax)];
      return { batch, ...({ [name]: items } as Record<Name, T[]>) };
    },
  };
}
