/**
 * Several puts of one client in one message, as `kvorum import` sends them. What can't be written in this way, or may not have been, the client sends again in puts
 * of their own with the same operation ids.
 */
import { majority, operationTagOf, type ClientPuts, type PutCommand, type PutResult } from "@kvorum/core";
import type { Operation } from "../history.js";
import { EMPTY_TOKEN } from "../lens.js";
import type { Company } from "./company.js";
import { Request } from "./request.js";
import { encodeValue } from "./values.js";
import type { WorkloadStep } from "./workload.js";

/** A step, with its operation in the history. */
export interface Loaded {
  readonly step: WorkloadStep;
  readonly operation: Operation;
}

/** `firstId`: the operation id of the first write. Its last 6 bytes are a number. Calls `done` when all operations have ended. */
export function load(all: Company, loaded: readonly Loaded[], firstId: Uint8Array, done: () => void): void {
  const { world } = all;
  const [first] = loaded;
  const node = first && all.nodeAt(first.step.node);
  const needed = loaded.map(({ operation }) => neededNow(all, operation));
  let left = loaded.length;
  const end = (): void => {
    if (--left === 0) done();
  };
  const finish = (results: readonly PutResult[] | undefined): void => {
    for (const [at, one] of loaded.entries()) {
      if (results?.[at] === "stored") {
        stored(all, one.operation, needed[at] as number);
        end();
      } else {
        if (results?.[at] === "unknown") all.taken.mark("a value of a batch needed a retry");
        const sent = results?.[at] === "alone" ? 0 : 1;
        const commandOf = (attempt: number): PutCommand => putOf(all, one.step, numbered(firstId, at), attempt + sent);
        const request = new Request(all, one.operation, one.step, commandOf);
        request.isUnknown = sent > 0;
        request.send(end);
      }
    }
  };
  if (first === undefined || node === undefined) return finish(loaded.map(() => "alone"));
  const message: ClientPuts = {
    kind: "client-puts",
    bucket: first.step.bucket,
    contentType: "text/plain",
    writer: "",
    withReceipts: true,
    entries: loaded.map(({ step }, at) => {
      const key = new Uint8Array(step.key.length);
      world.primitives.text.encodeInto(step.key, key, 0);
      return { key, value: encodeValue(world.primitives, step.tag, step.filler), operationId: numbered(firstId, at) };
    }),
  };
  world.request(first.operation.client, node, message, first.step.timeoutMs, (reply) =>
    finish(reply?.kind === "client-puts-said" ? reply.results : undefined),
  );
}

/** How many disks a put without a W needs now. */
function neededNow({ lens, world }: Company, { bucket, key }: Operation): number {
  return majority(Math.min(lens.owners(bucket, key).length, world.shape.replicas));
}

/** `neededBefore`: how many disks were needed when the batch was sent. */
function stored(all: Company, operation: Operation, neededBefore: number): void {
  const { lens, record, world, taken } = all;
  taken.mark("a batch wrote a value");
  operation.attempts = 1;
  operation.doneBy = 1;
  // The owners may have changed since, and the answer does not say how many were needed.
  operation.needed = Math.min(neededBefore, neededNow(all, operation));
  operation.outcome = "done";
  operation.endMs = world.nowMs;
  const version = lens.versionTagged(operation);
  if (version !== undefined) record.made(operation, version);
}

function putOf({ world }: Company, step: WorkloadStep, id: Uint8Array, attempt: number): PutCommand {
  const { primitives } = world;
  const write = {
    id: world.keyOf(step.bucket, step.key).id,
    value: encodeValue(primitives, step.tag, step.filler),
    contentType: "text/plain",
    context: EMPTY_TOKEN,
  };
  const operation = operationTagOf(primitives, id, write, attempt);
  return { kind: "put", ...write, operation, w: undefined, sloppy: false, ifAbsent: false, hops: 0 };
}

function numbered(firstId: Uint8Array, at: number): Uint8Array {
  const id = firstId.slice();
  const view = new DataView(id.buffer);
  view.setUint32(12, view.getUint32(12) + at);
  return id;
}
