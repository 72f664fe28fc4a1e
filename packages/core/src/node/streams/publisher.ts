/**
 * Sends committed changes from the outboxes of registers to one shard of a stream, and then has them removed from those
 * outboxes. It may give up at any time: the outboxes keep the changes, and the background upkeep of registers offers
 * them again (I481).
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
  /**
   * Returns the member that should write the next changes to the stream's shard. The members in `passed` are left out,
   * because they have already failed to. Undefined if no member is left.
   */
  readonly appenderOf: (passed: readonly string[]) => string | undefined;
  readonly ask: (member: string, message: Append, done: (reply: Message | NoReply) => void) => Cancel | void;
}

interface Queued extends StreamChange {
  readonly name: string;
  readonly id: Uint8Array;
  floor: number;
}

/**
 * Each new change in an outbox gets a `floor`: the number of pages that the shard had when the change was made. The
 * appender looks for duplicates of the change only in later pages. This is how long the last known number of pages is
 * used for that. An older number would still be correct, but could lie before the pages that the appender remembers,
 * which forces a slow search.
 */
const FLOOR_FRESH_MS = 2_000;
/** The estimated memory of a queued change, not counting its stream record. */
const QUEUED_BYTES = 256;

export class Publisher {
  readonly #options: PublisherOptions;
  /**
   * The changes that wait to be appended to the stream's shard, keyed by their IDs. A change is queued only when all
   * earlier changes of its key are queued or already in the shard, which keeps them in order (I479).
   */
  readonly #queue = new Map<string, Queued>();
  #queueBytes = 0;
  /**
   * The IDs of changes that are already in the stream's shard, but may still be in their registers' outboxes. If an
   * outbox offers such a change again, it is skipped.
   */
  readonly #published = new Set<string>();
  /**
   * The IDs, by key hash, of registers with a change that cannot be sent yet, because it lacks a `floor`: a lower bound
   * of its position in the shard.
   */
  readonly #floorless = new Map<bigint, Uint8Array>();
  /**
   * The callbacks of writes whose response is held back until their change is in the stream, keyed by the change's ID.
   */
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

  /**
   * Queues a register's changes for publication. `changes` must be all changes for this shard in the register's outbox,
   * from a state that is chosen.
   */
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

  /**
   * Calls `done` when the change with this key and version is in the shard, or after a short timeout. A stream that is
   * unavailable must not block writes to its table.
   */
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

  /**
   * Sends the next batch to the shard's appender, and tries other members if that one fails. Returns false if the batch
   * could not be published.
   */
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
      // A change can be sent to the shard only if it has a `floor`: a page number after which the appender looks for
      // duplicates of the change. A change gets none if it is made while the shard's number of pages is unknown. The
      // appender's response has just told this node that number.
      //
      // Any operation on a register gives the waiting changes in its outbox the known number as their floor, and offers
      // them to this publisher again. To trigger that, run the operation that removes published changes from an outbox
      // (`#empty`), with the bound `NO_BALLOT`, so that it removes none.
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

  /**
   * Finds out which of the queued changes are already in the stream's shard, by reading its pages from the number
   * `floor` + 1 to `last`. Returns false if the pages could not be read.
   *
   * The pages up to `floor` need no search, because they were written before the changes were made, or have been
   * searched already. The pages after `last` are left to the shard's appender, which checks for duplicates itself, but
   * remembers only those most recent pages.
   */
  *#search(floor: number, last: number): Task<boolean> {
    const { pages } = this.#options;
    // Search the stream's pages only for the changes that are queued now. A change that is queued later may be in the
    // stream already, because an outbox keeps offering a change until it is removed there. Its page could be one that
    // the search has passed, so it would wrongly count as absent.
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

  /**
   * Completes changes that are now in the shard: wakes their writers, and has them removed from their outboxes. All
   * earlier changes of the same keys are in the shard too, and are removed with them.
   */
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
