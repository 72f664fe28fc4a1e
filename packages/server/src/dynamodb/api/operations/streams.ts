/** The four operations of DynamoDB Streams. */
import { firstPageAt, limits, refusalOf, type StreamPosition, type StreamRead } from "@kvorum/core";
import { parseArn, tableArn, type Arn } from "../../model/arn.js";
import { DynamoError, invalid, invalidParameter, UnconfirmedRefusal } from "../../model/errors.js";
import { tableName } from "../../model/members.js";
import { double, integer, oneOf, readRequest, required, structure, text } from "../../model/shapes.js";
import { iteratorText, positionOf, readIterator, sequenceNumberOf } from "../../model/streams/positions.js";
import { shardOf, shownRecord } from "../../model/streams/records.js";
import type { Stream, Table } from "../../model/table.js";
import { describeKey } from "../../model/tables/describe.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { held } from "../items/holding.js";
import { noRoom } from "../items/several.js";
import type { Context, Operation } from "../operation.js";
import { found } from "./tables.js";

const RIGHTS = ["read", "list"] as const;
const STREAMS_MAX = 100;
const RECORDS_MAX = 1_000;
const RECORDS_BYTES_MAX = 1024 * 1024;
/**
 * How long after a table's stream is disabled its shard is still reported as open, so that changes which are still on
 * their way can arrive.
 */
const CLOSING_MS = 5_000;
/**
 * How far ahead of this node's clock the `Timestamp` of a GetShardIterator may be. Amazon's own limit lies between half
 * a second, which it accepts, and five seconds, which it rejects.
 */
const AHEAD_MS_MAX = 3_000;

const streamArn = text({ min: 37, max: 1024 });
const shardId = text({ min: 28, max: 65 });

const LIST = structure({
  TableName: tableName,
  Limit: integer({ min: 1, max: STREAMS_MAX }),
  ExclusiveStartStreamArn: streamArn,
});
const DESCRIBE = structure({
  StreamArn: required(streamArn),
  Limit: integer({ min: 1 }),
  ExclusiveStartShardId: shardId,
  ShardFilter: structure({ Type: oneOf("CHILD_SHARDS"), ShardId: shardId }),
});
const GET_ITERATOR = structure({
  StreamArn: required(streamArn),
  ShardId: required(shardId),
  ShardIteratorType: required(
    oneOf("AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON", "AT_TIMESTAMP"),
  ),
  SequenceNumber: text({ min: 21, max: 40 }),
  Timestamp: double,
});
const GET_RECORDS = structure({
  ShardIterator: required(text({ min: 1, max: 2048 })),
  Limit: integer({ min: 1, max: RECORDS_MAX }),
});

/** A table's stream of changes, together with that table and the names and position that requests need to read it. */
interface Found extends Stream {
  readonly table: Table;
  readonly arn: string;
  /** The stream's only shard: `shard` is its name inside the cluster, and `shardId` the ID that clients see. */
  readonly shard: string;
  readonly shardId: string;
  /** A position in the shard that lies before all of the stream's records, so that reading from it misses none. */
  readonly start: StreamPosition;
}

export const listStreams: Operation = async (json, context) => {
  const { TableName, Limit = STREAMS_MAX, ExclusiveStartStreamArn: after = "" } = readRequest(LIST, json);
  if (after !== "") streamArnIn(after);
  const { catalog, caller } = context;
  const only = TableName && context.allowed(TableName, RIGHTS);
  const tables =
    only === undefined
      ? catalog.all().filter(({ name }) => refusalOf(caller, RIGHTS, name) === undefined)
      : [found(catalog.find(only), only)];
  const streams = tables
    .flatMap((table) => streamsOf(context, table))
    .filter(({ arn }) => arn > after)
    .sort((a, b) => (a.arn < b.arn ? -1 : 1));
  const page = streams.slice(0, Limit);
  return {
    Streams: page.map(({ arn, table, label }) => ({ StreamArn: arn, TableName: table.name, StreamLabel: label })),
    LastEvaluatedStreamArn: page.length < streams.length ? page.at(-1)?.arn : undefined,
  };
};

