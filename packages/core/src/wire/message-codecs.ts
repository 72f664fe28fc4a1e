/**
 * Encodes all messages. Append only: the number of each kind is fixed by the wire protocol. docs/formats/frame.md
 * describes the layouts.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { adminCodecs } from "./admin-codecs.js";
import { clientCodecs } from "./client-codecs.js";
import { greetingCodecs } from "./greeting/greeting-codecs.js";
import { hintCodecs } from "./hint-codecs.js";
import { listCodecs } from "./list-codecs.js";
import { reapCodecs } from "./reap-codecs.js";
import {
  expiryOf,
  NO_EXPIRY,
  readExpiry,
  hasFlag,
  readBits,
  readFlags,
  readList,
  readOneOf,
  readOperation,
  countOf,
  isTraced,
  present,
  readQuorum,
  writeFlags,
  writeList,
  writeOneOf,
  writeOperation,
  writeCount,
  writeQuorum,
  type MessageCodec,
} from "./codec-parts.js";
import { exchangeCodecs } from "./exchange-codecs.js";
import { readFailure, writeFailure } from "./failure-codec.js";
import type { Message, MessageKind } from "./messages.js";
import { retryCodecs } from "./retry-codecs.js";
import { readByAssignment, ringCodecs, writeByAssignment } from "./ring-codecs.js";
import { replicaStatuses, storedStatuses } from "./shared/statuses.js";
import { sharedCodecs } from "./shared/shared-codecs.js";
import { readTrace, writeTrace } from "./trace-codec.js";

const codecs: { readonly [K in MessageKind]: MessageCodec<K> } = {
  ...greetingCodecs,
  fetch: {
    number: 3,
    write(writer, message) {
      writer.blob(message.id);
      writeByAssignment(writer, message);
    },
    read: (reader) => ({ kind: "fetch", id: reader.blob(), ...readByAssignment(reader) }),
  },
  fetched: {
    number: 4,
    write(writer, message) {
      writeOneOf(writer, replicaStatuses, message.status);
      writeFlags(writer, message.body !== undefined, message.isDamaged === true);
      if (message.body !== undefined) writer.blob(message.body);
    },
    read(reader) {
      const status = readOneOf(reader, replicaStatuses);
      const flag = readFlags(reader, 2);
      const body = flag(0) ? reader.blob() : undefined;
      const isDamaged = flag(1);
      if (status !== "unknown" && (body !== undefined) !== (status === "state")) {
        throw new MalformedError(`a fetched ${status} ${body === undefined ? "without" : "with"} a body`);
      }
      if (isDamaged && status !== "unknown") throw new MalformedError(`a fetched ${status} that is damaged`);
      return { kind: "fetched", status, body, ...(isDamaged && { isDamaged }) };
    },
  },
  digest: {
    number: 5,
    write(writer, message) {
      writer.blob(message.id);
      writeByAssignment(writer, message);
    },
    read: (reader) => ({ kind: "digest", id: reader.blob(), ...readByAssignment(reader) }),
  },
  digested: {
    number: 6,
    write(writer, message) {
      writeOneOf(writer, replicaStatuses, message.status);
      writer.u64(message.digest);
    },
    read: (reader) => ({ kind: "digested", status: readOneOf(reader, replicaStatuses), digest: reader.u64() }),
  },
  store: {
    number: 7,
    write(writer, message) {
      writer.blob(message.id);
      writer.blob(message.body);
      writeFlags(writer, message.complete);
      writeByAssignment(writer, message);
    },
    read: (reader) => ({
      kind: "store",
      id: reader.blob(),
      body: reader.blob(),
      complete: readFlags(reader, 1)(0),
      ...readByAssignment(reader),
    }),
  },
  stored: {
    number: 8,
    write: (writer, message) => writeOneOf(writer, storedStatuses, message.status),
    read: (reader) => ({ kind: "stored", status: readOneOf(reader, storedStatuses) }),
  },
  get: {
    number: 9,
    write(writer, message) {
      writer.blob(message.id);
      writeQuorum(writer, message.r);
      writeFlags(writer, message.sloppy, message.local);
      writeCount(writer, message.hops, message.explain === true);
    },
    read(reader) {
      const id = reader.blob();
      const r = readQuorum(reader);
      const bits = readBits(reader, 2);
      const passing = reader.u8();
      const [sloppy, local] = [hasFlag(bits, 0), hasFlag(bits, 1)];
      const get = { kind: "get", id, r, sloppy, local, hops: countOf(passing) } as const;
      return isTraced(passing) ? { ...get, explain: true } : get;
    },
  },
  got: {
    number: 10,
    write(writer, message) {
      writer.blob(message.body);
      writer.blob(message.context);
      writer.u8(message.needed);
      writer.u8(message.received);
      writeCount(writer, message.fallbacks, message.trace !== undefined);
      if (message.trace !== undefined) writeTrace(writer, message.trace);
    },
    read(reader) {
      const body = reader.blob();
      const context = reader.blob();
      const needed = reader.u8();
      const received = reader.u8();
      const last = reader.u8();
      const answer = { kind: "got" as const, body, context, needed, received, fallbacks: countOf(last) };
      return isTraced(last) ? { ...answer, trace: readTrace(reader) } : answer;
    },
  },
  put: {
    number: 11,
    write(writer, message) {
      const { value, operation, writer: name } = message;
      const expiry = expiryOf(message);
      writer.blob(message.id);
      writeFlags(
        writer,
        value !== undefined,
        message.sloppy,
        message.ifAbsent,
        operation !== undefined,
        operation?.maybeRetry ?? false,
        expiry !== undefined,
        name !== undefined,
        message.replacesOwn === true,
      );
      if (value !== undefined) {
        writer.blob(value);
        writer.string(message.contentType);
      }
      writer.blob(message.context);
      writeQuorum(writer, message.w);
      if (operation !== undefined) writeOperation(writer, operation);
      if (expiry !== undefined) writer.uvarint(expiry);
      if (name !== undefined) writer.string(name);
      writeCount(writer, message.hops, message.explain === true);
    },
    read(reader) {
      const id = reader.blob();
      const bits = readBits(reader, 8);
      const value = hasFlag(bits, 0) ? reader.blob() : undefined;
      const contentType = value === undefined ? "" : reader.string();
      const context = reader.blob();
      const w = readQuorum(reader);
      const operation = hasFlag(bits, 3) ? readOperation(reader, hasFlag(bits, 4)) : undefined;
      const { ttlSeconds, expiresAtMs } = hasFlag(bits, 5) ? readExpiry(reader) : NO_EXPIRY;
      const writer = hasFlag(bits, 6) ? reader.string() : undefined;
      const passing = reader.u8();
      // Always the same fields: a command that has some of them only at times is slow to make and to read.
      const put = {
        kind: "put" as const,
        id,
        value,
        contentType,
        ttlSeconds,
        expiresAtMs,
        context,
        replacesOwn: hasFlag(bits, 7) ? true : undefined,
        w,
        sloppy: hasFlag(bits, 1),
        ifAbsent: hasFlag(bits, 2),
        operation,
        writer,
        hops: countOf(passing),
      };
      return isTraced(passing) ? { ...put, explain: true } : put;
    },
  },
  "put-done": {
    number: 12,
    write(writer, message) {
      writer.blob(message.context);
      writer.uvarint(message.siblings);
      writer.u8(message.needed);
      writer.u8(message.received);
      writeCount(writer, message.fallbacks, message.trace !== undefined);
      if (message.trace !== undefined) writeTrace(writer, message.trace);
    },
    read(reader) {
      const context = reader.blob();
      const siblings = reader.uvarint();
      const needed = reader.u8();
      const received = reader.u8();
      const last = reader.u8();
      const answer = { kind: "put-done" as const, context, siblings, needed, received, fallbacks: countOf(last) };
      return isTraced(last) ? { ...answer, trace: readTrace(reader) } : answer;
    },
  },
  failed: {
    number: 13,
    write: (writer, message) => writeFailure(writer, message.failure),
    read: (reader) => ({ kind: "failed", failure: readFailure(reader) }),
  },
  gossip: {
    number: 14,
    write(writer, { payload, clock }) {
      writer.blob(payload);
      writer.uvarint(clock?.wallMs ?? 0);
      writer.uvarint(clock?.clusterMs ?? 0);
    },
    read(reader) {
      const payload = reader.blob();
      const clock = { wallMs: reader.uvarint(), clusterMs: reader.uvarint() };
      return { kind: "gossip", payload, ...(clock.wallMs > 0 && { clock }) };
    },
  },
  join: {
    number: 15,
    write(writer, message) {
      writer.string(message.name);
      writer.u48(message.instance);
      writer.string(message.zone);
      writer.uvarint(message.weight);
    },
    read: (reader) => ({
      kind: "join",
      name: reader.string(),
      instance: reader.u48(),
      zone: reader.string(),
      weight: reader.uvarint(),
    }),
  },
  welcome: {
    number: 16,
    write(writer, message) {
      writer.u64(message.clusterId);
      writer.blob(message.secret);
      writer.u32(message.partitions);
      writer.u8(message.replicas);
      writer.blob(message.gossip);
      writer.blob(message.owners);
      if (message.memberKey?.length) writer.blob(message.memberKey);
    },
    read: (reader) => ({
      kind: "welcome",
      clusterId: reader.u64(),
      secret: reader.blob(),
      partitions: reader.u32(),
      replicas: reader.u8(),
      gossip: reader.blob(),
      owners: reader.blob(),
      ...(reader.remaining > 0 && { memberKey: present(reader.blob()) }),
    }),
  },
  pull: {
    number: 23,
    write(writer, message) {
      writer.u16(message.partition);
      writeList(writer, message.hashes, (hash) => writer.u64(hash));
      writer.uvarint(message.bytesMax);
    },
    read: (reader) => ({
      kind: "pull",
      partition: reader.u16(),
      hashes: readList(reader, () => reader.u64()),
      bytesMax: reader.uvarint(),
    }),
  },
  pulled: {
    number: 24,
    write(writer, message) {
      writeFlags(writer, message.more);
      writeList(writer, message.states, (state) => {
        writer.blob(state.id);
        writer.blob(state.body);
      });
    },
    read(reader) {
      const more = readFlags(reader, 1)(0);
      return { kind: "pulled", more, states: readList(reader, () => ({ id: reader.blob(), body: reader.blob() })) };
    },
  },
  ring: { number: 25, write: () => {}, read: () => ({ kind: "ring" }) },
  "ring-table": {
    number: 26,
    write(writer, message) {
      writer.string(message.version);
      writeList(writer, message.members, (member) => {
        writer.string(member.name);
        writer.string(member.address);
      });
      writeList(writer, message.owners, (owners) => writeList(writer, owners, (owner) => writer.uvarint(owner)));
      writer.uvarint(message.valueBytesMax);
    },
    read: (reader) => ({
      kind: "ring-table",
      version: reader.string(),
      members: readList(reader, () => ({ name: reader.string(), address: reader.string() })),
      owners: readList(reader, () => readList(reader, () => reader.uvarint())),
      valueBytesMax: reader.uvarint(),
    }),
  },
  waiting: {
    number: 27,
    write(writer, message) {
      writer.u48(message.instance);
      writer.u48(message.first);
      writeList(writer, message.seeds, (seed) => writer.string(seed));
    },
    read: (reader) => ({
      kind: "waiting",
      instance: reader.u48(),
      first: reader.u48(),
      seeds: readList(reader, () => reader.string()),
    }),
  },
  ...listCodecs,
  ...hintCodecs,
  ...retryCodecs,
  ...ringCodecs,
  ...clientCodecs,
  ...exchangeCodecs,
  ...reapCodecs,
  ...adminCodecs,
  ...sharedCodecs,
};

/** By number. An array, because it is read for every frame. */
const byNumber: (MessageCodec<MessageKind> | undefined)[] = [];
for (const codec of Object.values(codecs)) byNumber[codec.number] = codec as unknown as MessageCodec<MessageKind>;

export function numberOf(kind: MessageKind): number {
  return codecs[kind].number;
}

/** Appends the message's bytes and returns the number of its kind. */
export function encodeMessage(writer: Writer, message: Message): number {
  const codec = codecs[message.kind] as unknown as MessageCodec<MessageKind>;
  codec.write(writer, message);
  return codec.number;
}

export function decodeMessage(number: number, reader: Reader): Message {
  const codec = byNumber[number];
  if (codec === undefined) throw new MalformedError(`message kind ${number}: unknown to this version`);
  return codec.read(reader);
}
