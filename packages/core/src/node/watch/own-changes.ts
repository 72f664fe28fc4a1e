/**
 * A member's part in watches. It creates a numbered notification for each durable change to its replicas, including
 * those made by repair, and sends the notifications to the nodes that ask for them.
 *
 * A bucket counts as watched from the first request for it until some minutes after the last request or registration. A
 * write to any other bucket costs only one map lookup (I428).
 */
import { fail } from "../../base/failure.js";
import { BucketNames, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, sleep, type Task } from "../../base/task.js";
import { compareBallots, NO_BALLOT } from "../../consensus/ballot.js";
import { decodeRegister, hasIntent, isRegisterBody } from "../../consensus/register.js";
import type { Storage } from "../../ports/storage.js";
import type { Message } from "../../wire/messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Subscribe } from "../../wire/topic-messages.js";
import type { AskChanges, Changed, Notice } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import type { States } from "../replica/states.js";
import type { Peers } from "../rpc/peers.js";
import type { Expiries } from "./expiries.js";
import { GATHER_MS, LogMemory, nameOf, NoticeLog, NoticePage } from "./notice-log.js";
import { TopicRegistrations, type Asker, type TopicRegistrationsOptions } from "./topic-registrations.js";

export interface OwnChangesOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly storage: Pick<Storage, "apply">;
  readonly states: Pick<States, "outline" | "isVoid">;
  readonly peers: Pick<Peers, "tell">;
  /** Identifies this node's current run, by the number of times it has started. */
  readonly boot: number;
  /**
   * Creates the object that notices when values in a watched bucket expire on this member. It calls `onExpired` for the
   * values of eventually consistent keys. A register's expired value is deleted instead, which watchers see like any
   * other write.
   */
  readonly expiriesOf: (bucket: string, onExpired: (id: Uint8Array, atMs: number) => void) => Expiries;
}

type Stored = (status: StoredStatus) => void;

interface Watched {
  readonly log: NoticeLog;
  readonly expiries: Expiries;
  readonly registrations: TopicRegistrations;
  /**
   * The long polls for the whole bucket that are waiting for a change. Calling a function sends the response to its
   * request.
   */
  readonly waiting: Set<() => void>;
  isGathering: boolean;
  askedAtMs: number;
  deletedAt: number;
}

const LOOK_MS = 30_000;
const REGISTRATIONS_SHARE = 3 / 4;

export class OwnChanges {
  readonly #options: OwnChangesOptions;
  readonly #names: BucketNames;
  readonly #watched = new Map<string, Watched>();
  readonly memory: LogMemory;
  /**
   * The memory budget for registrations, by which nodes that serve watchers ask this node for changes of certain keys.
   * The memory that registrations use is taken from the budget for this node's mirrors, its copies of other members'
   * notifications. The mirrors can spare it, because with registrations they hold only the notifications for watched
   * keys.
   */
  readonly room: TopicRegistrationsOptions["room"];
  /**
   * The sequence number of this member's last change notification. All buckets share one sequence. So if a bucket's log
   * of notifications is discarded and later begun anew, it begins above every number that a watcher has from the old
   * log, and that watcher notices the gap.
   */
  #number = 0;
  #isLooking = false;

  constructor(options: OwnChangesOptions) {
    this.#options = options;
    this.#names = new BucketNames(options.environment.primitives);
    const { watchBufferBytes, watchMirrorBytes } = options.environment.settings;
    this.memory = new LogMemory(() => watchBufferBytes);
    const clear = (): void => this.#watched.forEach(({ registrations }) => registrations.forgetTopics());
    this.room = { bytes: 0, bytesMax: watchMirrorBytes * REGISTRATIONS_SHARE, clear };
    options.scope.onStop(() => {
      for (const [bucket, watched] of this.#watched) {
        for (const end of [...watched.waiting]) end();
        this.#end(bucket, watched);
      }
    });
  }

