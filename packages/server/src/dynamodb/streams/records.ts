/** The records of a table's stream: what is stored of a change, and how GetRecords shows it (docs/formats/stream.md). */
import type { Recorder, StreamRecord } from "@kvorum/core";
import { keyOf } from "../items/keys.js";
import { decodeItem, textOf } from "../items/stored.js";
import { enabledStream, type Stream, type Table } from "../table.js";
import { equalItems } from "../values/compare.js";
import { itemSize } from "../values/size.js";
import type { Item } from "../values/value.js";
import { sequenceNumberOf } from "./positions.js";

/** By a record's first character. An expiry is a removal by the service. */
const EVENTS = {
  I: '"eventName":"INSERT"',
  M: '"eventName":"MODIFY"',
  R: '"eventName":"REMOVE"',
  E: '"eventName":"REMOVE","userIdentity":{"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"}',
};

/** A stream has one shard, so its readers get all changes in one order. */
export const shardOf = (table: Table, stream: Stream): string => `${table.id}/${stream.label}`;

/** Undefined unless the table has a stream that is enabled. */
export function recorderOf(table: Table | undefined): Recorder | undefined {
  const stream = table && enabledStream(table);
  if (table === undefined || stream === undefined) return undefined;
  const { viewType } = stream;
  const recordOf: Recorder["recordOf"] = (before, after, isExpiry) => {
    const [old, now] = [before, after].map((bytes) => bytes && decodeItem(bytes));
    if (equalItems(old, now)) return undefined;
    const images = {
      Keys: keyOf(table.key, (now ?? old) as Item),
      NewImage: viewType.includes("NEW") ? now : undefined,
      OldImage: viewType.includes("OLD") ? old : undefined,
    };
    const SizeBytes = Object.values(images).reduce((sum, image) => sum + (image ? itemSize(image) : 0), 0);
    const event = old === undefined ? "I" : now !== undefined ? "M" : isExpiry ? "E" : "R";
    return Buffer.from(event + JSON.stringify({ ...images, SizeBytes, StreamViewType: viewType }));
  };
  return { shard: shardOf(table, stream), recordOf };
}

/** The record as JSON. The images are not parsed again. */
export function shownRecord(table: Table, region: string, { position, atMs, bytes }: StreamRecord): string {
  const stored = textOf(bytes);
  const number = sequenceNumberOf(position);
  const id = table.id.replaceAll("-", "").slice(0, 32 - number.length) + number;
  const source = `"eventVersion":"1.1","eventSource":"aws:dynamodb","awsRegion":${JSON.stringify(region)}`;
  const place = `"ApproximateCreationDateTime":${Math.floor(atMs / 1000)},"SequenceNumber":"${number}"`;
  const event = EVENTS[stored[0] as keyof typeof EVENTS];
  return `{"eventID":"${id}",${event},${source},"dynamodb":{${place},${stored.slice(2)}}`;
}
