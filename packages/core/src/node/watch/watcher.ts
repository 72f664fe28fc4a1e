/**
 * One watcher, on the node that serves it. It advances its cursors through the local copies of the members' change
 * notifications, reads the changed keys, and returns them as pages.
 *
 * All essential state is in its position, which the client holds, so the node may forget the watcher between two pages.
 * It has no queue: a slow watcher only falls behind (I427).
 */
import { ok, type Outcome } from "../../base/failure.js";
import { isWatched, type KeyChange, type WatchScope } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Heard, Mirror, Moments } from "./mirror.js";
import { keysInOrder, PageCursors, type Stretch } from "./page-order.js";
import type { Cursor, Position, PositionTexts } from "./position.js";
import { bytesOf, type SharedRead, type SharedReads } from "./shared-reads.js";
import { topicOf } from "./topics.js";
import type { WatchedBucket } from "./watched-bucket.js";

export interface WatcherOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  readonly moments: Moments;
  readonly reads: SharedReads;
  /** The least number of members that store each acknowledged write of the bucket. */
  readonly copiesOf: (bucket: string) => number;
  readonly texts: PositionTexts;
}

export interface Changes {
  readonly changes: readonly KeyChange[];
  /** The position after each change but the last. */
  readonly cursors: readonly string[];
}

export const NO_CHANGES: Changes = { changes: [], cursors: [] };

/**
 * The result of one step of a watcher. `reset` means that it may have missed changes, so its client must list the keys
 * again. `level` means that it has processed all notifications for its keys, and `early` that this node is still
 * fetching them. Otherwise the result is its next changes,
 * which may be none.
 */
export type WatchStep = "reset" | "level" | "early" | Changes;

const PAGE = { noticesMax: 384, bytesMax: 1024 * 1024 };
/**
 * The most change notifications from each member that a watcher examines at one time, in search of those for its own
 * keys. It continues with the rest later, so that it does not hold up other requests.
 */
