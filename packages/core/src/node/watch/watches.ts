/**
 * Serves clients' watch requests (decision 74). It validates each request for a page of changes, and finds or creates
 * its watcher, and the state that all watchers of its bucket share.
 */
import { CLIENT_GONE, fail, ok, type Outcome } from "../../base/failure.js";
import { isOrderedKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem, keyProblem, sortProblem, SYSTEM_BUCKET } from "../../base/names.js";
import type { Hangup } from "../../ports/hangup.js";
import type { ClientWatched, WatchScope } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import type { WatchApi, WatchQuery, WatchStats } from "../api/watch.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { CatchUp } from "../membership/catch-up.js";
import { TOO_MANY_BUCKETS } from "./own-changes.js";
import { Poll, type Page } from "./poll.js";
import { endOf } from "./topic-mirror.js";
import { topicOf } from "./topics.js";
import { WatchedBucket, type WatchedBucketOptions } from "./watched-bucket.js";
import { Watcher, type WatcherOptions } from "./watcher.js";

export interface WatchesOptions extends WatchedBucketOptions, WatcherOptions {
  readonly membership: WatchedBucketOptions["membership"];
  readonly buckets: Pick<Buckets, "kindOf">;
  readonly catchUp: Pick<CatchUp, "whenDone">;
  readonly stats: WatchStats;
  /** The error with which this node currently refuses all requests, or undefined if it accepts them. */
  readonly refusal: () => Outcome<never> | undefined;
}

const LOOK_MS = 1_000;
/**
 * How long this node keeps the state of a watch without a request from its client: the registration of the watched key
 * or prefix, and the `Watcher` that the next request would continue.
 */
const IDLE_MS = 20_000;

const TOO_MANY = fail("overloaded", `${limits.watchersMax} watchers wait at this node already; ask another node`);
const CUT_OFF = fail("quorum-not-met", "this node hears less than half of the members; ask again, or another node");
const BAD_CURSOR = fail("bad-parameter", "the position is not one that a watch gave; begin again without it");

