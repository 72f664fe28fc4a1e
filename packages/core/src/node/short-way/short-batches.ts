/**
 * Writes many small values of one message on the short way (decision 36). Each value is a write of its own, with its own dot, operation id and quorum. But they
 * share one batch of the store and one message to each other owner. This is only done for keys that don't exist, as when a dump is loaded. All others are left to
 * their client, which sends them again in puts of their own.
 */
import { Writer } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { utf8Length, writerProblem } from "../../base/names.js";
import { neededReplies } from "../../quorum/needed.js";
import type { ClientPuts, ClientPutsSaid, PutEntry, PutReceipt, PutResult } from "../../wire/client-messages.js";
import type { PutCommand } from "../../wire/messages.js";
import { operationTagOf } from "../../wire/operation-tag.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { NewKey } from "../replica/new-keys.js";
import { idProblem } from "../rpc/message-check.js";
import { RunningBatch, type BatchDesk, type BatchPart } from "./running-batch.js";
import { SharedCalls } from "./shared-calls.js";
import type { ShortWrites, ShortWritesOptions } from "./short-writes.js";

export interface ShortBatchesOptions extends ShortWritesOptions {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly shortWrites: ShortWrites;
}

/** Of all batches together, at most this many writes may wait for owners or for this node's disk. */
const WAITING_MAX = 65_536;
const NO_CONTEXT = new Uint8Array();

interface Created extends NewKey {
  readonly receipt: PutReceipt | undefined;
}

export class ShortBatches {
  readonly #options: ShortBatchesOptions;
  readonly #desk: BatchDesk;

  constructor(options: ShortBatchesOptions) {
    const { clock, calls, hints, epochs } = options;
    this.#options = options;
    const shared = new SharedCalls<BatchPart, readonly StoredStatus[]>({
      clock,
      calls,
      message: (parts) => ({ kind: "stores", states: parts.flatMap((part) => part.takeStates()) }),
      // Each part has a message of its own, so that one reply answers exactly one part.
      bytesOf: () => Infinity,
      answersIn: (reply) => (reply.kind === "stores-said" ? [reply.statuses] : undefined),
      patienceMs: limits.hintWaitMs,
    });
    this.#desk = { deadlines: options.deadlines, hints, epochs, shared, waiting: 0 };
  }

  /** Answers when each write is on W disks, or when it can't be expected soon. */
  write(batch: ClientPuts, done: (outcome: Outcome<ClientPutsSaid>) => void): void {
    const { replica } = this.#options;
    const { entries, contentType, writer } = batch;
    const results: PutResult[] = entries.map(() => "alone");
    const isValid =
      utf8Length(contentType) <= limits.contentTypeBytesMax && (writer === "" || writerProblem(writer) === undefined);
    const receipts: (PutReceipt | undefined)[] = [];
    const answer = (): void => {
      const ofStored = receipts.filter((_, at) => results[at] === "stored").filter((receipt) => receipt !== undefined);
      done(ok({ kind: "client-puts-said", results, receipts: ofStored }));
    };
    if (!isValid || this.#desk.waiting + entries.length > WAITING_MAX) return answer();
    const running = new RunningBatch(this.#desk, results, answer);
    const created: NewKey[] = [];
    for (const [at, id] of this.#idsOf(batch).entries()) {
      const one = this.#create(batch, at, id, running);
      if (one !== undefined) created.push(one);
      if (batch.withReceipts) receipts.push(one?.receipt);
    }
    running.send();
    replica.newKeys.write(created, (status) => running.stored(status));
  }

  /** The record of one new key; undefined if the key needs a put of its own. That put also tells the client what is invalid. */
  #create(batch: ClientPuts, at: number, id: Uint8Array, running: RunningBatch): Created | undefined {
    const { environment, placements, ownersAtRest, clock, replica, buckets, states, shortWrites } = this.#options;
    const { primitives, settings, identity } = environment;
    const entry = batch.entries[at] as PutEntry;
    if (entry.value.length > settings.valueBytesMax || idProblem(primitives, id) !== undefined) return undefined;
    const key = placements.keyOf(id);
    const placement = placements.of(key.partition);
    const others = ownersAtRest.othersOf({ key, placement }, clock.monotonicMs());
    if (others === undefined || running.hasSeen(key) || replica.glance(key) !== "absent") return undefined;
    const needed = neededReplies(buckets.quorumsOf(id).w, identity.replicas, others.length + 1);
    if (needed.kind !== "needed" || needed.count > others.length + 1) return undefined;
    const written = shortWrites.create(key, this.#commandOf(batch, entry, id));
    if (written === undefined) return undefined;
    const { body, lifetime, stamp, vectorEnd } = written;
    running.add(at, key, needed.count, others, { id, body, epoch: placement.epoch, phase: placement.phase });
    const context = batch.withReceipts ? states.sealEncoded(key, stamp, body.subarray(2, vectorEnd)) : undefined;
    return { key, body, lifetime, receipt: context && { context, needed: needed.count } };
  }

  /** The put that the client would send for this value alone. */
  #commandOf({ contentType, writer }: ClientPuts, { value, operationId }: PutEntry, id: Uint8Array): PutCommand {
    const { primitives } = this.#options.environment;
    const content = { id, value, contentType, ttlSeconds: undefined, expiresAtMs: undefined, context: NO_CONTEXT };
    return {
      kind: "put",
      id,
      value,
      contentType,
      ttlSeconds: undefined,
      expiresAtMs: undefined,
      context: NO_CONTEXT,
      replacesOwn: false,
      w: undefined,
      sloppy: true,
      ifAbsent: false,
      operation: operationTagOf(primitives, operationId, content, 1),
      writer: writer === "" ? undefined : writer,
      hops: 0,
      explain: undefined,
    };
  }

  /** The ids of all keys, `bucket/key`, in one array of bytes. */
  #idsOf({ bucket, entries }: ClientPuts): Uint8Array[] {
    const { text } = this.#options.environment.primitives;
    const writer = new Writer(text, 32 * entries.length);
    const prefix = new Uint8Array(bucket.length * 3 + 1);
    const prefixEnd = text.encodeInto(`${bucket}/`, prefix, 0);
    const ends: number[] = [];
    for (const { key } of entries) {
      writer.part(prefix, 0, prefixEnd);
      writer.raw(key);
      ends.push(writer.length);
    }
    const bytes = writer.view();
    return ends.map((end, at) => bytes.subarray(at === 0 ? 0 : ends[at - 1], end));
  }
}
