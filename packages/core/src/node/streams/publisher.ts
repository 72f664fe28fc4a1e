/**
 * Brings the changes that this node has seen chosen to one shard, and then has them removed from their outboxes. It may
 * give up at any time: the outboxes keep the changes, and the upkeep of registers offers them again (I481).
 */
import { Writer } from "../../base/bytes.js";
import type { Outcome } from "../../base/failure.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { noteFailure, waitFor, type Cancel, type Task } from "../../base/task.js";
import { compareBallots, NO_BALLOT, type Ballot } from "../../consensus/ballot.js";
import type { Change } from "../../consensus/streams/outbox.js";
import { countFitting, EMPTY_OUTBOX, nameOf, writeEntries, type StreamChange } from "../../consensus/streams/shard.js";
import type { Message } from "../../wire/messages.js";
import type { Append } from "../../wire/stream-messages.js";
import type { NoReply } from "../rpc/calls.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { ShardPages } from "./shard-pages.js";

export interface PublisherOptions {
  readonly scope: Scope;
  readonly pages: ShardPages;
  readonly deadlines: Deadlines;
  /** The member that should append, other than those that have failed. */
  readonly appenderOf: (passed: readonly string[]) => string | undefined;
  readonly ask: (member: string, message: Append, done: (reply: Message | NoReply) => void) => Cancel | void;
}

interface Queued extends StreamChange {
  readonly name: string;
  readonly id: Uint8Array;
  floor: number;
}

/** For so long a length serves as a floor. An older one could be beyond what the appender remembers. */
const FLOOR_FRESH_MS = 2_000;
/** What a change takes in the queue beside its record. */
const QUEUED_BYTES = 256;

