/**
 * One watcher on the serving node: moves its cursors over the mirrors, and makes pages of the keys that it passes. All that
 * matters is in its position, so the node may forget it between two pages. It has no queue: a slow watcher only falls behind (I427).
 */
import { ok, type Outcome } from "../../base/failure.js";
import type { KeyNames } from "../../base/key-id.js";
import type { KeyChange, WatchScope } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Feed } from "./feed.js";
import type { Heard, Mirror, Moments } from "./mirror.js";
import type { Cursor, Position } from "./position.js";
import { bytesOf, type SharedRead, type SharedReads } from "./shared-reads.js";
import { topicOf } from "./topics.js";

export interface WatcherOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  readonly moments: Moments;
  readonly reads: SharedReads;
  /** On how many members each acknowledged write of the bucket is, at least. */
  readonly copiesOf: (bucket: string) => number;
}

/** `reset`: changes may be lost. `level`: the watcher has had all notices of its keys. Otherwise its next changes, which may be none. */
export type WatchStep = "reset" | "level" | readonly KeyChange[];

const PAGE = { noticesMax: 384, bytesMax: 1024 * 1024 };
/** How many notices of a member one step looks at. */
const LOOKS_MAX = 8_192;

export class Watcher {
  readonly topic: number;
  /** The moment at which it came to this node. */
  readonly #since: number;
  /** The moment at which a cursor last broke, or later. */
  #brokenAt: number;

  constructor(
    readonly options: WatcherOptions,
    readonly feed: Feed,
    readonly scope: WatchScope,
    readonly position: Position,
  ) {
    this.topic = topicOf(options.environment.primitives, scope);
    this.#brokenAt = this.#since = options.moments.next();
    if (position.broken.size > 0) feed.hurry(this.#brokenAt);
  }

  /** A watcher at the ends of the mirrors. */
  static atEnd(options: WatcherOptions, feed: Feed, scope: WatchScope): Watcher {
    const watcher = Math.floor(options.environment.rng.float() * 2 ** 32);
    const position: Position = { watcher, cursors: new Map(), broken: new Set(), awaited: new Set() };
    const fresh = new Watcher(options, feed, scope, position);
    for (const { instance, boot, log } of feed.mirrors.values()) {
      if (boot !== 0) position.cursors.set(instance, { boot, number: log.head });
    }
    return fresh;
  }

  /** Only while the watcher is level. */
  skipAhead(): void {
    for (const mirror of this.feed.mirrors.values()) {
      const cursor = this.#cursorIn(mirror);
      if (cursor !== undefined) cursor.number = Math.max(cursor.number, mirror.log.head);
    }
    if (this.position.broken.size > 0 && this.#hasHeardAll()) this.position.broken.clear();
  }

  /** After a failure, the watcher must be made anew from its last position. */
  step(done: Reply<WatchStep>): void {
    if (this.#mayHaveLost()) return done(ok("reset"));
    const found: Heard[] = [];
    // The oldest come first. But a member's earlier notices may be heard last, and its cursor could not pass the others without them.
    const ranks = new Map<Heard, number>();
    const reached = new Map<Mirror, { readonly cursor: Cursor; number: number }>();
    let isAtEnd = true;
    for (const mirror of this.feed.mirrors.values()) {
      const cursor = this.#cursorIn(mirror);
      if (cursor === undefined) continue;
      const most = found.length + PAGE.noticesMax;
      let looks = 0;
      let rank = 0;
      const number = mirror.log.visitAfter(cursor.number, (heard) => {
        if (found.length === most || ++looks > LOOKS_MAX) return false;
        if (!isIn(this.scope, heard.names)) return true;
        ranks.set(heard, (rank = Math.max(rank, heard.heardAt)));
        found.push(heard);
        return true;
      });
      reached.set(mirror, { cursor, number });
      isAtEnd &&= number >= mirror.log.head;
    }
    if (isAtEnd && found.length === 0) {
      this.skipAhead();
      return done(ok("level"));
    }
    const mends = isAtEnd && this.position.broken.size > 0 && this.#hasHeardAll();
    found.sort((a, b) => (ranks.get(a) as number) - (ranks.get(b) as number));
    this.#read(found, (outcome) => {
      // The oldest key would hold up all others for ever, and only a reset may pass it by.
      if (!outcome.ok) return done(this.options.reads.isUnreadable((found[0] as Heard).name) ? ok("reset") : outcome);
      const { changes, left } = outcome.value;
      for (const { mirror, notice } of left) {
        const end = reached.get(mirror) as { number: number };
        end.number = Math.min(end.number, notice.number - 1);
      }
      for (const { cursor, number } of reached.values()) cursor.number = number;
      if (mends && left.length === 0) this.position.broken.clear();
      done(ok(changes));
    });
  }

  /** Reads the keys of the first notices, as many as fit a page. `left` are the other notices. */
  #read(found: Heard[], done: Reply<{ readonly changes: KeyChange[]; readonly left: Heard[] }>): void {
    const byKey = new Map<string, Heard[]>();
    const left: Heard[] = [];
    let bytes = 0;
    for (const [at, heard] of found.entries()) {
      const notices = byKey.get(heard.name);
      if (notices !== undefined) notices.push(heard);
      else if (at >= PAGE.noticesMax || bytes >= PAGE.bytesMax) left.push(heard);
      else {
        byKey.set(heard.name, [heard]);
        bytes += heard.notice.bytes;
      }
    }
    const keys = [...byKey.values()];
    const outcomes: Outcome<SharedRead>[] = [];
    let open = keys.length + 1;
    const ended = (): void => {
      if (--open > 0) return;
      const changes: KeyChange[] = [];
      // A value may have grown since its notice.
      let sentBytes = 0;
      for (const [at, outcome] of outcomes.entries()) {
        if (!outcome.ok && at === 0) return done(outcome);
        if (!outcome.ok || sentBytes >= PAGE.bytesMax) left.push(...(keys[at] as Heard[]));
        else if (this.#take(outcome.value, changes)) sentBytes += bytesOf(outcome.value);
      }
      done(ok({ changes, left }));
    };
    for (const [at, notices] of keys.entries()) {
      this.options.reads.read(this.feed, notices, this.#since, (outcome) => {
        outcomes[at] = outcome;
        ended();
      });
    }
    ended();
  }