  /** Identifies this node's current run, by the number of times it has started. */
  get boot(): number {
    return this.#options.boot;
  }

  /**
   * Called when this replica is about to store a key's new state (`body`). Returns the callback that the replica must
   * call after the fsync, which creates a change notification for watchers and then calls `done`. If no notification is
   * needed, as when nobody watches the bucket, the result is `done` itself. `before`, the old state, is needed only for
   * registers.
   */
  noting({ id }: KeyId, before: Uint8Array | undefined, body: Uint8Array, digest: bigint, done: Stored): Stored {
    const watched = this.#watched.size === 0 ? undefined : this.#watched.get(this.#names.of(id));
    if (watched === undefined) return done;
    if (!isRegisterBody(body) && this.#options.states.isVoid(body)) return done;
    const about = isRegisterBody(body) ? this.#newVersion(before, body) : { digest };
    // After a write, this member does two things for watchers: it creates a change notification, and it notes when the
    // new value expires, so that watchers learn of the expiry too. `about` is what the notification will say: the new
    // digest or version. It is undefined if the write leaves a register's version unchanged, and then normally neither
    // is needed.
    //
    // The exception is a write that removes a transaction's intent. An intent locks its register, and keeps the value
    // from being deleted when it expires. So the value's expiry must be noted again once the intent is gone.
    if (about === undefined && (before === undefined || !hasIntent(before) || hasIntent(body))) return done;
    const ownId = id.slice();
    const notice = about && { ...about, id: ownId, bytes: body.length };
    const { expiries } = this.#options.states.outline(body);
    return (status) => {
      if (status === "durable") {
        if (notice !== undefined) this.#note(watched, notice);
        watched.expiries.stored(ownId, expiries);
      }
      done(status);
    };
  }

  /**
   * Handles a request for this member's change notifications. `node` is the node that serves the watchers, and has sent
   * the request.
   */
  handle(question: AskChanges | Subscribe, node: Asker, answer: (reply: Message) => void): void {
    const { environment, scope, storage } = this.#options;
    if (scope.isStopped) return answer({ kind: "failed", failure: fail("stopping", "this node is stopping").failure });
    const isEnd = question.kind === "subscribe" && question.step === "end";
    const watched = this.#watched.get(question.bucket) ?? (isEnd ? undefined : this.#begin(question.bucket));
    if (watched === undefined) return answer({ kind: "failed", failure: TOO_MANY_BUCKETS.failure });
    watched.askedAtMs = environment.clock.monotonicMs();
    // Writes that were awaiting their fsync when this member began to record the bucket's changes get no notification.
    // A watcher that started before they are durable could miss them. So when a node first asks for this bucket's
    // notifications, wait for an fsync before responding.
    if (question.kind === "subscribe") {
      const register = (): void => watched.registrations.handle(question, node, answer);
      return question.step === "begin" ? storage.apply({}, register) : register();
    }
    if (question.boot !== this.#options.boot) return storage.apply({}, () => answer(this.#changed(watched, question)));
    if (question.waitMs === 0 || question.after < watched.log.head) return answer(this.#changed(watched, question));
    const end = (): void => {
      cancel();
      if (watched.waiting.delete(end)) answer(this.#changed(watched, question));
    };
    const cancel = environment.clock.after(Math.min(question.waitMs, limits.watchWaitMs), end);
    watched.waiting.add(end);
  }

  /**
   * Makes all watchers of a bucket, or of all buckets, list their keys again. It is called when keys have disappeared
   * or reappeared without a write: the bucket was deleted, or a wrong clock was corrected.
   */
  invalidate(bucket?: string): void {
    for (const [name, watched] of this.#watched) {
      if (bucket !== undefined && name !== bucket) continue;
      watched.deletedAt = ++this.#number;
      watched.log.restart(watched.deletedAt);
      watched.registrations.restarted();
      watched.expiries.restart();
      for (const end of [...watched.waiting]) end();
    }
  }

  /**
   * Compares a register's old state (`before`) with its new one (`body`), and returns the new version for a change
   * notification. Returns undefined if the version is unchanged. That is the case when consensus only writes the same
   * value again, or adds a transaction's intent, neither of which a watcher sees.
   */
  #newVersion(before: Uint8Array | undefined, body: Uint8Array): Pick<Notice, "version" | "isDeleted"> | undefined {
    const { text } = this.#options.environment.primitives;
    const { version, value } = decodeRegister(text, body).content;
    const old = before === undefined ? NO_BALLOT : decodeRegister(text, before).content.version;
    return compareBallots(version, old) === 0 ? undefined : { version, isDeleted: value === undefined };
  }

  #note(watched: Watched, about: Omit<Notice, "number">): void {
    const { id, bytes, digest, version, isDeleted, expiredAtMs } = about;
    const notice = { number: ++this.#number, id, bytes, digest, version, isDeleted, expiredAtMs };
    watched.registrations.noted(notice);
    watched.log.append({ notice, name: nameOf(id) });
    if (watched.waiting.size === 0 || watched.isGathering) return;
    watched.isGathering = true;
    this.#options.environment.clock.after(GATHER_MS, () => {
      watched.isGathering = false;
      for (const end of [...watched.waiting]) end();
    });
  }

  #changed({ log, deletedAt }: Watched, question: AskChanges): Changed {
    const { boot } = this.#options;
    const asked = question.boot === 0 ? log.head : question.boot === boot ? question.after : 0;
    const after = Math.max(asked, log.floor);
    const page = new NoticePage();
    const upTo = log.visitAfter(after, ({ notice }) => page.take(notice));
    const { notices } = page;
    return { kind: "changed", boot, floor: log.floor, deletedAt, after, upTo, notices, more: upTo < log.head };
  }