export class Publisher {
  readonly #options: PublisherOptions;
  /** By name. A key's change is only here after all its earlier ones, or when these are published (I479). */
  readonly #queue = new Map<string, Queued>();
  #queueBytes = 0;
  /** The names of published changes that their outboxes may still have. */
  readonly #published = new Set<string>();
  /** The ids of registers with a change that has no floor, by hash. */
  readonly #floorless = new Map<bigint, Uint8Array>();
  /** The writers that wait for a change, by its name. */
  readonly #waiting = new Map<string, () => void>();
  #known = { length: 0, atMs: -Infinity };
  #isSending = false;
  #hasFailed = false;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  get floor(): number | undefined {
    return this.#nowMs - this.#known.atMs < FLOOR_FRESH_MS ? this.#known.length : undefined;
  }

  get memoryBytes(): number {
    return this.#queueBytes;
  }

  get isIdle(): boolean {
    return !this.#isSending && this.floor === undefined && this.#waiting.size === 0;
  }

  /** `changes`: all of this shard in an outbox that is chosen. */
  offer({ id, hash }: KeyId, changes: readonly Change[]): void {
    const { streamQueueBytesMax } = this.#options.pages.parts.environment.settings;
    for (const { version, floor, record } of changes) {
      if (floor === undefined) this.#floorless.set(hash, id);
      if (floor === undefined || this.#queueBytes > streamQueueBytesMax) break;
      const name = nameOf({ hash, version });
      if (this.#queue.has(name) || this.#published.has(name)) continue;
      this.#queue.set(name, { name, id, hash, version, floor, record });
      this.#queueBytes += QUEUED_BYTES + record.length;
    }
    if (!this.#isSending) this.#options.scope.start(this.#publish());
  }

  /** Calls `done` when the change is in the shard, but soon in any case: a stream that is down must not stop its table. */
  wait({ hash }: KeyId, version: Ballot, done: () => void): void {
    if (this.#hasFailed) return done();
    const name = nameOf({ hash, version });
    const end = (): void => {
      this.#waiting.delete(name);
      deadline.cancel();
      done();
    };
    const deadline = this.#options.deadlines.at(this.#nowMs + limits.streamWaitMs, end);
    this.#waiting.set(name, end);
  }

  /** Sends one batch after the other, until the queue is empty or no member can append. */
  *#publish(): Task {
    this.#isSending = true;
    while (this.#queue.size + this.#floorless.size > 0) if (!(yield* this.#publishBatch())) yield* this.#giveUp();
    this.#isSending = false;
  }

  /** Tries the members that may append in turn. Gives false if that leads nowhere. */
  *#publishBatch(): Task<boolean> {
    const { pages, appenderOf, ask } = this.#options;
    const failed: string[] = [];
    for (let member; (member = appenderOf(failed)) !== undefined; failed.push(member)) {
      const appender = member;
      const batch = this.#nextBatch();
      const floor = batch.reduce((least, each) => Math.min(least, each.floor), Number.MAX_SAFE_INTEGER);
      const writer = new Writer(pages.parts.environment.primitives.text);
      writeEntries(writer, batch);
      const reply = yield* waitFor<Message | NoReply>(`${appender} to append to a stream`, (done) =>
        ask(appender, { kind: "append", shard: pages.shard, floor, entries: writer.view() }, done),
      );
      this.#hasFailed = reply.kind !== "appended";
      if (reply.kind !== "appended") continue;
      if (!reply.isDone) return yield* this.#search(floor, reply.length);
      this.#known = { length: reply.length, atMs: this.#nowMs };
      this.#finish(batch);
      // Each round gives its outbox the floor that is known now, and offers it again.
      const floorless = [...this.#floorless.values()];
      this.#floorless.clear();
      for (const id of floorless) this.#empty(id, NO_BALLOT, () => {});
      return true;
    }
    return false;
  }

  #nextBatch(): Queued[] {
    const queued = this.#queue.values();
    return Array.from({ length: countFitting(this.#queue.values()) }, () => queued.next().value as Queued);
  }

  /** Looks for the queued changes in the pages that the appender does not remember: those above `floor` up to `last`. */
  *#search(floor: number, last: number): Task<boolean> {
    const { pages } = this.#options;
    // Those that are queued later may be in a page that was passed already.
    const sought = new Map([...this.#queue].filter(([, each]) => each.floor >= floor));
    const found: Queued[] = [];
    const visit = ({ entries }: { readonly entries: readonly StreamChange[] }, number: number): boolean => {
      found.push(...entries.flatMap((entry) => sought.get(nameOf(entry)) ?? []));
      return number > floor + 1;
    };
    const walked = yield* waitFor<Outcome<number>>("the pages of a stream", (done) =>
      pages.walk(last, -1, visit, done),
    );
    if (!walked.ok) return false;
    for (const each of sought.values()) each.floor = Math.max(each.floor, last);
    this.#finish(found);
    return true;
  }

  /** The shard has these changes, and with each one all earlier ones of its key. */
  #finish(changes: readonly Queued[]): void {
    const byKey = new Map<bigint, Queued[]>();
    for (const each of changes) {
      this.#queue.delete(each.name);
      this.#queueBytes -= QUEUED_BYTES + each.record.length;
      this.#published.add(each.name);
      if (byKey.get(each.hash)?.push(each) === undefined) byKey.set(each.hash, [each]);
    }
    for (const { name } of changes) this.#waiting.get(name)?.();
    for (const ofKey of byKey.values()) {
      const { id, version } = ofKey.reduce((a, b) => (compareBallots(a.version, b.version) > 0 ? a : b));
      this.#empty(id, version, () => ofKey.forEach(({ name }) => this.#published.delete(name)));
    }
  }

  #empty(id: Uint8Array, upTo: Ballot, done: () => void): void {
    const { parts, shard } = this.#options.pages;
    const operation = { function: EMPTY_OUTBOX, argument: { shard, upTo } };
    parts.registers.run(id, operation, this.#nowMs + limits.requestTimeoutMs, done);
  }

  *#giveUp(): Task {
    yield* noteFailure("no member could append to a stream; the changes stay with their items, and are sent again");
    this.#hasFailed = true;
    this.#queue.clear();
    this.#queueBytes = 0;
    this.#floorless.clear();
  }

  get #nowMs(): number {
    return this.#options.pages.parts.environment.clock.monotonicMs();
  }
}
