/** A client that watches keys through one member after another, and is away at times. It keeps what check/feed.ts needs. */
import type { Got, Message, WatchScope } from "@kvorum/core";
import type { Company } from "./company.js";

const WAIT_MS = 500;
const ANSWER_MS = 3_000;
const RETRY_MS = 100;

export class Watcher {
  /** When it was last told `ready` or `reset`; Infinity before. */
  sinceMs = Infinity;
  /** The last change of each key since then. */
  readonly seen = new Map<string, Got>();
  /** When it asked for the last page that stayed empty. */
  quietSinceMs = -1;
  /** The member that it asks, as an index into the list of all. */
  place = 0;
  /** Returns for how long it is away after a page. */
  pauseMs = (): number => 0;
  #cursor = "";
  #isOn = false;
  #isAsking = false;

  constructor(
    readonly all: Company,
    readonly name: string,
    readonly scope: WatchScope,
  ) {}

  get isIdle(): boolean {
    return !this.#isAsking;
  }

  covers(key: string): boolean {
    return this.scope.key === "" ? key.startsWith(this.scope.prefix) : key === this.scope.key;
  }

  resume(): void {
    this.#isOn = true;
    if (!this.#isAsking) this.#ask();
  }

  /** It still takes the page that it has asked for. */
  leave(): void {
    this.#isOn = false;
  }

  #ask(): void {
    const { world } = this.all;
    this.#isAsking = this.#isOn;
    if (!this.#isOn) return;
    const node = this.all.nodeAt(this.place);
    const askedMs = world.nowMs;
    if (node === undefined) return this.#take(undefined, askedMs);
    const message = { kind: "client-watch", ...this.scope, cursor: this.#cursor, waitMs: WAIT_MS } as const;
    world.request(this.name, node, message, ANSWER_MS, (reply) => this.#take(reply, askedMs));
  }

  #take(reply: Message | undefined, askedMs: number): void {
    const { world, taken } = this.all;
    if (reply?.kind !== "client-watched") {
      this.place++;
      return void world.after(RETRY_MS, () => this.#ask());
    }
    if (reply.isReset) taken.mark("a watcher was reset");
    if (reply.isReset || this.#cursor === "") {
      this.sinceMs = world.nowMs;
      this.seen.clear();
    } else if (reply.changes.length === 0) this.quietSinceMs = askedMs;
    for (const { key, got } of reply.changes) this.seen.set(key, { ...got, body: got.body.slice() });
    this.#cursor = reply.cursor;
    world.after(this.pauseMs(), () => this.#ask());
  }
}
