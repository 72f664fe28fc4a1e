/** A client's request to read one key, which goes to a coordinator, and the response. */
import type { Reader, Writer } from "../base/bytes.js";
import { readStamp, type Stamp } from "../base/hlc.js";
import type { QuorumArg } from "../base/quorum-arg.js";
import type { Trace } from "../base/trace.js";
import { hasFlag, readBits, readQuorum, writeFlags, writeQuorum } from "./codec-parts.js";
import { clientRequest, reply } from "./descriptor.js";
import { countOf, isTraced, readTrace, writeCount, writeTrace } from "./trace-codec.js";

/** A client's read, sent to the node that should coordinate it. `hops`: how often it was forwarded, at most 1. */
export interface GetCommand {
  readonly kind: "get";
  readonly id: Uint8Array;
  readonly r: QuorumArg | undefined;
  readonly sloppy: boolean;
  readonly local: boolean;
  /**
   * Set if this read begins a read-modify-write update of a register or a document, so that the read queues behind
   * other updates of the key. It is 0 for the update's first attempt. If the update has already lost a race against a
   * concurrent write, it is the number of milliseconds since the update began.
   */
  readonly lostForMs?: number | undefined;
  readonly hops: number;
  /** Whether the response must include the request's trace. */
  readonly explain?: boolean | undefined;
}

/**
 * The response to a get: the key's merged state in `body`, including tombstones, and a causal context that covers it.
 * An empty body means that the key was never written.
 */
export interface Got {
  readonly kind: "got";
  readonly body: Uint8Array;
  readonly context: Uint8Array;
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
  /**
   * The settings that a client needs to merge the key's siblings: the bucket's `MergeSettings` as JSON, unless they are
   * the defaults. They come with every read, so a client need not cache them. A last-write-wins bucket keeps no change
   * records, so its setting for them, `changes`, is given as `off`. If the bucket is linked to other clusters and the
   * key has several versions, the JSON also has `sites`, the names of the clusters at which the versions were written.
   */
  readonly merging?: string | undefined;
  /** If expired values were left out of `body`: the timestamp at which the newest of them was written. */
  readonly expiredStamp?: Stamp | undefined;
  /**
   * The version of the value, in a strongly consistent bucket. There, `body` has that one value or is empty, and
   * `context` is always empty.
   */
  readonly version?: string | undefined;
  /** The request's trace, if the request asked for it with `explain`. */
  readonly trace?: Trace;
}

export const getMessages = {
  get: clientRequest<GetCommand>({
    number: 9,
    size: "small",
    senders: ["client", "member"],
    carries: "no-state",
    needs: "read",
    write(writer, message) {
      writer.blob(message.id);
      writeQuorum(writer, message.r);
      writeFlags(writer, message.sloppy, message.local, message.lostForMs !== undefined);
      writeCount(writer, message.hops, message.explain === true);
      if (message.lostForMs !== undefined) writer.uvarint(message.lostForMs);
    },
    read(reader) {
      const id = reader.blob();
      const r = readQuorum(reader);
      const bits = readBits(reader, 3);
      const passing = reader.u8();
      const sloppy = hasFlag(bits, 0);
      const local = hasFlag(bits, 1);
      const lostForMs = hasFlag(bits, 2) ? reader.uvarint() : undefined;
      const get = { kind: "get", id, r, sloppy, local, lostForMs, hops: countOf(passing) } as const;
      return isTraced(passing) ? { ...get, explain: true } : get;
    },
  }),
  got: reply<Got>({
    number: 10,
    size: "any",
    // Validate the state, because the node that forwarded the read passes this response on to its client unchanged.
    check: ({ body }, valid) => valid.state(body),
    write: writeGot,
    read: readGot,
  }),
};

export function writeGot(writer: Writer, message: Got): void {
  writer.blob(message.body);
  writer.blob(message.context);
  writer.u8(message.needed);
  writer.u8(message.received);
  writeCount(writer, message.fallbacks, message.trace !== undefined);
  if (message.trace !== undefined) writeTrace(writer, message.trace);
  const { merging, expiredStamp, version } = message;
  writeFlags(writer, merging !== undefined, expiredStamp !== undefined, version !== undefined);
  if (merging !== undefined) writer.string(merging);
  if (expiredStamp !== undefined) writer.uvarint(expiredStamp);
  if (version !== undefined) writer.string(version);
}

export function readGot(reader: Reader): Got {
  const body = reader.blob();
  const context = reader.blob();
  const needed = reader.u8();
  const received = reader.u8();
  const last = reader.u8();
  const trace = isTraced(last) ? readTrace(reader) : undefined;
  const more = readBits(reader, 3);
  const merging = hasFlag(more, 0) ? reader.string() : undefined;
  const expiredStamp = hasFlag(more, 1) ? readStamp(reader) : undefined;
  const fallbacks = countOf(last);
  const version = hasFlag(more, 2) ? reader.string() : undefined;
  const answer = {
    kind: "got" as const,
    body,
    context,
    needed,
    received,
    fallbacks,
    merging,
    expiredStamp,
    version,
  };
  return trace === undefined ? answer : { ...answer, trace };
}
