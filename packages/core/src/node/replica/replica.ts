/**
 * A replica: reads this node's copies of keys, merges states that arrive, and has record-writer.ts store the result
 * (Dynamo §4.3, §4.5).
 *
 * Reading, changing and writing a key is one step: changes of one key run one after the other.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { assert } from "../../base/assert.js";
import { equalBytes } from "../../base/bytes.js";
import { isRegister, type KeyId } from "../../base/key-id.js";
import type { Term } from "../../consensus/ballot.js";
import { ballotIn, isRegisterBody, laterOf } from "../../consensus/register.js";
import type { FeedCause } from "../../feeds/feed.js";
import type { MetaWrite, ReadOutcome, RecordKey, Scanned, StoredRecord } from "../../ports/storage.js";
import { isAbsent } from "../../ports/storage.js";
import { decodeRecord, isPlainRecord, type LifetimeMark, type LocalRecord } from "../../replication/record.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { lifetimeAfterMerge } from "../../versions/write.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import { DamagedKeys } from "./damaged-keys.js";
import type { ConflictMode, KeyState } from "../../versions/key-state.js";
import { recordOf, type Change, type Decided, type Held, type Kept } from "./held.js";
import { FastMerge } from "./fast-merge.js";
import { RecentStates } from "./recent-states.js";
import type { Parsed } from "./states.js";
import { NO_META, RecordWriter, type RecordWriterOptions } from "./record-writer.js";

export interface ReplicaOptions extends RecordWriterOptions {
  /** Whether states may be merged without decoding them (fast-merge.ts). */
  readonly hasFastPath: boolean;
  readonly epochs: InFlightEpochs;
  readonly recentStatesBytesMax: number;
  /** `isSyncing` is true while this node owns the partition but has not yet merged the data of every other owner. */
  readonly placements: { isOwner(partition: number): boolean; isSyncing(partition: number): boolean };
  /**
   * Raises the consensus promise that this node has made for the partition to `term`, the proposer's term in which an
   * arriving register state was written. Returns the metadata that must be stored in the same batch as that state.
   */
  readonly raiseWith: (partition: number, term: Term) => readonly MetaWrite[];
  readonly modeOf: (id: Uint8Array) => ConflictMode;
  /** Called once for each damaged record. If a scan has found it, only the key's hash is known, and its id is empty. */
  readonly onDamage: (key: KeyId) => void;
  /** Called when a record is read that may lack writes because of earlier damage, so that the key can be repaired. */
  readonly onDoubtful: (key: KeyId) => void;
}

type Turn = () => void;

const NO_FACTS = (): readonly MetaWrite[] => NO_META;
const ABSENT: Held = { kind: "absent" };