export const describeStream: Operation = async (json, context) => {
  const { StreamArn, ExclusiveStartShardId: after = "", ShardFilter } = readRequest(DESCRIBE, json);
  const stream = find(context, StreamArn);
  const { table, start } = stream;
  const end = isClosed(stream, context.clock.wallMs()) ? await lastOf(context, stream) : undefined;
  const whileOpen = stream.disabledAtMs === undefined ? "ENABLED" : "DISABLING";
  const SequenceNumberRange = {
    StartingSequenceNumber: sequenceNumberOf(start),
    EndingSequenceNumber: end && sequenceNumberOf(end),
  };
  const StreamDescription = {
    StreamArn: stream.arn,
    StreamLabel: stream.label,
    StreamStatus: end === undefined ? whileOpen : "DISABLED",
    StreamViewType: stream.viewType,
    CreationRequestDateTime: stream.createdAtMs / 1000,
    TableName: table.name,
    KeySchema: describeKey(table.key),
    // `ShardFilter` can only ask for the children of a shard. The stream's one shard never splits, so the list is then
    // empty.
    Shards:
      stream.shardId > after && ShardFilter === undefined ? [{ ShardId: stream.shardId, SequenceNumberRange }] : [],
  };
  return { StreamDescription };
};

export const getShardIterator: Operation = async (json, context) => {
  const { StreamArn, ShardId, ShardIteratorType: type, SequenceNumber, Timestamp } = readRequest(GET_ITERATOR, json);
  const fromMs = Math.round((Timestamp ?? 0) * 1000);
  const needsNumber = type.endsWith("_SEQUENCE_NUMBER");
  if (needsNumber && SequenceNumber === undefined) throw invalidParameter("SequenceNumber cannot be null");
  if (type === "AT_TIMESTAMP" && fromMs <= 0)
    throw invalidParameter("Valid timestamp must be provided when the iterator type is AT_TIMESTAMP");
  if (type !== "AT_TIMESTAMP" && Timestamp !== undefined)
    throw invalidParameter("Timestamp should not be passed for this iterator type");
  if (!needsNumber && SequenceNumber !== undefined)
    throw invalidParameter("SequenceNumber should not be passed for this iterator type");
  if (fromMs > context.clock.wallMs() + AHEAD_MS_MAX)
    throw invalidParameter("Timestamp parameter cannot be greater than the current timestamp");
  const stream = find(context, StreamArn);
  if (ShardId !== stream.shardId) throw notFound("Shard does not exist");
  const position = await (SequenceNumber === undefined
    ? seek(context, stream, type === "LATEST" ? Infinity : Math.max(horizonMs(context), fromMs))
    : placeOf(context, stream, SequenceNumber, type === "AFTER_SEQUENCE_NUMBER"));
  return { ShardIterator: iteratorText({ arn: stream.arn, position, fromMs }, context.clock.wallMs()) };
};

export const getRecords: Operation = async (json, context) => {
  const { ShardIterator, Limit = RECORDS_MAX } = readRequest(GET_RECORDS, json);
  const nowMs = context.clock.wallMs();
  const { arn, position, fromMs } = readIterator(ShardIterator, nowMs);
  const stream = find(context, arn);
  const { deadlineAtMs } = context;
  const plan = {
    source: stream.arn,
    count: 1,
    eachBytesMax: RECORDS_BYTES_MAX,
    answerBytesMax: Infinity,
    deadlineAtMs,
  };
  const fetch = async (): Promise<StreamRead & { readonly shown: string }> => {
    const { records, next } = await read(context, stream, position, Limit);
    const shown = records
      .filter(({ atMs }) => atMs >= fromMs)
      .map((record) => shownRecord(stream.table, context.region, record));
    return { records, next, shown: shown.join(",") };
  };
  const page = await context.reading(plan).once(fetch, ({ shown }) => shown.length);
  if (page === undefined) throw noRoom();
  const { records, next, shown } = page;
  const isOver = isClosed(stream, nowMs) && (records.length === 0 || next.page >= (await endOf(context, stream)).page);
  const more = isOver
    ? ""
    : `,"NextShardIterator":${JSON.stringify(iteratorText({ arn, position: next, fromMs }, nowMs))}`;
  return Buffer.from(`{"Records":[${shown}]${more}}`);
};

