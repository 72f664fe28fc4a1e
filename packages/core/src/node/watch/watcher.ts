/**
 * One watcher, on the node that serves it. It advances its cursors through the local copies of the members' change
 * notifications, reads the changed keys, and returns them as pages.
 *
 * All essential state is in its position, which the client holds, so the node may forget the watcher between two pages.
 * It has no queue: a slow watcher only falls behind (I427).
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
  /** The least number of members that store each acknowledged write of the bucket. */
  readonly copiesOf: (bucket: string) => number;
}

/**
 * The result of one step of a watcher. `reset` means that it may have missed changes, so its client must list the keys
 * again. `level` means that it has processed all notifications for its keys. Otherwise the result is its next changes,
 * which may be none.
 */
export type WatchStep = "reset" | "level" | readonly KeyChange[];

const PAGE = { noticesMax: 384, bytesMax: 1024 * 1024 };
/**
 * The most change notifications from each member that a watcher examines at one time, in search of those for its own
 * keys. It continues with the rest later, so that it does not hold up other requests.
 */
const LOOKS_MAX = 8_192;

export class Watcher {
  readonly topic: number;
  /**
   * When this node began to serve the watcher, by the logical clock `Moments`, whose numbers are unique and only tell
   * what happened first on this node. The watcher uses no cached read that began earlier.
   */
  readonly #since: number;
  /**
   * A cursor of this watcher may have to skip change notifications that are no longer available, for example after
   * their member has restarted. This is when that last happened, as a number from this node's logical clock
   * (`Moments`). If it has not happened on this node, it is when the watcher came here, since a cursor may have skipped
   * some at another node before.
   */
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

  /** Creates a watcher that starts after all change notifications that this node has received so far. */
  static atEnd(options: WatcherOptions, feed: Feed, scope: WatchScope): Watcher {
    const watcher = Math.floor(options.environment.rng.float() * 2 ** 32);
    const position: Position = { watcher, cursors: new Map(), broken: new Set(), awaited: new Set() };
    const fresh = new Watcher(options, feed, scope, position);
    for (const { instance, boot, log } of feed.mirrors.values()) {
      if (boot !== 0) position.cursors.set(instance, { boot, number: log.head });
    }
    return fresh;
  }

  /**
   * Moves the watcher's cursors past all change notifications that this node has received so far. It may be called only
   * when none of the skipped notifications concern this watcher's keys.
   */
  skipAhead(): void {
    for (const mirror of this.feed.mirrors.values()) {
      const cursor = this.#cursorIn(mirror);
      if (cursor !== undefined) cursor.number = Math.max(cursor.number, mirror.log.head);
    }
    if (this.position.broken.size > 0 && this.#hasHeardAll()) this.position.broken.clear();
  }

  /**
   * Finds the next change notifications for the watcher's keys, reads those keys, and advances the watcher's cursors
   * past the notifications. After a failure this object must be discarded, and a new one created from the last position
   * that the client was given.
   */
  step(done: Reply<WatchStep>): void {
    if (this.#mayHaveLost()) return done(ok("reset"));
    const found: Heard[] = [];
    // Process the change notifications in the order in which they reached this node, but never one before a
    // notification with a lower sequence number from the same member. That lower one may have been fetched later, and
    // the watcher's cursor for the member could not advance without it.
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
      // If the key of the oldest notification has been unreadable for a long time, it would block the changes to all
      // other keys forever. Skipping it silently would lose a change. So reset the watcher, which makes its client list
      // the keys again.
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

  /**
   * Reads the keys that the change notifications in `found` name, in that order, as many as fit into one page for the
   * client. `done` gets the keys' `changes`, and in `left` the notifications that remain for a later page.
   */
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
      // The keys were chosen by the sizes in their notifications. Add up the real sizes too, because a value may have
      // grown since then, and the page must stay within its limit.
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

  /**
   * Adds a changed key, as it has just been read, to the `changes` for the client's next page, unless this watcher has
   * already been sent that state of the key. Returns whether it was added.
   */
  #take({ change, sentTo, awaited }: SharedRead, changes: KeyChange[]): boolean {
    for (const instance of awaited ?? []) this.position.awaited.add(instance);
    if (change === undefined || sentTo.has(this.#since)) return false;
    sentTo.add(this.#since);
    changes.push(change);
    return true;
  }

  /**
   * The watcher's cursor for the member whose notifications `mirror` copies, if that cursor can be advanced now.
   * Undefined if the member has restarted between the cursor's notifications and the mirror's, so that their sequence
   * numbers are not comparable, or if the mirror still lacks notifications above the cursor (I1371).
   */
  #cursorIn(mirror: Mirror): Cursor | undefined {
    const cursor = this.position.cursors.get(mirror.instance);
    return cursor?.boot === mirror.boot && mirror.follows(this.topic, cursor.number) ? cursor : undefined;
  }

  /**
   * Whether the watcher may have missed a change, so that it must be reset, which makes its client list the keys again.
   *
   * A cursor may point to notifications that its member no longer has, as after a restart. This method moves such a
   * cursor forward to the oldest one that is available, and records it as *broken*. Every acknowledged write is
   * reported by at least W members, so no write is missed while fewer than W cursors are broken (I426).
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

  /**
   * A cursor of this watcher may have skipped notifications that its member has lost. But each write is stored by
   * several members, and each of them reports it, so the other members' notifications fill the gap.
   *
   * `#brokenAt` is the last time at which a cursor skipped any. This method tells whether this node has fetched, from
   * every member, all notifications that existed at that time. If so, the gap is filled as soon as the watcher has
   * processed the fetched notifications.
   */
  #hasHeardAll(): boolean {
    const isHeard = (mirror: Mirror): boolean =>
      mirror.completeAt > this.#brokenAt && this.#cursorIn(mirror) !== undefined;
    return [...this.feed.mirrors.values()].every(isHeard);
  }
}

function isIn({ key, prefix }: WatchScope, names: KeyNames): boolean {
  return key === "" ? names.key.startsWith(prefix) : names.key === key && (names.sort ?? "").startsWith(prefix);
}
