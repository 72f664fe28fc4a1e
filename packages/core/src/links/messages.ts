/** What two sites say to each other. Both ends send and receive in the same way (docs/formats/link.md). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { readList, writeList } from "../wire/codec-parts.js";
import {
  blob,
  fields,
  list,
  mapped,
  oneOf,
  string,
  u48,
  u64,
  uvarint,
  type Field,
  type ValueOf,
} from "../wire/fields.js";
import { directoryLimits, readTold, writeTold } from "./directory.js";
import { feedCursor, feedNumber, type Cursor } from "./feed.js";
import { linkLimits } from "./limits.js";
import { EMPTY_GREETING, GREETING_DEFAULTS, haltStates, type Greeting } from "./pairing.js";
import { parseLike } from "./shapes.js";

/** Transports agree on this name before the first frame. */
export const LINK_PROTOCOL = "kvorum-link.1";

/** What a site knows of the messages. 1 is release 0.3, and 2 adds pieces, spans and `held`. */
export const LINK_REVISION = 2;

const TEXT_CHARS_MAX = 500;
const { batchKeysMax, cursorsMax, failedKeysShown } = linkLimits;

/** The digest is 0 if members have named different states. A size of 0 only asks whether the state is wanted. */
const offered = fields({ id: blob, digest: u64, bytes: uvarint });
export type Offered = ValueOf<typeof offered>;

const text = mapped(string, plainText, plainText);
export const cursorList = list(feedCursor, cursorsMax);

const hello: Field<{ greeting: Greeting; wallMs: number; revision?: number }> = {
  write(writer, { greeting, wallMs, revision }) {
    writer.string(JSON.stringify({ ...greeting, revision }));
    writer.u48(wallMs);
  },
  read(reader) {
    const example = { ...EMPTY_GREETING, revision: 0 };
    const { revision, ...greeting } = parseLike(example, reader.string(), { ...GREETING_DEFAULTS, revision: 1 });
    return { greeting, revision, wallMs: reader.u48() };
  },
};

/** Append only: a message begins with its kind's place here. */
const messages = {
  /** The caller's comes first. One with an empty `side.link` only asks for the other's. */
  hello,
  /** The position that the sender has saved of the receiver's feeds. */
  resume: endingWithSpans(fields({ cursors: cursorList })),
  /** That position fits the feeds. States flow when both have said so. */
  ready: fields({}),
  halt: fields({ state: oneOf(haltStates), reason: text }),
  offer: fields({ batch: uvarint, keys: list(offered, batchKeysMax) }),
  /** The places in the offer of the states that a majority of the owners lacks. */
  wanted: fields({ batch: uvarint, places: list(uvarint, batchKeysMax) }),
  states: fields({
    batch: uvarint,
    /** One for each of those places; empty where there is nothing to store. */
    bodies: list(blob, batchKeysMax),
    /** The digests of those that a majority of the sender's owners has on disk. They need not be offered back. */
    kept: mapped(
      list(u64, batchKeysMax),
      (kept: readonly bigint[] | undefined) => kept ?? [],
      (kept) => kept,
    ),
  }),
  /** One for each of those places; empty where all went well. */
  stored: fields({ batch: uvarint, problems: list(text, batchKeysMax) }),
  /** Also the heartbeat. */
  checkpoint: endingWithSpans(
    fields({
      /** Those that have moved. */
      cursors: cursorList,
      /** The instances that are members no more. */
      gone: list(u48, cursorsMax),
      /** On the sender's monotonic clock, until when its writes have crossed, or 0. */
      completeMs: u48,
      keysLeft: u48,
    }),
  ),
  saved: fields({ wallMs: u48, monotonicMs: u48 }),
  /** All at first, and then those that are new. */
  sites: fields({ instances: list({ write: writeTold, read: readTold }, directoryLimits.ofLinkMax) }),
  /** The next bytes of a large `states`, so that other messages can pass it. `batch` counts the pieces. */
  piece: fields({ batch: uvarint, bytes: blob }),
  got: fields({ batch: uvarint }),
  /** The first keys that the sender holds back as too large for the connection, for the receiver's status. Sent when they change. */
  held: fields({ keys: list(offered, failedKeysShown) }),
};

type LinkKind = keyof typeof messages;
export type LinkMessage<Kind extends LinkKind = LinkKind> = {
  [Each in Kind]: Readonly<{ kind: Each } & ValueOf<(typeof messages)[Each]>>;
}[Kind];

const linkKind = oneOf(Object.keys(messages) as LinkKind[]);

export function writeLinkMessage(writer: Writer, message: LinkMessage): void {
  linkKind.write(writer, message.kind);
  (messages[message.kind] as Field<object>).write(writer, message);
}

/** @throws MalformedError */
export function readLinkMessage(reader: Reader): LinkMessage {
  const kind = linkKind.read(reader);
  if (kind !== "states" && reader.remaining > linkLimits.messageBytesMax)
    throw new MalformedError(`too long a ${kind}`);
  const message = { kind, ...messages[kind].read(reader) };
  reader.finish();
  return message as LinkMessage;
}

/** Adds the spans of the cursors behind all other fields. */
export function endingWithSpans<T extends { readonly cursors: readonly Cursor[] }>(field: Field<T>): Field<T> {
  return {
    write(writer, value) {
      field.write(writer, value);
      writeSpans(writer, value.cursors);
    },
    read(reader) {
      const value = field.read(reader);
      return { ...value, cursors: withSpans(reader, value.cursors) };
    },
  };
}

/** The last field behind cursors, where release 0.3 does not look. Each bound is its distance from the one before. */
function writeSpans(writer: Writer, cursors: readonly Cursor[]): void {
  if (cursors.every(({ spans }) => spans === undefined)) return;
  let left: number = linkLimits.spansMax;
  for (const { spans = [] } of cursors) {
    let before = 0n;
    writeList(writer, spans.slice(0, left), ({ after, last }) => {
      for (const bound of [after, last]) {
        const isNear = bound > before && bound - before < 2n ** 32n;
        writer.uvarint(isNear ? Number(bound - before) : 0);
        if (!isNear) feedNumber.write(writer, bound);
        before = bound;
      }
    });
    left = Math.max(0, left - spans.length);
  }
}

function withSpans(reader: Reader, cursors: readonly Cursor[]): readonly Cursor[] {
  if (reader.remaining === 0) return cursors;
  let left: number = linkLimits.spansMax;
  return cursors.map((cursor) => {
    let before = 0n;
    const bound = (distance = reader.uvarint()): bigint =>
      (before = distance === 0 ? feedNumber.read(reader) : before + BigInt(distance));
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