export class Replica {
  /** For each key that is being changed, by hash, the queue of further changes that wait for that change to end. */
  readonly #busy = new BusyKeys<Turn[]>();
  /**
   * The changes of a key wait in a queue, and a loop in `#nextTurn` starts one after the other. A queue is in this set
   * while that loop is calling one of its changes, and the change has not ended yet.
   *
   * A change that ends calls `#nextTurn` again. If that inner call finds the queue here, the change has ended
   * synchronously. The inner call then only removes the queue from the set, which tells the outer loop to go on. That
   * avoids recursion.
   */
  readonly #isPassing = new Set<Turn[]>();
  readonly #damaged = new DamagedKeys();
  readonly #options: ReplicaOptions;
  readonly #fast: FastMerge;
  readonly #writer: RecordWriter;
  /**
   * The record writer, for use by other classes. It lacks the methods `keep` and `remove`, which store and delete a
   * key's record. Other classes must go through `modify` for that, which runs the changes of one key one after the
   * other.
   */
  readonly writer: Omit<RecordWriter, "keep" | "remove">;
  readonly recent: RecentStates;
  damagedRecords = 0;
  /**
   * Called with the result whenever a key's state from another node was decoded and merged with the stored one. The
   * fast path, which merges without decoding, does not call it.
   */
  onJoined: ((key: KeyId, state: KeyState) => void) | undefined;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.recent = new RecentStates(options.primitives, options.recentStatesBytesMax);
    this.#writer = new RecordWriter(options, this.recent, this.#damaged);
    this.writer = this.#writer;
    this.#fast = new FastMerge(options.actors);
  }

  /**
   * Returns the key's encoded record synchronously, or "absent" if the key does not exist. The bytes belong to the
   * store, and are valid only until the store is used again.
   *
   * Returns undefined if the caller must use {@link read} or {@link modify} instead: the record is not in memory, is
   * being changed, may lack writes, or needs special handling, as after the deletion of its bucket.
   */
  glance(key: KeyId): Uint8Array | "absent" | undefined {
    const { storage, placements } = this.#options;
    if (this.#busy.get(key.hash) !== undefined || placements.isSyncing(key.partition)) return undefined;
    if (this.#options.deleted.isUnswept(key.id)) return undefined;
    const record = storage.peek?.(addressOf(key));
    return record === undefined || isAbsent(record) || isPlainRecord(record) ? record : undefined;
  }

  /** Reads what this node has of a key. A tombstone that is about to be removed counts as absent. */
  read(key: KeyId, done: (held: Held) => void): void {
    this.readRaw(key, (held) => done(held.kind === "state" && held.record.reaped === true ? ABSENT : held));
  }

  /** Like {@link read}, but also returns a tombstone that is about to be removed. */
  readRaw(key: KeyId, done: (held: Held) => void): void {
    this.readStored(key, (held) => done(this.#options.deleted.heldLeft(key, held)));
  }

  /** Like {@link readRaw}, but also returns versions that belong to a deleted bucket and have not been removed yet. */
  readStored(key: KeyId, done: (held: Held) => void): void {
    this.#options.storage.get(addressOf(key), (outcome) => done(this.#understand(key, outcome)));
  }

  /** Decodes a record that a scan has found. Returns undefined if it is damaged. */
  decode({ partition, hash, key, value }: StoredRecord): LocalRecord | undefined {
    const record = decodeRecord(this.#options.primitives, hash, value);
    if (record === undefined) this.#foundDamage({ id: key, hash, partition });
    else if (record.incomplete) this.#options.onDoubtful({ id: key, hash, partition });
    return record;
  }

  /**
   * Scans a range of hashes in the store, and reports damaged records. If `prefix` is given, the scan may skip keys
   * that do not begin with it.
   */
  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
    prefix?: Uint8Array,
  ): void {
    const { storage, tags } = this.#options;
    storage.scan(partition, fromHash, toHash, visit, this.reporting(partition, done), prefix && tags.filterFor(prefix));
  }

  /**
   * Wraps `done`, the completion callback of a scan, so that the records that the scan could not read are reported as
   * damaged. Call this when the scan begins. That moment is remembered, so that damage is not reported again if its
   * record was rewritten, and so repaired, while the scan was running.
   */
  reporting<Result extends Scanned>(partition: number, done: (result: Result) => void): (result: Result) => void {
    const began = this.#damaged.now;
    return (result) => {
      for (const hash of result.hashes ?? []) this.#foundDamage({ id: new Uint8Array(), hash, partition }, began);
      done(result);
    };
  }

  /**
   * Reads a key, lets `decide` compute its new record, and writes that. Calls `done` when the record is on disk, or
   * with the reason why it is not.
   */
  modify(key: KeyId, decide: (held: Held) => Decided, done: (status: StoredStatus) => void): void {
    const turn = (): void =>
      this.readStored(key, (held) => {
        try {
          const decided = this.#withoutDeleted(key, decide(this.#options.deleted.heldLeft(key, held)));
          if (decided !== undefined && "remove" in decided) this.#writer.remove(key, held, decided, done);
          else if (decided !== undefined) this.#writer.keep(key, held, decided, done);
        } finally {
          this.#nextTurn(key.hash);
        }
      });
    this.#inTurn(key, turn);
  }

  /**
   * Locks the key and passes its record to `work`. Further changes of the key wait until `release` is called. Reads do
   * not wait.
   */
  hold(key: KeyId, work: (held: Held, release: () => void) => void): void {
    this.#inTurn(key, () =>
      this.readStored(key, (held) => work(this.#options.deleted.heldLeft(key, held), () => this.#nextTurn(key.hash))),
    );
  }

  /**
   * Writes the key's record again without changing its state, so that it gets a number in the change feed: for `cause`,
   * or without one only if it has none yet. `done` gets false if the disk has refused that.
   */
  renumber(key: KeyId, cause: FeedCause | undefined, done: (isKept: boolean) => void): void {
    const decide = (held: Held): Decided => {
      const record = recordOf(held);
      if (record === undefined) done(true);
      return record && cause ? { ...record, renumbered: cause } : record;
    };
    this.modify(key, decide, (status) => done(status === "durable"));
  }

  #inTurn(key: KeyId, turn: Turn): void {
    const waiting = this.#busy.get(key.hash);
    if (waiting !== undefined) {
      waiting.push(turn);
      return;
    }
    this.#busy.set(key.hash, []);
    turn();
  }

  #withoutDeleted(key: KeyId, decided: Decided): Decided {
    if (decided === undefined || "remove" in decided) return decided;
    const body = this.#options.deleted.remainsOf(key.id, decided.body);
    if (body === decided.body) return decided;
    return body === undefined ? { remove: true, meta: decided.meta ?? [] } : { ...decided, body, state: undefined };
  }

  /**
   * Merges a state that another member has sent into this node's record of the key, and stores the result.
   *
   * @param complete Whether `arrived` includes the states of all other owners. If so, a damaged record on this node no
   * longer counts as incomplete afterwards.
   * @param meta Gets the merged state. Returns metadata to write in the same batch, or undefined to refuse the state.
   * @param link Set if the state comes from another site. A merge that combines versions of both states may exceed the
   * limits on a state's size, such as the number of siblings. The caller's function `link.mayGrow` checks that, and
   * returns false to refuse the state.
   */
  merge(
    key: KeyId,
    arrived: Parsed,
    complete: boolean,
    done: (status: StoredStatus, kept: Kept) => void,
    meta: (body: Uint8Array) => readonly MetaWrite[] | undefined = NO_FACTS,
    link?: { mayGrow(held: Uint8Array, merged: Uint8Array): boolean },
  ): void {
    const isOfRegister = isRegisterBody(arrived.body);
    if (isOfRegister !== isRegister(key.id)) return done("refused", { body: arrived.body, changed: false });
    let kept: Kept = { body: arrived.body, changed: true };
    const { epochs } = this.#options;
    const epoch = epochs.enter();
    const end = (status: StoredStatus): void => {
      epochs.leave(epoch);
      done(status, kept);
    };
    if (!isOfRegister && meta === NO_FACTS && this.#mergeAtOnce(key, arrived, end)) return;
    this.modify(
      key,
      (held) => {
        const merged = isOfRegister ? copied(held, arrived.body, complete) : this.#merged(key, held, arrived, complete);
        const facts = isOfRegister ? this.#options.raiseWith(key.partition, ballotIn(merged.body)) : meta(merged.body);
        const before = recordOf(held)?.body;
        kept = { body: merged.body, changed: before !== merged.body };
        if (link && !kept.changed && this.#isMissed(merged.body, arrived)) return { ...merged, renumbered: "change" };
        const isGrown = before !== undefined && kept.changed && merged.body !== arrived.body;
        if (facts !== undefined && (!isGrown || link?.mayGrow(before, merged.body) !== false)) {
          const { body, state, outranked, incomplete, lifetime, reaped, voted } = merged;
          return { body, state, merged: merged.merged, outranked, incomplete, lifetime, reaped, voted, meta: facts };
        }
        end("refused");
        return undefined;
      },
      end,
    );
  }

  /**
   * Whether this node's state of a key (`held`) must be sent to a linked site again. That is assumed if the site has
   * sent a different state (`arrived`), while the state here is one that is eventually garbage-collected, such as a
   * tombstone.
   *
   * The site may have received the tombstone long ago and removed it, so the link would not send it again by itself.
   * The deleted value can have returned there afterwards through `link add --merge`, which links two sites that both
   * have data, and keeps all of it.
   */
  #isMissed(held: Uint8Array, arrived: Parsed): boolean {
    return !equalBytes(held, arrived.body) && this.#options.states.reapableFromMs(held) !== Infinity;
  }

  /**
   * Tries to merge a state that another node has sent, and to store the result, without decoding either state
   * (fast-merge.ts). Returns false if that is not possible, and the caller must decode and merge them.
   */
  #mergeAtOnce(key: KeyId, { body }: Parsed, done: (status: StoredStatus) => void): boolean {
    const record = this.#options.hasFastPath ? this.glance(key) : undefined;
    if (record === undefined || this.#options.deleted.remainsOf(key.id, body) !== body) return false;
    const merged = this.#fast.merge(record, body);
    if (merged !== undefined) this.#writer.replace(key, merged, NO_META, done);
    return merged !== undefined;
  }

  #merged(key: KeyId, held: Held, arrived: Parsed, complete: boolean): Change {
    const { states, modeOf } = this.#options;
    const record = recordOf(held);
    const incomplete = held.kind === "unknown" && held.damaged && !complete;
    if (record === undefined)
      return { body: arrived.body, state: arrived.state, incomplete, lifetime: undefined, reaped: false };
    const mine = states.parse(record.body);
    const merged = states.join(key, mine, arrived, modeOf(key.id));
    this.onJoined?.(key, merged.state);
    const lifetime = this.lifetimeAfter(record.lifetime, mine.state, merged.state);
    // A tombstone that is flagged `reaped` is about to be removed, and is hidden from reads and repair. It keeps the
    // flag only if the node that sent `arrived` has exactly the same state. A sender with an older state still needs
    // the tombstone, and could not get it while it is hidden.
    const reaped = record.reaped === true && merged.body === record.body && equalBytes(arrived.body, record.body);
    return { body: merged.body, state: merged.state, merged: [mine, arrived], incomplete, lifetime, reaped };
  }

  /**
   * Returns the lifetime (the identity under which this node creates dots for the key) that the key has after a merge.
   * `mark` and `mine` are the key's lifetime and state on this node before the merge.
   *
   * Returns undefined if this node may have forgotten some of its own writes, and so could create the same dot twice
   * (I5). That is so if `merged` contains dots of the lifetime that `mine` lacks, or if the lifetime may no longer be
   * used, as after a crash.
   */
  lifetimeAfter(mark: LifetimeMark | undefined, mine: KeyState, merged: KeyState): LifetimeMark | undefined {
    const { actors } = this.#options;
    const inForce = actors.inForce(mark);
    return lifetimeAfterMerge(mine.vector, actors.instance, inForce, merged.vector);
  }

  #understand(key: KeyId, outcome: ReadOutcome): Held {
    const { primitives, placements } = this.#options;
    const mayLackWrites = placements.isSyncing(key.partition);
    if (outcome.kind === "absent") {
      return mayLackWrites ? { kind: "unknown", record: undefined, damaged: false } : { kind: "absent" };
    }
    const record = outcome.kind === "found" ? decodeRecord(primitives, key.hash, outcome.value) : undefined;
    if (record === undefined) {
      this.#foundDamage(key);
      return { kind: "unknown", record: undefined, damaged: true };
    }
    if (record.incomplete) this.#options.onDoubtful(key);
    if (mayLackWrites || record.incomplete) return { kind: "unknown", record, damaged: record.incomplete };
    return { kind: "state", record };
  }

  /**
   * Reports a damaged record through `onDamage`, once for each damage. The record may have held dots that this node has
   * created, so a report makes the node stop using all its existing actors, which should not happen needlessly.
   *
   * If a scan has found the damage, the report has only the key's hash. When a read later finds the same damage,
   * `onDoubtful` passes on the key's id, which the record's repair needs.
   */
  #foundDamage(key: KeyId, began = this.#damaged.now): void {
    const damage = this.#damaged.found(key.hash, began);
    if (damage === "known" && key.id.length > 0) this.#options.onDoubtful(key);
    if (damage !== "new") return;
    this.damagedRecords++;
    this.#options.onDamage(key);
  }

  #nextTurn(hash: bigint): void {
    const waiting = this.#busy.get(hash);
    assert(waiting !== undefined, "changes of one key run one after the other");
    // A change of the key has just ended, and the loop below starts the next queued one. But the ended change may have
    // run synchronously inside that same loop, in an outer call of this method. In that case just return, and let the
    // outer loop go on. A new loop for each change would nest the calls, and thousands of queued changes would overflow
    // the stack.
    if (this.#isPassing.size > 0 && this.#isPassing.delete(waiting)) return;
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      this.#isPassing.add(waiting);
      try {
        next();
      } catch (error) {
        if (!this.#isPassing.delete(waiting)) this.#nextTurn(hash);
        throw error;
      }
      if (this.#isPassing.delete(waiting)) return;
    }
    this.#busy.delete(hash);
  }
}

/**
 * Returns a register's record after a merge: whichever of the stored and the arrived state has the higher ballot. The
 * flags `voted` and `reaped` describe the stored state, so they are dropped if the arrived state replaces it.
 */
function copied(held: Held, arrived: Uint8Array, complete: boolean): Change {
  const record = recordOf(held);
  const incomplete = held.kind === "unknown" && held.damaged && !complete;
  if (record !== undefined && laterOf(record.body, arrived) === record.body)
    return { ...record, incomplete, outranked: arrived };
  return { body: arrived, incomplete, lifetime: undefined };
}

function addressOf(key: KeyId): RecordKey {
  return { partition: key.partition, hash: key.hash, key: key.id };
}