const LOOKS_MAX = 8_192;
/** For how long a resumed watcher waits for the earlier notifications of all members. */
const PATIENCE_MS = 500;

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
  #patientUntilMs: number;

  constructor(
    readonly options: WatcherOptions,
    readonly watched: WatchedBucket,
    readonly scope: WatchScope,
    readonly position: Position,
  ) {
    this.topic = topicOf(options.environment.primitives, scope);
    this.#brokenAt = this.#since = options.moments.next();
    this.#patientUntilMs = position.cursors.size === 0 ? 0 : options.environment.clock.monotonicMs() + PATIENCE_MS;
    if (position.broken.size > 0) watched.hurry(this.#brokenAt);
  }

  /** Creates a watcher that starts after all change notifications that this node has received so far. */
  static atEnd(options: WatcherOptions, watched: WatchedBucket, scope: WatchScope): Watcher {
    const watcher = Math.floor(options.environment.rng.float() * 2 ** 32);
    const position: Position = { watcher, cursors: new Map(), broken: new Set(), awaited: new Set() };
    const fresh = new Watcher(options, watched, scope, position);
    for (const { instance, boot, log } of watched.mirrors.values()) {
      if (boot !== 0) position.cursors.set(instance, { boot, number: log.head });
    }
    return fresh;
  }

  /**
   * Moves the watcher's cursors past all change notifications that this node has received so far. It may be called only
   * when none of the skipped notifications concern this watcher's keys.
   */
  skipAhead(): void {
    for (const mirror of this.watched.mirrors.values()) {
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
    if (this.#isEarly()) return done(ok("early"));
    const stretches = [...this.watched.mirrors.values()].flatMap((mirror) => this.#stretchOf(mirror) ?? []);
    const isAtEnd = stretches.every(({ mirror, end }) => end >= mirror.log.head);
    const keys = keysInOrder(stretches);
    if (isAtEnd && keys.length === 0) {
      this.skipAhead();
      return done(ok("level"));
    }
    const mends = isAtEnd && this.position.broken.size > 0 && this.#hasHeardAll();
    const chosen = forOnePage(keys);
    this.#read(chosen, (outcomes) => {
      // If the key of the oldest notification has been unreadable for a long time, it would block the changes to all
      // other keys forever. Skipping it silently would lose a change. So reset the watcher, which makes its client list
      // the keys again.
      const [first] = outcomes;
      if (first?.ok === false)
        return done(this.options.reads.isUnreadable(keys[0]?.[0]?.name ?? "") ? ok("reset") : first);
      const { page, passed } = this.#page(stretches, chosen, outcomes);
      if (mends && passed === keys.length) this.position.broken.clear();
      done(ok(page));
    });
  }

  /**
   * Whether this node has just taken over the watcher, and still lacks a member's earlier notifications. If it went on
   * without them, that member's cursor would stay behind, and repeat the same changes after the next interruption.
   */
  #isEarly(): boolean {
    const { environment, membership } = this.options;
    const isAwaited = (mirror: Mirror): boolean =>
      (this.#cursorIn(mirror) === undefined || mirror.completeAt === 0) &&
      (mirror.member === environment.self || membership.seemsAlive(mirror.member));
    if (environment.clock.monotonicMs() < this.#patientUntilMs && this.watched.mirrors.values().some(isAwaited))
      return true;
    this.#patientUntilMs = 0;
    return false;
  }

  /** The member's next notifications for this watcher's keys, or undefined if its cursor cannot be advanced now. */
  #stretchOf(mirror: Mirror): Stretch | undefined {
    const cursor = this.#cursorIn(mirror);
    if (cursor === undefined) return undefined;
    const notices: Heard[] = [];
    let looks = 0;
    const end = mirror.log.visitAfter(cursor.number, (heard) => {
      if (notices.length === PAGE.noticesMax || ++looks > LOOKS_MAX) return false;
      if (isWatched(this.scope, heard.names) && cursor.ahead?.includes(heard.notice.number) !== true)
        notices.push(heard);
      return true;
    });
    return { mirror, cursor, notices, end };
  }

  #read(keys: readonly Heard[][], done: (outcomes: readonly Outcome<SharedRead>[]) => void): void {
    const outcomes: Outcome<SharedRead>[] = [];
    let open = keys.length + 1;
    const ended = (): void => void (--open === 0 && done(outcomes));
    for (const [at, notices] of keys.entries()) {
      this.options.reads.read(this.watched, notices, this.#since, (outcome) => {
        outcomes[at] = outcome;
        ended();
      });
    }
    ended();
  }

  /** Makes a page of the keys that were read, and advances the cursors. `passed` is the number of keys that it covers. */
  #page(
    stretches: readonly Stretch[],
    keys: readonly Heard[][],
    outcomes: readonly Outcome<SharedRead>[],
  ): { readonly page: Changes; readonly passed: number } {
    const { texts } = this.options;
    const moving = new PageCursors(stretches);
    const changes: KeyChange[] = [];
    const cursors: string[] = [];
    let passed = 0;
    // The keys were chosen by the sizes in their notifications. Add up the real sizes too, because a value may have
    // grown since then, and the page must stay within its limit.
    let sentBytes = 0;
    for (const [at, outcome] of outcomes.entries()) {
      if (!outcome.ok || sentBytes >= PAGE.bytesMax) continue;
      if (this.#take(outcome.value, changes)) {
        if (changes.length > 1) cursors.push(texts.format(this.scope, this.position));
        sentBytes += bytesOf(outcome.value) + (cursors.at(-1)?.length ?? 0);
      }
      moving.pass(keys[at] as Heard[]);
      passed++;
    }
    return { page: { changes, cursors }, passed };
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
    const { mirrors } = this.watched;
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
    this.watched.hurry(this.#brokenAt);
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
    return this.watched.mirrors.values().every(isHeard);
  }
}

/** The first keys, as many as fit into one page for the client. */
function forOnePage(keys: readonly Heard[][]): Heard[][] {
  let bytes = 0;
  const end = keys.findIndex(([heard]) => (bytes += heard?.notice.bytes ?? 0) >= PAGE.bytesMax);
  return keys.slice(0, Math.min(PAGE.noticesMax, end < 0 ? keys.length : end + 1));
}
