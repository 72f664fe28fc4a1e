/**
 * The entry point to change streams for the rest of the node (decision 77). Proposers hand over the outboxes of
 * registers for publication, and APIs read the shards.
 */
import { Reader } from "../../base/bytes.js";
import { BucketNames, type KeyId } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import type { Recorder } from "../../consensus/round.js";
import type { Outbox } from "../../consensus/streams/outbox.js";
import { CREATE_PAGE, EMPTY_OUTBOX, readEntries, RENEW_ANCHOR } from "../../consensus/streams/shard.js";
import type { Message } from "../../wire/messages.js";
import type { Append } from "../../wire/stream-messages.js";
import type { Reply } from "../api/api.js";
import type { RecorderOf, StreamAccess, StreamPosition, StreamQuery, StreamRead } from "../api/streams.js";
import type { Outboxes } from "../consensus/api.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import { Appender } from "./appender.js";
import { Publisher } from "./publisher.js";
import { ShardPages } from "./shard-pages.js";
import { readShard, seekInShard } from "./shard-reader.js";

export interface StreamsOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly deadlines: Deadlines;
  readonly peers: Peers;
  readonly placements: Pick<Placements, "keyOf">;
  readonly registers: Pick<Registers, "define" | "read" | "run" | "proposerOf">;
  readonly recorderOf: RecorderOf | undefined;
}

/**
 * How long to wait for the member that was asked to append a batch of changes to a stream's shard. After that, the
 * batch is sent to the next owner of the shard.
 */
const APPEND_TIMEOUT_MS = 2_000;

export class Streams implements Outboxes, StreamAccess {
  readonly #options: StreamsOptions;
  readonly #buckets: BucketNames;
  readonly #publishers = new Map<string, Publisher>();
  readonly #appenders = new Map<string, Appender>();

  constructor(options: StreamsOptions) {
    this.#options = options;
    this.#buckets = new BucketNames(options.environment.primitives);
    options.registers.define(CREATE_PAGE);
    options.registers.define(RENEW_ANCHOR);
    options.registers.define(EMPTY_OUTBOX);
  }

  recorderOf(id: Uint8Array): Recorder | undefined {
    return this.#options.recorderOf?.(this.#buckets.of(id), id);
  }

  readonly floorOf = (shard: string): number | undefined => this.#publishers.get(shard)?.floor;

  publish(key: KeyId, outbox: Outbox, done?: () => void): void {
    const last = outbox.at(-1);
    if (last !== undefined && done !== undefined) this.#publisherOf(last.shard).wait(key, last.version, done);
    // A register's changes normally all go to one shard. But if the table's stream was replaced by a new one, its
    // outbox can still have changes for a shard of the old stream.
    for (const shard of new Set(outbox.map((change) => change.shard))) {
      const changes = outbox.filter((change) => change.shard === shard);
      this.#publisherOf(shard).offer(key, changes);
    }
  }

  /**
   * Appends a batch of changes that a member has sent to this node as the shard's appender.
   *
   * @throws MalformedError if the message is invalid
   */
  handle({ shard, floor, entries }: Append, answer: (reply: Message) => void): void {
    const batch = { floor, entries: readEntries(new Reader(this.#options.environment.primitives.text, entries)) };
    const appender = this.#appenders.getOrInsertComputed(
      shard,
      () => new Appender(new ShardPages(this.#options, shard)),
    );
    appender.append(batch, (outcome) =>
      answer(outcome.ok ? outcome.value : { kind: "failed", failure: outcome.failure }),
    );
  }

  read(query: StreamQuery, reply: Reply<StreamRead>): void {
    readShard(new ShardPages(this.#options, query.shard), query, reply);
  }

  seek(shard: string, atMs: number, reply: Reply<StreamPosition>): void {
    seekInShard(new ShardPages(this.#options, shard), atMs, reply);
  }

  get memoryBytes(): number {
    return this.#publishers.values().reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  /**
   * Frees the memory of the objects that send and append changes to a shard (`Publisher`, `Appender`), for the shards
   * that are no longer being written. It is called periodically.
   */
  tick(): void {
    for (const shards of [this.#publishers, this.#appenders])
      for (const [shard, { isIdle }] of shards) if (isIdle) shards.delete(shard);
  }

  #publisherOf(shard: string): Publisher {
    const known = this.#publishers.get(shard);
    if (known !== undefined) return known;
    const { environment, scope, deadlines, peers, placements, registers } = this.#options;
    const pages = new ShardPages(this.#options, shard);
    const { partition } = placements.keyOf(pages.anchorId);
    const publisher = new Publisher({
      scope,
      pages,
      deadlines,
      appenderOf: (passed) => registers.proposerOf(partition, passed),
      ask: (member, message, done) =>
        member === environment.self
          ? this.handle(message, done)
          : peers.askWithin(member, message, APPEND_TIMEOUT_MS, done),
    });
    this.#publishers.set(shard, publisher);
    return publisher;
  }
}