  /** Adds the read to the page, unless the watcher has had it. */
  #take({ change, sentTo, awaited }: SharedRead, changes: KeyChange[]): boolean {
    for (const instance of awaited ?? []) this.position.awaited.add(instance);
    if (change === undefined || sentTo.has(this.#since)) return false;
    sentTo.add(this.#since);
    changes.push(change);
    return true;
  }

  /** Undefined if the mirror has not heard of the start to which the cursor belongs, or still lacks notices above the cursor (I1371). */
  #cursorIn(mirror: Mirror): Cursor | undefined {
    const cursor = this.position.cursors.get(mirror.instance);
    return cursor?.boot === mirror.boot && mirror.follows(this.topic, cursor.number) ? cursor : undefined;
  }

  /**
   * Moves each cursor to where its member has notices. It *breaks* if that skips any. Each acknowledged write is named by W
   * members, so none is lost while fewer than W cursors are broken (I426).
   */
  #mayHaveLost(): boolean {
    const { membership, copiesOf } = this.options;
    const { cursors, broken, awaited } = this.position;
    const { mirrors } = this.feed;
    for (const instance of cursors.keys()) {
      if (mirrors.has(instance)) continue;
      cursors.delete(instance);
      this.#break(instance);
    }
    for (const mirror of mirrors.values()) {
      const { instance, boot } = mirror;
      if ((cursors.get(instance)?.boot ?? 0) < boot) {
        cursors.set(instance, { boot, number: 0 });
        this.#break(instance);
      }
      const cursor = cursors.get(instance);
      if (cursor?.boot !== boot) continue;
      if (cursor.number < mirror.deletedAt) return true;
      const floor = mirror.reach(this.topic, cursor.number);
      if (floor === undefined || cursor.number >= floor) continue;
      cursor.number = floor;
      this.#break(instance);
    }
    for (const instance of awaited) {
      const name = membership.memberTable.nameOf(instance);
      if (name === undefined || membership.seemsAlive(name)) return true;
    }
    return broken.size > 0 && broken.size >= copiesOf(this.scope.bucket);
  }

  #break(instance: number): void {
    this.position.broken.add(instance);
    this.#brokenAt = this.options.moments.next();
    this.feed.hurry(this.#brokenAt);
  }

  /** Whether the mirrors have all that the members named up to the last break. Once the watcher has that, it lacks nothing. */
  #hasHeardAll(): boolean {
    const isHeard = (mirror: Mirror): boolean =>
      mirror.completeAt > this.#brokenAt && this.#cursorIn(mirror) !== undefined;
    return [...this.feed.mirrors.values()].every(isHeard);
  }
}

function isIn({ key, prefix }: WatchScope, names: KeyNames): boolean {
  return key === "" ? names.key.startsWith(prefix) : names.key === key && (names.sort ?? "").startsWith(prefix);
}
