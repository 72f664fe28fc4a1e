/**
 * Unlists the tombstones of registers, so that readers need not pass them (I563). A tombstone may be a proposal that is
 * never chosen, so each owner reads the register first. That serves votes and copies alike, and needs no message of its own.
 *
 * A reader passes each tombstone that still waits, so they must not pile up. Each one that is stored, or that a reader
 * passes, therefore enlarges the next step by one: the steps keep pace with the deletes, and overtake the readers (I1105).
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
/** Requests wait behind a step, so tombstones that neither grow in number nor delay a reader go in small ones. */
const READS_AT_ONCE = { min: 64, max: 2_048 };
/** The reads of this time share their messages, and a key that is soon written again, like a lock, needs none. */
const GATHER_MS = 200;
const RETRY_MS = 2_000;
/** A pass is followed by this pause for each entry that it had to leave, since the next one will meet it again. */
const PAUSE_MS = 2;
/** Each write that a full disk refuses makes the node count and hash its partition again. */
const REFUSED_PAUSE_MS = 30_000;

export class ChosenTombstones {
  #dueAtMs = Infinity;
  readonly #dueSooner = new Signal();
  #wasRefused = false;
  /** The tombstones that were stored or passed, and that no step has made up for yet. */
  #owed = 0;

  constructor(readonly parts: ChosenTombstonesParts) {}

  *run(): Task {
    const { clock } = this.parts.environment;
    // Tombstones may be left from before the start.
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

  /** To be called when a tombstone is stored. */
  expect(): void {
    this.#owed++;
    this.#passIn(GATHER_MS);
  }

  /** A reader has met one. */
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

  /** The sleep begins again whenever the pass becomes due sooner. */
  *#untilDue(notBeforeMs: number): Task {
    const { clock } = this.parts.environment;
    if (this.#dueAtMs === Infinity) yield* this.#dueSooner.wait(undefined);
    for (let atMs; atMs !== this.#dueAtMs;) {
      atMs = this.#dueAtMs;
      const delayMs = Math.max(0, Math.max(atMs, notBeforeMs) - clock.monotonicMs());
      yield* first(sleep(clock, delayMs, IDLE), this.#dueSooner.wait(undefined));
    }
  }

  /** Gives the number of tombstones that are still listed. */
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
      // A vote that is not on disk yet counts as a copy, and the read would have the proposer write the register again.
      if (!keys.every((key) => registers.isFlushed(key))) yield* wait((done) => storage.apply({}, done));
      const areGone = yield* all(entries.map((entry, at) => this.#confirm(keys[at] as KeyId, entry)));
      left += areGone.filter((isGone) => !isGone).length;
      if (entries.length < limit) break;
      rest = restOf(rest, cut);
      yield* sleep(clock, 0, "the next step of its scan");
    }
    return left;
  }

  /** A read that waits for its timeout would hold up the other partitions. */
  #canRead(partition: number): boolean {
    const { environment, membership, placements } = this.parts;
    if (!placements.isOwner(partition) || placements.isSyncing(partition)) return false;
    const { reads, named } = placements.of(partition);
    const alive = reads.filter((name) => name === environment.self || membership.seemsAlive(name));
    return alive.length >= majorityOf(named.reads);
  }

  /** Gives whether the entry is gone. */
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

  /** The record may have changed during the read, so its version is compared again. */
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
