/**
 * Unlists the tombstones of registers, so that readers need not pass them (I563). A tombstone may be a proposal that is
 * never chosen, so each owner reads the register first. That serves votes and copies alike, and needs no message of its own.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { compareBallots, type Ballot } from "../../consensus/ballot.js";
import { majorityOf } from "../../consensus/majorities.js";
import { versionIn } from "../../consensus/register.js";
import { keyAt, spanOfPart } from "../../ordering/item-positions.js";
import { concat, cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import { EXPIRED, isUnconfirmed, UNCONFIRMED } from "../order/listing-entries.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Decided, Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";

export interface ChosenTombstonesParts {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "isOwner" | "isSyncing">;
  readonly replica: Pick<Replica, "read" | "modify">;
  readonly deleted: Pick<DeletedBuckets, "isUnswept">;
  readonly registers: Pick<Registers, "read">;
  readonly order: Pick<OwnOrder, "base" | "read" | "mend">;
}

const ALL: Span = { from: UNCONFIRMED, to: EXPIRED, reverse: false };
const READS_AT_ONCE = 64;
/** The reads of this time share their messages, and a key that is soon written again, like a lock, needs none. */
const GATHER_MS = 200;
const RETRY_MS = 2_000;
/** A pass is followed by this pause for each entry that it had to leave, since the next one will meet it again. */
const PAUSE_MS = 2;
/** Each write that a full disk refuses makes the node count and hash its partition again. */
const REFUSED_PAUSE_MS = 30_000;

export class ChosenTombstones {
  #dueAtMs = Infinity;
  #notBeforeMs = 0;
  #cancel: (() => void) | undefined;
  #isPassing = false;
  #wasRefused = false;
  #isStopped = false;

  constructor(readonly parts: ChosenTombstonesParts) {}

  /** To be called at the start, and when a tombstone is stored. */
  expect(): void {
    this.#passIn(GATHER_MS);
  }

  /** A reader has met one. */
  hurry(): void {
    this.#passIn(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #passIn(delayMs: number): void {
    const atMs = this.parts.environment.clock.monotonicMs() + delayMs;
    if (atMs >= this.#dueAtMs) return;
    this.#dueAtMs = atMs;
    this.#schedule();
  }

  #schedule(): void {
    const { clock } = this.parts.environment;
    if (this.#isPassing || this.#isStopped || this.#dueAtMs === Infinity) return;
    this.#cancel?.();
    this.#cancel = clock.after(Math.max(0, Math.max(this.#dueAtMs, this.#notBeforeMs) - clock.monotonicMs()), () => {
      this.#dueAtMs = Infinity;
      this.#isPassing = true;
      this.#step(ALL, 0);
    });
  }

  #endPass(left: number): void {
    const pauseMs = this.#wasRefused ? REFUSED_PAUSE_MS : Math.min(RETRY_MS, left * PAUSE_MS);
    this.#notBeforeMs = this.parts.environment.clock.monotonicMs() + pauseMs;
    this.#wasRefused = false;
    if (left > 0) this.#passIn(RETRY_MS);
    this.#isPassing = false;
    this.#schedule();
  }

  #step(rest: Span, left: number): void {
    const { environment, order } = this.parts;
    const { clock, primitives, identity } = environment;
    const keyOf = (entry: Uint8Array): KeyId => keyAt(primitives, identity.partitions, entry.slice(UNCONFIRMED.length));
    if (this.#isStopped || this.#wasRefused || isEmpty(rest)) return this.#endPass(left);
    order.read(order.base, rest, READS_AT_ONCE, (entries) => {
      const last = entries?.at(-1);
      if (entries === undefined || last === undefined) return this.#endPass(entries === undefined ? 1 : left);
      const { partition } = keyOf(last);
      const cut = this.#canRead(partition)
        ? cutBehind(rest, last)
        : concat(UNCONFIRMED, spanOfPart(partition, identity.partitions).to);
      let open = entries.length;
      const one = (isGone: boolean): void => {
        if (!isGone) left++;
        if (--open > 0) return;
        if (entries.length < READS_AT_ONCE) this.#endPass(left);
        else clock.after(0, () => this.#step(restOf(rest, cut), left));
      };
      for (const entry of entries) this.#confirm(keyOf(entry), entry, one);
    });
  }

  /** A read that waits for its timeout would hold up the other partitions. */
  #canRead(partition: number): boolean {
    const { environment, membership, placements } = this.parts;
    if (!placements.isOwner(partition) || placements.isSyncing(partition)) return false;
    const { reads, named } = placements.of(partition);
    const alive = reads.filter((name) => name === environment.self || membership.seemsAlive(name));
    return alive.length >= majorityOf(named.reads);
  }

  #confirm(key: KeyId, entry: Uint8Array, done: (isGone: boolean) => void): void {
    const { environment, replica, deleted, registers, order } = this.parts;
    if (this.#isStopped || !this.#canRead(key.partition) || deleted.isUnswept(key.id)) return done(false);
    replica.read(key, (held) => {
      if (held.kind === "unknown" || this.#isStopped) return done(false);
      if (held.kind === "absent" || !isUnconfirmed(key, held.record)) return order.mend(key, [entry], () => done(true));
      if (environment.injectedBugs.has("unchosen-tombstone-unlisted"))
        return this.#unlist(key, versionIn(held.record.body), done);
      registers.read(key.id, environment.clock.monotonicMs() + limits.requestTimeoutMs, (seen) =>
        seen.ok && seen.value.content.value === undefined && !this.#isStopped
          ? this.#unlist(key, seen.value.content.version, done)
          : done(false),
      );
    });
  }

  #unlist(key: KeyId, chosen: Ballot, done: (isGone: boolean) => void): void {
    const decide = (held: Held): Decided => {
      const record = held.kind === "state" && isUnconfirmed(key, held.record) ? held.record : undefined;
      if (record !== undefined && compareBallots(versionIn(record.body), chosen) === 0)
        return { ...record, unlisted: true };
      done(false);
      return undefined;
    };
    this.parts.replica.modify(key, decide, (status) => {
      this.#wasRefused ||= status !== "durable";
      done(status === "durable");
    });
  }
}