  #begin(bucket: string): Watched | undefined {
    if (this.#watched.size >= limits.watchedBucketsMax) return undefined;
    const { environment, peers, boot } = this.#options;
    const log = new NoticeLog(this.memory, (notice) => registrations.dropped(notice));
    log.restart(++this.#number);
    const expiries = this.#options.expiriesOf(bucket, (id, expiredAtMs) =>
      this.#note(watched, { id, bytes: 0, expiredAtMs }),
    );
    const tellDue = (node: string): void => void peers.tell(node, { kind: "changes-due", bucket });
    const registrations = new TopicRegistrations({ environment, boot, room: this.room, tellDue }, log);
    const watched: Watched = {
      log,
      expiries,
      registrations,
      waiting: new Set(),
      isGathering: false,
      askedAtMs: 0,
      deletedAt: 0,
    };
    this.#watched.set(bucket, watched);
    expiries.restart();
    if (!this.#isLooking) this.#options.scope.start(this.#endUnwatched());
    return watched;
  }

  *#endUnwatched(): Task {
    const { clock } = this.#options.environment;
    this.#isLooking = true;
    while (this.#watched.size > 0) {
      yield* sleep(clock, LOOK_MS, IDLE);
      for (const [bucket, watched] of this.#watched) {
        if (watched.registrations.hasRegistrants) watched.askedAtMs = clock.monotonicMs();
        watched.registrations.forgetOld();
        if (clock.monotonicMs() - watched.askedAtMs > limits.watchKeptMs) this.#end(bucket, watched);
      }
    }
    this.#isLooking = false;
  }

  #end(bucket: string, { log, expiries, registrations }: Watched): void {
    this.#watched.delete(bucket);
    registrations.stop();
    log.restart(0);
    expiries.stop();
  }
}

export const TOO_MANY_BUCKETS = fail(
  "overloaded",
  `${limits.watchedBucketsMax} buckets are watched already, or were within the last ${limits.watchKeptMs / 60_000} minutes`,
);
