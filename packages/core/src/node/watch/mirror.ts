/** The serving node's copy of one member's notices about a bucket. One question at a time keeps it up to date, for all watchers. */
import { namesOf, type KeyNames } from "../../base/key-id.js";
import type { Message } from "../../wire/messages.js";
import type { AskChanges, Changed } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import type { NoReply } from "../rpc/calls.js";
import { nameOf, NoticeLog, type NamedNotice, type LogMemory } from "./notice-log.js";

/** Counts events on the serving node, to tell which came first. The clock's milliseconds are too coarse for that. */
export class Moments {
  #last = 0;

  next(): number {
    return ++this.#last;
  }
}

export interface Heard extends NamedNotice {
  readonly names: KeyNames;
  readonly mirror: Mirror;
  /** The moment at which it reached this node. */
  readonly heardAt: number;
}

export interface MirrorOptions {
  readonly environment: Environment;
  readonly moments: Moments;
  readonly memory: LogMemory;
  /** Returns a function that ends the wait. */
  readonly ask: (member: string, question: AskChanges, done: (reply: Message | NoReply) => void) => () => void;
  readonly isStray: (id: Uint8Array) => boolean;
}

export interface MirrorListener {
  /** Called before the log gets these entries. */
  beforeEntries(entries: readonly Heard[]): void;
  /** Called before the log is emptied. */
  beforeRestart(): void;
  /** Called after each reply, and when none came. */
  afterReply(): void;
}

/** Short, because a member counts as heard only at the moment when it was asked. */
const WAIT_MS = 2_000;
const RETRY_MS = 250;

export class Mirror {
  readonly log: NoticeLog<Heard>;
  /** The start of the member to which the numbers belong; 0 until it has answered. */
  boot = 0;
  deletedAt = 0;
  /** The log has all notices that the member had at this moment. */
  completeAt = 0;
  #memberFloor = 0;
  #wantedAt = 0;
  #isWaiting = false;
  #cancel = (): void => {};

  constructor(
    readonly options: MirrorOptions,
    readonly bucket: string,
    readonly member: string,
    readonly instance: number,
    readonly listener: MirrorListener,
  ) {
    this.log = new NoticeLog(options.memory);
    this.#askAfter(0);
  }

  /** Whether the member has older notices than the log, which began at its newest. */
  get mayRewind(): boolean {
    return this.#memberFloor < this.log.floor && !this.log.hasOverflowed;
  }

  /** Fetches the notices again from this number on. */
  rewind(number: number): void {
    this.listener.beforeRestart();
    this.log.restart(Math.max(number, this.#memberFloor));
    this.completeAt = 0;
    this.#askAfter(0);
  }

  /** Makes `completeAt` pass this moment soon. */
  hurry(moment: number): void {
    this.#wantedAt = moment;
    if (this.#isWaiting) this.#askAfter(0);
  }

  stop(): void {
    this.#cancel();
    this.log.restart(0);
  }

  #askAfter(delayMs: number): void {
    this.#cancel();
    this.#isWaiting = delayMs > 0;
    this.#cancel = this.options.environment.clock.after(delayMs, () => this.#ask());
  }

  #ask(): void {
    const { bucket, boot, log } = this;
    const askedAt = this.options.moments.next();
    this.#isWaiting = this.completeAt > this.#wantedAt;
    const question = { kind: "changes", bucket, boot, after: log.head, waitMs: this.#isWaiting ? WAIT_MS : 0 } as const;
    let isOpen = true;
    const cancel = this.options.ask(this.member, question, (reply) => {
      if (!isOpen) return;
      isOpen = false;
      if (reply.kind === "changed") this.#take(reply, askedAt);
      this.#askAfter(reply.kind === "changed" || this.#wantedAt > askedAt ? 0 : RETRY_MS);
      this.listener.afterReply();
    });
    if (!isOpen) return;
    this.#cancel = () => {
      isOpen = false;
      cancel();
    };
  }

  #take({ boot, floor, deletedAt, after, upTo, notices, more }: Changed, askedAt: number): void {
    const { environment, moments, isStray } = this.options;
    const { log, listener } = this;
    if (boot !== this.boot || after !== log.head) {
      listener.beforeRestart();
      log.restart(after);
    }
    this.boot = boot;
    this.deletedAt = deletedAt;
    this.#memberFloor = floor;
    const heardAt = moments.next();
    const entries = notices
      .filter(({ id }) => !isStray(id))
      .map(({ number, id, bytes, digest, version, isDeleted, expiredAtMs }) => ({
        // A copy of the id, which would otherwise keep its whole frame in memory.
        notice: { number, id: id.slice(), bytes, digest, version, isDeleted, expiredAtMs },
        name: nameOf(id),
        names: namesOf(environment.primitives, id),
        mirror: this,
        heardAt,
      }));
    listener.beforeEntries(entries);
    for (const entry of entries) log.append(entry);
    log.head = upTo;
    if (!more) this.completeAt = askedAt;
  }
}