async function placeOf(context: Context, stream: Found, number: string, isAfter: boolean): Promise<StreamPosition> {
  const position = positionOf(number);
  const end = await endOf(context, stream);
  const foreign = invalid(`Invalid SequenceNumber: ${number} does not belong to the shard ${stream.shardId}`);
  if (position === undefined) throw foreign;
  if (position.page <= stream.start.page) return seek(context, stream, horizonMs(context));
  // A shard that gets no writes for a day expires entirely. While it is then empty, `end` is the stream's start, so a
  // once valid sequence number lies beyond it. Such a number is recognized by its age, because page numbers are derived
  // from the clock: it is below the first page of any shard begun within the last day. Its reader must get
  // `TrimmedDataAccessException`, because it may have missed later records.
  const isOld = position.page < firstPageAt(horizonMs(context));
  if (position.page > end.page) throw isOld && end === stream.start ? trimmed() : foreign;
  const { records, next } = await read(context, stream, position, 1);
  if (isOld && (records[0]?.position ?? next).page > position.page + 1) throw trimmed();
  return isAfter ? { page: position.page, offset: position.offset + 1 } : position;
}

function trimmed(): DynamoError {
  return new DynamoError("TrimmedDataAccessException", "The records at this position are older than 24 hours");
}

function read(
  context: Context,
  { shard }: Found,
  from: StreamPosition,
  limit: number,
  bytesMax = RECORDS_BYTES_MAX,
): Promise<StreamRead> {
  const query = { shard, from, limit, bytesMax };
  return held<StreamRead>(context, (reply) => context.node.streams.read(query, reply)).catch((error: unknown) => {
    if (!(error instanceof NodeFailure) || error.problem.code !== "not-found") throw error;
    throw trimmed();
  });
}

function seek(context: Context, { shard }: Found, atMs: number): Promise<StreamPosition> {
  return held(context, (reply) => context.node.streams.seek(shard, atMs, reply));
}

/** The position after all records that the stream has now. */
async function endOf(context: Context, stream: Found): Promise<StreamPosition> {
  const end = await seek(context, stream, Infinity);
  return end.page > stream.start.page ? end : stream.start;
}

/**
 * The position of the last record, or the start of a shard without records. It becomes the `EndingSequenceNumber` of a
 * closed shard, from which a reader can tell whether it has read all records.
 */
async function lastOf(context: Context, stream: Found): Promise<StreamPosition> {
  const end = await endOf(context, stream);
  if (end === stream.start) return end;
  const { records } = await read(context, stream, { page: end.page - 1, offset: 0 }, Infinity, Infinity);
  return records.at(-1)?.position ?? stream.start;
}

function isClosed({ disabledAtMs = Infinity }: Stream, nowMs: number): boolean {
  return nowMs > disabledAtMs + CLOSING_MS;
}

function horizonMs({ clock }: Context): number {
  return clock.wallMs() - limits.streamRetentionMs;
}

function streamsOf(context: Context, table: Table): Found[] {
  return table.streams
    .filter(({ disabledAtMs = Infinity }) => disabledAtMs > horizonMs(context))
    .map((stream) => ({
      ...stream,
      table,
      arn: `${tableArn(context, table.name)}/stream/${stream.label}`,
      shard: shardOf(table, stream),
      shardId: `shardId-${String(Math.floor(stream.createdAtMs)).padStart(20, "0")}-${table.id.slice(0, 8)}`,
      start: { page: firstPageAt(stream.createdAtMs - limits.clockSkewMaxMs), offset: 0 },
    }));
}

function streamArnIn(text: string): Arn {
  const arn = parseArn(text);
  if (arn?.part?.startsWith("stream/") !== true) throw invalid("Invalid StreamArn");
  return arn;
}

function find(context: Context, arn: string): Found {
  const { table: name, part, account } = streamArnIn(arn);
  const table = context.accounts.includes(account) ? context.catalog.find(context.allowed(name, RIGHTS)) : undefined;
  const stream = table && streamsOf(context, table).find(({ label }) => part === `stream/${label}`);
  if (stream === undefined) throw new UnconfirmedRefusal(notFound(`Stream: ${arn} not found`));
  return stream;
}

function notFound(what: string): DynamoError {
  return new DynamoError("ResourceNotFoundException", `Requested resource not found: ${what}`);
}
