/**
 * Has the concurrent versions of a document stored as one, if they merge without a conflict into a value that the program's
 * schema accepts (I2654, decision 120). Only the client knows that schema, so the owner waits to be asked. The request is
 * a touch with the context of those versions, and does nothing if the key has others by then.
 */
import type { Key } from "../../base/key.js";
import { Recent } from "../../base/recent.js";
import type { ReadResult } from "../../base/results/read-result.js";
import { Deadline, inTime } from "../../base/waits/deadline.js";
import { now } from "../../base/waits/time.js";
import type { Target } from "../../calls/updating/target.js";
import { writingOf } from "../../options/asked.js";
import type { BucketOptions } from "../../options/buckets.js";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import { valueIn, viewOf } from "./view.js";

type Handle<T> = Pick<Target<T>, "name" | "transport" | "codec"> & {
  readonly options: Omit<BucketOptions<T>, "resolve">;
};

/** Reads of the same versions try again after this time. The token may lack the permission to write. */
const AGAIN_MS = 30_000;
const WAITING_MAX = 1_000;

/** The write-backs of a client's reads run one at a time, so that a list of many documents causes no burst of writes. */
interface Queue {
  readonly metAtMs: Recent<number>;
  last: Promise<unknown>;
  waiting: number;
}

const queues = /* @__PURE__ */ new WeakMap<object, Queue>();

/** Writes back in the background what a read has found. */
export function writeBackLater<T>(handle: Handle<T>, key: Key, read: ReadResult): void {
  if (read.siblings.length < 2) return;
  const { state, defaultTimeoutMs } = handle.transport;
  const queue = queues.get(state) ?? { metAtMs: new Recent<number>(2_000), last: Promise.resolve(), waiting: 0 };
  queues.set(state, queue);
  const nowMs = now();
  if (queue.waiting >= WAITING_MAX || nowMs - (queue.metAtMs.get(read.contextText) ?? -Infinity) < AGAIN_MS) return;
  queue.metAtMs.set(read.contextText, nowMs);
  const own = read.copy();
  queue.waiting++;
  queue.last = queue.last.then(() => writeBack(handle, key, own, defaultTimeoutMs)).then(() => queue.waiting--);
}

/**
 * Writes back the versions of `read`, and returns how many the key has then. It never rejects: after a failure they stay,
 * and a later read tries again.
 */
export async function writeBack<T>(handle: Handle<T>, key: Key, read: ReadResult, timeoutMs: number): Promise<number> {
  const { name, transport, codec, options } = handle;
  try {
    const deadline = new Deadline(timeoutMs, { signal: undefined, closed: transport.closed });
    const view = await inTime(viewOf(codec, read), deadline);
    if (view === undefined || view.questions.length > 0) return read.siblings.length;
    await inTime(valueIn(codec, view), deadline);
    const writing = writingOf({ context: read.contextText }, { ...options, ttl: undefined }, JSON_TYPE);
    writing.timeoutMs = deadline.left("write");
    writing.document = { action: "touch", r: options.r };
    return (await transport.put(name, key, new Uint8Array(), writing)).siblings;
  } catch {
    return read.siblings.length;
  }
}
