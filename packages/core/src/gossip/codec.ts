/**
 * The encoding of gossip messages, and of the snapshots in which gossiped data is stored on disk. Each begins with a
 * format version and a kind. This file also computes how many bytes each part takes, so that a message can be filled up
 * to its size limit.
 */
import { unreachable } from "../base/assert.js";
import { MalformedError, uvarintBytes } from "../base/bytes.js";
import type { Reader, Writer } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import { isEntryKey } from "./messages.js";
import type { Delta, Digest, GossipEntry, GossipMessage, OriginSnapshot } from "./messages.js";

const FORMAT = 1;
const KIND_SYN = 1;
const KIND_ACK = 2;
const KIND_ACK2 = 3;
const KIND_SNAPSHOT = 4;

const INSTANCE_BYTES = 6;
const COUNT_BYTES_MAX = 5;
const DIGEST_BYTES_MIN = INSTANCE_BYTES + 3;
const DELTA_BYTES_MIN = INSTANCE_BYTES + 5;
const ENTRY_BYTES_MIN = 4;

/**
 * The most bytes that a gossip message takes besides its digests and deltas: its format, its kind, the range of
 * instance IDs that its digests cover, and the numbers of its digests and of its deltas.
 */
export const HEAD_BYTES_MAX = 2 + 2 * INSTANCE_BYTES + 2 * COUNT_BYTES_MAX;

/** An upper bound on the encoded size of a delta with a single entry, including the delta's header. */
export function entryBytesMax(keyBytesMax: number, valueBytesMax: number): number {
  return INSTANCE_BYTES + 4 * 8 + COUNT_BYTES_MAX + 2 * COUNT_BYTES_MAX + keyBytesMax + valueBytesMax + 8;
}

export function digestBytes(digest: Digest): number {
  return INSTANCE_BYTES + uvarintBytes(digest.boot) + uvarintBytes(digest.heartbeat) + uvarintBytes(digest.version);
}

/** The size of a delta without its entries. */
export function deltaHeadBytes({ instance, boot, heartbeat, base, after }: Omit<Delta, "entries">): number {
  return digestBytes({ instance, boot, heartbeat, version: base }) + uvarintBytes(after) + COUNT_BYTES_MAX;
}

/**
 * The encoded size of a gossip entry. `previous` is the version of the entry before it in the delta, because versions
 * are encoded as differences.
 */
export function entryBytes(entry: GossipEntry, previous: number): number {
  const { key, value, version } = entry;
  const lengths = uvarintBytes(key.length) + uvarintBytes(value.length);
  return lengths + key.length + value.length + uvarintBytes(version - previous);
}

export function encodeGossip(writer: Writer, message: GossipMessage): void {
  writer.u8(FORMAT);
  switch (message.kind) {
    case "syn":
      writer.u8(KIND_SYN);
      writeDigest(writer, message.self);
      writer.u48(message.from);
      writer.u48(message.to);
      return writeAll(writer, message.digests, writeDigest);
    case "ack":
      writer.u8(KIND_ACK);
      writeAll(writer, message.digests, writeDigest);
      return writeAll(writer, message.deltas, writeDelta);
    case "ack2":
      writer.u8(KIND_ACK2);
      return writeAll(writer, message.deltas, writeDelta);
    default:
      return unreachable(message);
  }
}

/** The values in the result are slices of the reader's bytes. @throws MalformedError for bytes that are not exactly one message */
export function decodeGossip(reader: Reader): GossipMessage {
  const message = readMessage(reader);
  reader.finish();
  return message;
}

/** Encodes all that this node knows of one member's gossiped entries, for storing on disk. */
export function encodeOrigin(writer: Writer, snapshot: OriginSnapshot): void {
  writer.u8(FORMAT);
  writer.u8(KIND_SNAPSHOT);
  writeDigest(writer, snapshot);
  writer.uvarint(snapshot.base);
  writeEntries(writer, snapshot.entries, 0);
}

/**
 * Decodes what this node has stored on disk of the gossip entries that one member (their *origin*) has published. The
 * values in the result are slices of the reader's bytes.
 * @throws MalformedError if the bytes are not exactly one such stored set of entries
 */
export function decodeOrigin(reader: Reader): OriginSnapshot {
  readHead(reader, "a snapshot of an origin", (kind) => kind === KIND_SNAPSHOT);
  const digest = readDigest(reader);
  assertBoot(digest.boot);
  const base = reader.uvarint();
  const entries = readEntries(reader, 0, 0);
  reader.finish();
  if ((entries.at(-1)?.version ?? 0) !== digest.version)
    throw new MalformedError("a snapshot that does not reach its version");
  return { ...digest, base, entries };
}