export class Watches implements WatchApi {
  readonly #options: WatchesOptions;
  readonly #watched = new Map<string, WatchedBucket>();
  readonly #polls = new Set<Poll>();
  /**
   * The watchers that have been sent a page of changes and have not asked for the next one yet, oldest first. Each is
   * keyed by the position that it returned to its client, which the next request passes back. A watcher that is resumed
   * from here can use cached reads, and is not sent the same change twice.
   */
  readonly #between = new Map<string, { readonly watcher: Watcher; readonly atMs: number }>();
  #cancelLook: (() => void) | undefined;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  get waiting(): number {
    return this.#polls.size;
  }

  /**
   * Serves a request for a page of changes. A first request waits until this node has caught up on bucket settings,
   * because it depends on whether the bucket is ordered, which a node that was paused may not know yet (I445).
   */
  watch(query: WatchQuery, reply: Reply<ClientWatched>, hangup?: Hangup): void {
    if (query.cursor !== "") this.#poll(query, reply, hangup);
    else this.#options.catchUp.whenDone(limits.clockWaitMs, () => this.#poll(query, reply, hangup));
  }

  #poll(query: WatchQuery, reply: Reply<ClientWatched>, hangup: Hangup | undefined): void {
    const { bucket, key, prefix, cursor } = query;
    const scope = { bucket, key, prefix };
    const refusal = hangup?.hasHappened === true ? CLIENT_GONE : this.#refusal(query);
    if (refusal !== undefined) return reply(refusal);
    const known = this.#takeWatcher(scope, cursor);
    const position = known?.position ?? (cursor === "" ? "none" : this.#options.texts.parse(scope, cursor));
    if (position === undefined) return reply(BAD_CURSOR);
    const topic = known?.topic ?? topicOf(this.#options.environment.primitives, scope);
    const watched = this.#watchedOf(bucket, topic);
    const poll = new Poll(this.#options, watched, scope, topic, (outcome) => {
      this.#polls.delete(poll);
      forget?.();
      if (outcome.ok && query.waitMs > 0 && cursor !== "" && this.#isInVain(outcome.value)) return reply(CUT_OFF);
      reply(outcome.ok ? ok(this.#answer(outcome.value)) : outcome);
    });
    const forget = hangup?.watch(() => poll.end(CLIENT_GONE));
    this.#polls.add(poll);
    if (typeof position === "string") return poll.begin(position === "foreign");
    const watcher = known?.watched === watched ? known : new Watcher(this.#options, watched, scope, position);
    poll.continue(watcher, Math.min(query.waitMs, limits.watchWaitMs));
  }

  /**
   * Handles a member's message that it has new change notifications for this node's registration of a bucket. If this
   * node has no such registration, it tells the member to end it. The registration is then from before a restart of
   * this node, or the message that ended it was lost.
   */
  hearDue(bucket: string, member: string, instance: number): void {
    if (this.#watched.get(bucket)?.hearDue(instance) !== true) this.#options.tell(member, endOf(this.#options, bucket));
  }

  /**
   * Called when the node stops. Fails all waiting watch requests with the error `why`, so that their clients continue
   * at other nodes, and stops fetching change notifications from the members.
   */
  stop(why: Outcome<never>): void {
    this.#cancelLook?.();
    for (const poll of this.#polls) poll.end(why);
    for (const watched of this.#watched.values()) watched.stop();
    this.#watched.clear();
  }

  #refusal(query: WatchQuery): Outcome<never> | undefined {
    const { buckets, refusal } = this.#options;
    // Watching a range of sort keys requires an ordered bucket, but only a watch's first request is checked for that. A
    // watch continues after its bucket is deleted, and the bucket then no longer counts as ordered.
    const problem = scopeProblem(query, query.cursor !== "" || isOrderedKind(buckets.kindOf(query.bucket)));
    if (problem !== undefined) return fail("bad-parameter", problem);
    if (this.#polls.size >= limits.watchersMax) return TOO_MANY;
    if (this.#watched.size >= limits.watchedBucketsMax && !this.#watched.has(query.bucket)) return TOO_MANY_BUCKETS;
    return refusal();
  }

  /**
   * Whether a watcher's page of changed keys is empty, and this node can reach fewer than half of the members. Such a
   * page does not show that nothing has changed, so the request fails instead, and the client can try a
   * better-connected node.
   */
  #isInVain({ isReset, changes }: Page): boolean {
    if (isReset || changes.length > 0) return false;
    const { environment, membership } = this.#options;
    const members = membership.memberTable.members();
    const heard = members.filter(({ name }) => name === environment.self || membership.seemsAlive(name));
    return heard.length < members.length / 2;
  }

  #takeWatcher({ bucket, key, prefix }: WatchScope, cursor: string): Watcher | undefined {
    const watcher = this.#between.get(cursor)?.watcher;
    const scope = watcher?.scope;
    if (scope?.bucket !== bucket || scope.key !== key || scope.prefix !== prefix) return undefined;
    this.#between.delete(cursor);
    return watcher;
  }

  #answer({ watcher, isReset, changes, cursors }: Page): ClientWatched {
    const { environment, stats } = this.#options;
    const cursor = this.#options.texts.format(watcher.scope, watcher.position);
    const atMs = environment.clock.monotonicMs();
    if (this.#between.size < limits.watchersMax) this.#between.set(cursor, { watcher, atMs });
    stats.changesSent += changes.length;
    if (isReset) stats.resets++;
    return { kind: "client-watched", isReset, changes, cursor, cursors };
  }

  #watchedOf(bucket: string, topic: number): WatchedBucket {
    const { clock } = this.#options.environment;
    let watched = this.#watched.get(bucket);
    if (watched === undefined) {
      this.#watched.set(bucket, (watched = new WatchedBucket(this.#options, bucket)));
      watched.followMembers();
    }
    watched.use(topic, clock.monotonicMs());
    this.#cancelLook ??= clock.after(LOOK_MS, () => this.#look());
    return watched;
  }

  #look(): void {
    const { environment, reads } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    for (const { watched, topic } of this.#polls) watched.use(topic, nowMs);
    for (const [bucket, watched] of this.#watched) {
      watched.look(nowMs, IDLE_MS);
      if (!watched.isUnused) continue;
      watched.unregister();
      watched.stop();
      this.#watched.delete(bucket);
    }
    for (const [cursor, { watcher, atMs }] of this.#between) {
      if (atMs <= nowMs - IDLE_MS || !this.#watched.has(watcher.scope.bucket)) this.#between.delete(cursor);
    }
    reads.forgetOld();
    this.#cancelLook = this.#watched.size === 0 ? undefined : environment.clock.after(LOOK_MS, () => this.#look());
  }
}

export function scopeProblem({ bucket, key, prefix }: WatchScope, isOrdered: boolean): string | undefined {
  const problem = bucketProblem(bucket) ?? (key === "" ? undefined : keyProblem(key, isOrdered));
  if (problem !== undefined) return problem;
  if (bucket === SYSTEM_BUCKET) return `the bucket ${bucket} belongs to the cluster itself, and cannot be watched`;
  if (prefix === "") return undefined;
  if (key !== "" && !isOrdered)
    return `watch a key or a prefix: both together select sort keys, and the bucket ${bucket} is not ordered`;
  const wrong = key === "" ? keyProblem(prefix, isOrdered) : sortProblem(prefix);
  return wrong && `the prefix starts no key: as a key, ${wrong}`;
}
