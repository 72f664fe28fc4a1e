/** Tells the messages of one request. The wire does not say which request has caused a message, so those about the same keys or list are told too. */
import type { Message } from "@kvorum/core";
import { ownersOf, partitionOf, type Timed } from "./requests.js";
import type { Stage } from "./stage.js";
import type { Sent } from "./wire.js";

const FIELDS_LENGTH_MAX = 220;

export function describeRequest({ world }: Stage, { number, kind, caller, keys, startMs }: Timed): string {
  const { name, bucket } = kind;
  const owned = keys.map((key) => `${key} (${ownersOf(world, bucket, key).join(" ")})`).join(", ");
  return `request ${number}, ${name} of ${bucket}${owned && "/"}${owned} by ${caller.name} at ${(startMs / 1_000).toFixed(3)} s`;
}

export function describeOutcome({ tookMs, error }: Timed): string {
  return error === undefined ? `took ${tookMs.toFixed(0)} ms` : `failed after ${tookMs.toFixed(0)} ms with ${error}`;
}

/** With `--trace`, it tells all messages, and marks those of the request. Call the returned function when the request has ended. */
export function tellMessages(stage: Stage, timed: Timed): () => void {
  const { bucket } = timed.kind;
  const partitions = timed.keys.map((key) => partitionOf(stage.world, bucket, key));
  const isAbout = ({ message, frame, from }: Sent): boolean => {
    const text = Buffer.from(frame).toString("latin1");
    if (from === timed.caller.name && ["hello", "ping"].includes(message.kind)) return true;
    if (timed.keys.length === 0) return text.includes(bucket) && !text.includes(`${bucket}/key-`);
    if (text.includes(bucket) && timed.keys.some((key) => text.includes(key))) return true;
    return (
      ["prepare", "ask-permit"].includes(message.kind) &&
      "partition" in message &&
      partitions.includes(message.partition)
    );
  };
  const told = new Set<Sent>();
  stage.tell(`>>> ${describeRequest(stage, timed)}`);
  const unlisten = stage.wire.on((sent) => {
    const { from, to, message, request, sentMs, arrivesMs } = sent;
    if (request === undefined ? isAbout(sent) : told.has(request)) told.add(sent);
    else if (stage.options.story?.options.isDetailed !== true) return;
    const answers =
      request === undefined ? "" : `, ${(sentMs - request.sentMs).toFixed(0)} ms after its ${request.message.kind}`;
    const way = `${(arrivesMs - sentMs).toFixed(0)} ms on its way${answers}`;
    stage.tell(`${told.has(sent) ? "*" : " "} ${from} > ${to}: ${message.kind} (${way}) ${fieldsOf(message)}`);
  });
  return () => {
    unlisten();
    stage.tell(`<<< request ${timed.number} ${describeOutcome(timed)}`);
  };
}

function fieldsOf(message: Message): string {
  const text = JSON.stringify({ ...message, kind: undefined }, (field, value: unknown) => {
    if (typeof value === "bigint") return value.toString(16);
    if (!(value instanceof Uint8Array)) return value;
    return /^[ -~]+$/.test(String.fromCharCode(...value.subarray(0, 4))) && field === "id"
      ? Buffer.from(value).toString("latin1")
      : `${value.length} bytes`;
  });
  return text.length > FIELDS_LENGTH_MAX ? `${text.slice(0, FIELDS_LENGTH_MAX)}…` : text;
}