function readHead(reader: Reader, what: string, known: (kind: number) => boolean): number {
  const format = reader.u8();
  const kind = reader.u8();
  if (format !== FORMAT || !known(kind)) throw new MalformedError(`not ${what}: format ${format}, kind ${kind}`);
  return kind;
}

function readMessage(reader: Reader): GossipMessage {
  switch (readHead(reader, "a gossip message", (kind) => kind >= KIND_SYN && kind <= KIND_ACK2)) {
    case KIND_SYN: {
      const self = readDigest(reader);
      assertBoot(self.boot);
      const from = reader.u48();
      const to = reader.u48();
      return { kind: "syn", self, from, to, digests: readAll(reader, DIGEST_BYTES_MIN, readDigest) };
    }
    case KIND_ACK: {
      const digests = readAll(reader, DIGEST_BYTES_MIN, readDigest);
      return { kind: "ack", digests, deltas: readAll(reader, DELTA_BYTES_MIN, readDelta) };
    }
    default:
      return { kind: "ack2", deltas: readAll(reader, DELTA_BYTES_MIN, readDelta) };
  }
}

function writeAll<T>(writer: Writer, items: readonly T[], write: (writer: Writer, item: T) => void): void {
  writer.uvarint(items.length);
  for (const item of items) write(writer, item);
}

function readAll<T>(reader: Reader, eachBytes: number, read: (reader: Reader) => T): T[] {
  const count = reader.count(eachBytes);
  const items: T[] = [];
  for (let i = 0; i < count; i++) items.push(read(reader));
  return items;
}

function writeDigest(writer: Writer, digest: Digest): void {
  writer.u48(digest.instance);
  writer.uvarint(digest.boot);
  writer.uvarint(digest.heartbeat);
  writer.uvarint(digest.version);
}

function readDigest(reader: Reader): Digest {
  const instance = reader.u48();
  const boot = reader.uvarint();
  const heartbeat = reader.uvarint();
  return { instance, boot, heartbeat, version: reader.uvarint() };
}

function writeDelta(writer: Writer, { instance, boot, heartbeat, base, after, entries }: Delta): void {
  writeDigest(writer, { instance, boot, heartbeat, version: base });
  writer.uvarint(after);
  writeEntries(writer, entries, after);
}

function readDelta(reader: Reader): Delta {
  const { instance, boot, heartbeat, version: base } = readDigest(reader);
  assertBoot(boot);
  const after = reader.uvarint();
  return { instance, boot, heartbeat, base, after, entries: readEntries(reader, after, 1) };
}

function writeEntries(writer: Writer, entries: readonly GossipEntry[], after: number): void {
  writer.uvarint(entries.length);
  let previous = after;
  for (const { key, value, version } of entries) {
    writer.string(key);
    writer.blob(value);
    writer.uvarint(version - previous);
    previous = version;
  }
}

/**
 * Reads a list of gossip entries. Each entry's version is encoded as the difference from the one before, starting from
 * `after`.
 *
 * `stepMin` is the smallest difference allowed for the first entries. It is 1 in a gossip message, where each version
 * must be higher than the one before. It is 0 in a snapshot on disk, which may begin with several entries of version 0:
 * those left from before the publishing member's last restart.
 */
function readEntries(reader: Reader, after: number, stepMin: 0 | 1): GossipEntry[] {
  const count = reader.count(ENTRY_BYTES_MIN);
  const entries: GossipEntry[] = [];
  const keys = new Set<string>();
  let version = after;
  for (let i = 0; i < count; i++) {
    const key = reader.string();
    if (!isEntryKey(key, limits.gossipKeyBytesMax) || keys.has(key))
      throw new MalformedError("an invalid key of an entry, or the same key twice");
    keys.add(key);
    const value = reader.blob();
    if (value.length > limits.gossipValueBytesMax)
      throw new MalformedError(`a gossiped value of ${value.length} bytes`);
    const step = reader.uvarint();
    // Each entry's version must be higher than the one before. Only in a snapshot from disk may the first entries
    // all have version 0.
    if (step < (version > 0 ? 1 : stepMin)) throw new MalformedError("versions that do not rise");
    version += step;
    if (!Number.isSafeInteger(version)) throw new MalformedError("a version above 2^53 - 1");
    entries.push({ key, value, version });
  }
  return entries;
}

function assertBoot(boot: number): void {
  if (boot === 0) throw new MalformedError("an origin without an incarnation");
}
