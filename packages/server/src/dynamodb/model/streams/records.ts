/**
 * The records of a table's stream: what is stored of a change, and how GetRecords shows it (design/formats/stream.md).
 */
import type { Recorder, StreamRecord } from "@kvorum/core";
import { keyOf, namesOfKeys } from "../items/keys.js";
import { attributesIn, equalStored, storedSize } from "../items/outline.js";
import { textOf } from "../items/stored.js";
import { enabledStream, type Stream, type Table } from "../table.js";
import { itemSize } from "../values/size.js";
import { sequenceNumberOf } from "./positions.js";

/**
 * The JSON fields that GetRecords returns for each kind of change in a table's stream, by the letter with which a
 * stored record begins. The expiry of an item by its TTL (`E`) is shown as a removal whose user is DynamoDB itself, as
 * at Amazon.
 */
const EVENTS = {
  I: '"eventName":"INSERT"',
  M: '"eventName":"MODIFY"',
  R: '"eventName":"REMOVE"',
  E: '"eventName":"REMOVE","userIdentity":{"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"}',
};

/** The name of a stream's shard. A stream has only one, so its readers get all changes in a single order. */
export const shardOf = (table: Table, stream: Stream): string => `${table.id}/${stream.label}`;

/**
 * What the node needs to turn each change of the table into a stream record. A write that leaves its item as it was
 * gives no record. Undefined unless the table has an enabled stream.
 */
export function recorderOf(table: Table | undefined): Recorder | undefined {
  const stream = table && enabledStream(table);
  if (table === undefined || stream === undefined) return undefined;
  const { viewType } = stream;
  const recordOf: Recorder["recordOf"] = (before, after, isExpiry) => {
    if (equalStored(before, after)) return undefined;
    const keys = keyOf(table.key, attributesIn((after ?? before) as Uint8Array, namesOfKeys([table])));
    const now = viewType.includes("NEW") ? after : undefined;
    const old = viewType.includes("OLD") ? before : undefined;
    const size = itemSize(keys) + storedSize(now) + storedSize(old);
    const event = before === undefined ? "I" : after !== undefined ? "M" : isExpiry ? "E" : "R";
    return Buffer.concat([
      Buffer.from(`${event}{"Keys":${JSON.stringify(keys)}`),
      ...(now ? [Buffer.from(',"NewImage":'), now] : []),
      ...(old ? [Buffer.from(',"OldImage":'), old] : []),
      Buffer.from(`,"SizeBytes":${size},"StreamViewType":"${viewType}"}`),
    ]);
  };
  return { shard: shardOf(table, stream), recordOf };
}

/**
 * A stream record as GetRecords returns it. The item's old and new images are copied as stored JSON, without parsing
 * them.
 */
export function shownRecord(table: Table, region: string, { position, atMs, bytes }: StreamRecord): string {
  const stored = textOf(bytes);
  const number = sequenceNumberOf(position);
  const id = table.id.replaceAll("-", "").slice(0, 32 - number.length) + number;
  const source = `"eventVersion":"1.1","eventSource":"aws:dynamodb","awsRegion":${JSON.stringify(region)}`;
  const place = `"ApproximateCreationDateTime":${Math.floor(atMs / 1000)},"SequenceNumber":"${number}"`;
  const event = EVENTS[stored[0] as keyof typeof EVENTS];
  return `{"eventID":"${id}",${event},${source},"dynamodb":{${place},${stored.slice(2)}}`;
}
