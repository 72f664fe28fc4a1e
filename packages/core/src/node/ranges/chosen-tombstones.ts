/**
 * Takes the tombstones of registers out of the sorted index (*unlists* them), so that range queries need not skip over
 * them (I563).
 *
 * A stored tombstone may be a proposal that is never chosen, so each owner first confirms the delete with an ordinary
 * linearizable read. That works whether the owner has the tombstone as a vote or from repair, and needs no special
 * message.
 *
 * Readers must skip every tombstone that is still unconfirmed, so these must not pile up. Each tombstone that is
 * stored, or that a reader skips, therefore makes the next batch of confirmations larger by one. So confirmations keep
 * pace with deletes, and get ahead of readers (I1105).
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { all, first, IDLE, noteFailure, Signal, sleep, wait, waitFor, type Task } from "../../base/task.js";
import { compareBallots, type Ballot } from "../../consensus/ballot.js";
import { majorityOf } from "../../consensus/majorities.js";
import { versionIn } from "../../consensus/register.js";
import { keyAt, spanOfPart } from "../../ordering/item-positions.js";
import { concat, cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import { EXPIRED, isUnconfirmed, UNCONFIRMED } from "../order/listing-entries.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Decided, Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";

export interface ChosenTombstonesParts {
  readonly environment: Environment;
  readonly storage: Pick<Storage, "apply">;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "isOwner" | "isSyncing">;
  readonly replica: Pick<Replica, "read" | "modify">;
  readonly deleted: Pick<DeletedBuckets, "isUnswept">;
  readonly registers: Pick<Registers, "read" | "isFlushed">;
  readonly order: Pick<OwnOrder, "base" | "read" | "mend">;
}

const ALL: Span = { from: UNCONFIRMED, to: EXPIRED, reverse: false };
/**
 * A background job confirms with a read that each register's tombstone is committed, and then hides it from range
 * queries. These are the bounds on how many tombstones it reads in one batch. Client requests wait behind a batch, so
 * it stays small unless new tombstones are arriving, or range queries have to skip them.
 */
const READS_AT_ONCE = { min: 64, max: 2_048 };
/**
 * How long after a register's delete this node reads the key, to confirm that the delete is committed and its tombstone
 * can be hidden from range queries. The reads for all deletes in that time share their messages, and a key that is soon
 * written again, such as a lock, needs no such read at all.
 */
const GATHER_MS = 200;
const RETRY_MS = 2_000;
/**
 * The background job goes through the tombstones of registers in passes, and confirms with a read that each delete is
 * committed. After a pass, it pauses this long for each tombstone that it could not confirm, because the next pass has
 * to process that one again.
 */
const PAUSE_MS = 2;
/**
 * A background job rewrites the committed tombstones of registers with a flag that takes them out of the sorted index.
 * This is its pause after the disk has refused such a write. The pause is long because a refused write is rolled back,
 * after which the node must count the partition's keys and build its Merkle tree again.
 */
const REFUSED_PAUSE_MS = 30_000;

export class ChosenTombstones {
  #dueAtMs = Infinity;
  readonly #dueSooner = new Signal();
  #wasRefused = false;
  /**
   * A background job reads deleted registers in batches, to confirm that each delete is committed before its tombstone
   * is taken out of the sorted index. This is the extra size of its next batch, so that the job keeps pace. It rises by
   * one for each tombstone that is stored or that a range query has to skip, and falls as batches are read.
   */
  #owed = 0;

  constructor(readonly parts: ChosenTombstonesParts) {}

  *run(): Task {
    const { clock } = this.parts.environment;
    // Schedule a first pass over the tombstones, because the last run of this node may have left some whose deletes it
    // had not yet confirmed as committed.
    this.expect();
    for (let notBeforeMs = 0; ;) {
      yield* this.#untilDue(notBeforeMs);
      this.#dueAtMs = Infinity;
      this.#wasRefused = false;
      const left = yield* this.#pass();
      notBeforeMs = clock.monotonicMs() + (this.#wasRefused ? REFUSED_PAUSE_MS : Math.min(RETRY_MS, left * PAUSE_MS));
      if (left === 0) continue;
      yield* noteFailure(this.#wasRefused ? "the disk has refused a write" : "some deletes could not be confirmed yet");
      this.#passIn(RETRY_MS);
    }
  }

  /**
   * Call this whenever a register's tombstone is stored. It schedules background work that takes the tombstone out of
   * the sorted index, so that range queries need not read and skip it. That work first confirms that the delete is
   * committed: a stored tombstone may be only a proposal that is never chosen, and then the key must still be found.
   */
  expect(): void {
    this.#owed++;
    this.#passIn(GATHER_MS);
  }

  /**
   * Call this whenever a range query has read a register's tombstone in vain. It schedules at once the background work
   * that confirms that such deletes are committed, and takes their tombstones out of the sorted index.
   */
  hurry(): void {
    this.#owed++;
    this.#passIn(0);
  }

  #passIn(delayMs: number): void {
    const atMs = this.parts.environment.clock.monotonicMs() + delayMs;
    if (atMs >= this.#dueAtMs) return;
    this.#dueAtMs = atMs;
    this.#dueSooner.wake();
  }

  /**
   * Sleeps until the next background pass over the registers' tombstones is due (`#dueAtMs`), but at least until
   * `notBeforeMs`. If that pass is moved to an earlier time meanwhile, the sleep is shortened accordingly.
   */
  *#untilDue(notBeforeMs: number): Task {
    const { clock } = this.parts.environment;
    if (this.#dueAtMs === Infinity) yield* this.#dueSooner.wait(undefined);
    for (let atMs; atMs !== this.#dueAtMs;) {
      atMs = this.#dueAtMs;
      const delayMs = Math.max(0, Math.max(atMs, notBeforeMs) - clock.monotonicMs());
      yield* first(sleep(clock, delayMs, IDLE), this.#dueSooner.wait(undefined));
    }
  }

  /**
   * Goes once, in batches, through the tombstones of registers that are still in the sorted index, where range queries
   * waste time reading them. A stored tombstone may be only a proposal that a majority never votes for, so it is taken
   * out of the index only if a read confirms the delete as committed. Returns the number of tombstones that remain.
   */
  *#pass(): Task<number> {
    const { environment, storage, registers, order } = this.parts;
    const { clock, primitives, identity } = environment;
    const keyOf = (entry: Uint8Array): KeyId => keyAt(primitives, identity.partitions, entry.slice(UNCONFIRMED.length));
    let left = 0;
    for (let rest = ALL; !this.#wasRefused && !isEmpty(rest);) {
      const owed = this.#owed;
      const limit = Math.min(READS_AT_ONCE.max, READS_AT_ONCE.min + owed);
      const entries = yield* wait<readonly Uint8Array[] | undefined>((done) =>
        order.read(order.base, rest, limit, done),
      );
      if (entries === undefined) return 1;
      this.#owed -= entries.length < limit ? owed : Math.min(owed, limit);
      const last = entries.at(-1);
      if (last === undefined) break;
      const { partition } = keyOf(last);
      const cut = this.#canRead(partition)
        ? cutBehind(rest, last)
        : concat(UNCONFIRMED, spanOfPart(partition, identity.partitions).to);
      const keys = entries.map(keyOf);
      // Before reading these keys, wait until this node's votes for their tombstones are on disk. A read does not count
      // a vote that is not fsynced yet, and would then go to the proposer, which would write the register again.
      if (!keys.every((key) => registers.isFlushed(key))) yield* wait((done) => storage.apply({}, done));
      const areGone = yield* all(entries.map((entry, at) => this.#confirm(keys[at] as KeyId, entry)));
      left += areGone.filter((isGone) => !isGone).length;
      if (entries.length < limit) break;
      rest = restOf(rest, cut);
      yield* sleep(clock, 0, "the next step of its scan");
    }
    return left;
  }

  /**
   * Whether a read in this partition is likely to succeed now: this node has its data, and a majority of its owners
   * seems alive. Otherwise the read would run into its timeout, and hold up the other partitions.
   */
  #canRead(partition: number): boolean {
    const { environment, membership, placements } = this.parts;
    if (!placements.isOwner(partition) || placements.isSyncing(partition)) return false;
    const { reads, named } = placements.of(partition);
    const alive = reads.filter((name) => name === environment.self || membership.seemsAlive(name));
    return alive.length >= majorityOf(named.reads);
  }

  /**
   * Checks with a linearizable read that the key's tombstone is chosen, and if so takes it out of the sorted index.
   * Returns whether `entry` is gone afterwards.
   */
  *#confirm(key: KeyId, entry: Uint8Array): Task<boolean> {
    const { environment, replica, deleted, registers, order } = this.parts;
    if (!this.#canRead(key.partition) || deleted.isUnswept(key.id)) return false;
    const own = yield* wait<Ballot | "unreadable" | undefined>((done) =>
      replica.read(key, (held) => done(held.kind === "unknown" ? "unreadable" : unconfirmedIn(key, held)?.version)),
    );
    if (own === "unreadable") return false;
    if (own === undefined) {
      yield* wait<void>((done) => order.mend(key, [entry], done));
      return true;
    }
    const deadlineAtMs = environment.clock.monotonicMs() + limits.requestTimeoutMs;
    const chosen = yield* waitFor<Ballot | undefined>("the owners of a deleted key", (done) =>
      registers.read(key.id, deadlineAtMs, (seen) =>
        done(seen.ok && seen.value.content.value === undefined ? seen.value.content.version : undefined),
      ),
    );
    return chosen !== undefined && (yield* this.#unlist(key, chosen));
  }

  /**
   * Flags the key's tombstone as `unlisted`, which removes its entries from the sorted index, and returns whether that
   * succeeded. `chosen` is the version that a read has just confirmed as committed. The record may have changed during
   * that read, so nothing is done unless it still has this version.
   */
  #unlist(key: KeyId, chosen: Ballot): Task<boolean> {
    return wait((done) => {
      const decide = (held: Held): Decided => {
        const own = unconfirmedIn(key, held);
        if (own !== undefined && compareBallots(own.version, chosen) === 0) return { ...own.record, unlisted: true };
        done(false);
        return undefined;
      };
      this.parts.replica.modify(key, decide, (status) => {
        this.#wasRefused ||= status !== "durable";
        done(status === "durable");
      });
    });
  }
}

function unconfirmedIn(key: KeyId, held: Held): { readonly record: LocalRecord; readonly version: Ballot } | undefined {
  if (held.kind !== "state" || !isUnconfirmed(key, held.record)) return undefined;
  return { record: held.record, version: versionIn(held.record.body) };
}
