/**
 * The hints that this node holds as a fallback, grouped by the owner that they are for (their target), oldest first
 * (Dynamo §4.6). This is an in-memory mirror of the hints on disk. `take` adds hints, up to the limits. Only `drop`
 * removes a hint, and only if a newer hint for the key has not replaced it since it was delivered.
 */
import { assert } from "../base/assert.js";
import { equalBytes } from "../base/bytes.js";
import type { InFlightEpochs } from "./in-flight-epochs.js";
import { hintName, slotOf, type Hint, type HintTarget } from "./hint.js";

export interface HintLimits {
  readonly hintsMax: number;
  /** The total size of the hinted states. */
  readonly bytesMax: number;
}

/**
 * A hint in the queue, with the name under which it is stored on disk. Hints are compared by object identity: another
 * object with the same name is a later hint, for a later state of the same key.
 */
export interface QueuedHint extends Omit<Hint, "digest"> {
  readonly name: string;
}

interface TargetQueue {
  readonly target: HintTarget;
  /** The hints for the owner `target`, by their names on disk, in the order in which they were first added. */
  readonly hints: Map<string, QueuedHint>;
}

export class HintQueue {
  /** The hints, grouped by the instance ID of the owner that they must be delivered to (their target). */
  readonly #byTarget = new Map<number, TargetQueue>();
  #count = 0;
  #bytes = 0;
  /**
   * The largest number of hints for one owner that ever had the same key hash. Different keys with equal hashes are
   * told apart by a number (`slot`) in the hint's name on disk, so a lookup must try this many numbers.
   */
  #slots = 1;
  /**
   * The in-flight epoch (see in-flight-epochs.ts) in which each hint was added. A hint can deliver an old value, so
   * tombstones are not removed while their partition has hints from before the quiescence check. A hint that replaces
   * another inherits its epoch, and a hint that could not be deleted from the disk keeps its own.
   */
  readonly #epochOf = new Map<QueuedHint, number>();
  /**
   * For each partition, the number of its hints in each in-flight epoch (see in-flight-epochs.ts), oldest epoch first.
   */
  readonly #byPartition = new Map<number, Map<number, number>>();
  /** For each hint that is not durable yet, the hint that it replaced, which becomes current again if the write fails. */
  readonly #replaced = new Map<QueuedHint, QueuedHint | undefined>();

  constructor(
    readonly limits: HintLimits,
    readonly epochs: Pick<InFlightEpochs, "current"> = { current: 0 },
  ) {}

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** When the oldest hint was first added, or undefined if there are no hints. */
  get oldestSinceMs(): number | undefined {
    let oldest: number | undefined;
    for (const { hints } of this.#byTarget.values()) {
      for (const { sinceMs } of hints.values()) {
        if (oldest === undefined || sinceMs < oldest) oldest = sinceMs;
        break;
      }
    }
    return oldest;
  }

  /** The members for which this node holds at least one hint. */
  get targets(): readonly HintTarget[] {
    return [...this.#byTarget.values()].map(({ target }) => target);
  }

  countFor(instance: number): number {
    return this.#byTarget.get(instance)?.hints.size ?? 0;
  }

  /**
   * The partitions in which garbage collection of tombstones and expired values has had to wait for hints. Handoff
   * removes a partition from this set when it has no hints left.
   */
  readonly awaited = new Set<number>();

  /**
   * Whether the partition has a hint that was added in the given in-flight epoch (see in-flight-epochs.ts) or earlier.
   * Such a hint could still deliver an old value, so the partition's tombstones must not be removed yet.
   */
  hasHintUpTo(partition: number, epoch: number): boolean {
    const [oldest] = this.#byPartition.get(partition)?.keys() ?? [];
    return oldest !== undefined && oldest <= epoch;
  }

  /** Loads the hints that were found on disk at startup. */
  restore(found: readonly QueuedHint[]): void {
    for (const hint of found.toSorted((a, b) => a.sinceMs - b.sinceMs)) this.#put(hint);
  }

  /**
   * Adds a hint to the queue, and returns it for the caller to store on disk. Returns undefined if the limit on the
   * number or size of hints is reached: existing hints are never dropped to make room (I34).
   *
   * If there is a hint for the same key and owner already, the new hint replaces it and keeps its age. That is allowed
   * even beyond the limits.
   */
  take(hash: bigint, hint: Hint): QueuedHint | undefined {
    const { name, known } = this.#find(hash, hint);
    const added = known === undefined ? 1 : 0;
    const addedBytes = hint.bytes - (known?.bytes ?? 0);
    const isFull = this.#count + added > this.limits.hintsMax || this.#bytes + addedBytes > this.limits.bytesMax;
    if (isFull && known === undefined) return undefined;
    const { partition, id, bytes } = hint;
    const sinceMs = Math.min(hint.sinceMs, known?.sinceMs ?? hint.sinceMs);
    // All hints for one owner share the object that identifies this owner, to save memory.
    const target = this.#byTarget.get(hint.target.instance)?.target ?? hint.target;
    const queued = { name, target, partition, id, bytes, sinceMs };
    this.#put(queued);
    this.#replaced.set(queued, known);
    return queued;
  }

  /**
   * A new hint is first added to this queue in memory, by {@link take}, and then written to disk by the caller. This
   * reports that the write is durable.
   */
  stored(hint: QueuedHint): void {
    assert(this.#replaced.delete(hint), "a hint is stored, or fails, once");
  }

  /**
   * Reports that a hint which `take` has added could not be written to disk. If it has replaced an earlier hint for the
   * same key and owner, that earlier hint is put back into the queue.
   */
  storeFailed(hint: QueuedHint): void {
    assert(this.#replaced.has(hint), "a hint is stored, or fails, once");
    const before = this.#replaced.get(hint);
    const chain = this.#chainAt(hint);
    const later = chain[chain.indexOf(hint) - 1];
    if (later !== undefined) this.#replaced.set(later, before);
    this.#replaced.delete(hint);
    if (chain[0] !== hint) return this.dropStored(hint);
    if (before !== undefined) return this.#put(before);
    this.drop(hint);
    this.dropStored(hint);
  }

  /** Whether the hint is current: neither dropped nor replaced. */
  isCurrent(hint: QueuedHint): boolean {
    return this.#byTarget.get(hint.target.instance)?.hints.get(hint.name) === hint;
  }

  /**
   * Puts a hint back into the queue after its deletion from the disk has failed. If a newer hint for the same key and
   * owner was added meanwhile, the newer one stays in the queue instead.
   */
  dropFailed(hint: QueuedHint): void {
    const current = this.#byTarget.get(hint.target.instance)?.hints.get(hint.name);
    if (current === undefined) return this.#put(hint);
    this.dropStored(current);
    this.#inherit(hint, current);
    const chain = this.#chainAt(hint);
    const first = chain.at(-1);
    if (first !== undefined && this.#replaced.has(first) && !chain.includes(hint)) this.#replaced.set(first, hint);
  }

  /**
   * Reports that the hint's removal is durable, or that the hint was never stored. From now on it no longer delays the
   * garbage collection of its partition's tombstones.
   */
  dropStored(hint: QueuedHint): void {
    const epoch = this.#epochOf.get(hint);
    if (this.#epochOf.delete(hint) && epoch !== undefined) this.#tally(hint.partition, epoch, -1);
  }

  /**
   * Removes a hint that was delivered, unless a newer hint has replaced it meanwhile. The hint keeps delaying the
   * garbage collection of tombstones until `dropStored` reports that it is gone from the disk too.
   */
  drop(hint: QueuedHint): void {
    const queue = this.#byTarget.get(hint.target.instance);
    if (queue === undefined || queue.hints.get(hint.name) !== hint) return;
    queue.hints.delete(hint.name);
    this.#count--;
    this.#bytes -= hint.bytes;
    if (queue.hints.size === 0) this.#byTarget.delete(hint.target.instance);
    const isEmpty = this.#byTarget.size === 0;
    assert(isEmpty === (this.#count === 0) && this.#bytes >= 0, "the hints are counted correctly");
  }

  /** The hints for a target, oldest first. Hints added or dropped during the iteration may or may not be included. */
  *for(instance: number): Iterable<QueuedHint> {
    yield* this.#byTarget.get(instance)?.hints.values() ?? [];
  }

  /** Whether this node holds a hint for the key, for any target. */
  hasHintFor(key: Pick<Hint, "partition" | "id"> & { readonly hash: bigint }): boolean {
    for (const { target } of this.#byTarget.values()) {
      if (this.#find(key.hash, { ...key, target }).known !== undefined) return true;
    }
    return false;
  }

  /**
   * Looks up this node's hint for one key and one owner (`hint.target`). Returns that hint, if there is one, and the
   * name under which it is stored on disk. Otherwise it returns an unused name for a new hint.
   *
   * The name consists of the partition, the key's hash, the owner's instance, and a number (`slot`) that tells apart
   * keys with equal hashes, which practically never occur.
   */
  #find(
    hash: bigint,
    hint: Pick<Hint, "partition" | "id" | "target">,
  ): { readonly name: string; readonly known: QueuedHint | undefined } {
    const queue = this.#byTarget.get(hint.target.instance);
    let free: string | undefined;
    for (let slot = 0; slot <= this.#slots; slot++) {
      const name = hintName(hint.partition, hash, hint.target.instance, slot);
      const known = queue?.hints.get(name);
      if (known !== undefined && equalBytes(known.id, hint.id)) return { name, known };
      if (known === undefined) free ??= name;
      if (slot === this.#slots - 1 && free !== undefined) break;
    }
    return { name: free as string, known: undefined };
  }

  #put(hint: QueuedHint): void {
    const { target, name, bytes } = hint;
    this.#slots = Math.max(this.#slots, slotOf(name) + 1);
    const queue = this.#byTarget.getOrInsertComputed(target.instance, () => ({
      target,
      hints: new Map<string, QueuedHint>(),
    }));
    const known = queue.hints.get(name);
    queue.hints.set(name, hint);
    if (known !== undefined) this.#inherit(known, hint);
    else if (!this.#epochOf.has(hint)) {
      this.#epochOf.set(hint, this.epochs.current);
      this.#tally(hint.partition, this.epochs.current, 1);
    }
    this.#count += known === undefined ? 1 : 0;
    this.#bytes += bytes - (known?.bytes ?? 0);
  }

  #tally(partition: number, epoch: number, change: 1 | -1): void {
    const counts = this.#byPartition.get(partition) ?? new Map<number, number>();
    const count = (counts.get(epoch) ?? 0) + change;
    if (count > 0) counts.set(epoch, count);
    else counts.delete(epoch);
    this.#byPartition.set(partition, counts);
  }

  /**
   * The queued hint for this key and owner, followed by the hint that it replaced, and so on, newest first. A replaced
   * hint is included only while the hint that replaced it is still being written to disk.
   */
  #chainAt({ target, name }: QueuedHint): readonly QueuedHint[] {
    const chain: QueuedHint[] = [];
    let each = this.#byTarget.get(target.instance)?.hints.get(name);
    for (; each !== undefined; each = this.#replaced.get(each)) chain.push(each);
    return chain;
  }

  #inherit(from: QueuedHint, to: QueuedHint): void {
    const epoch = this.#epochOf.get(from);
    if (epoch === undefined || from === to) return;
    this.#epochOf.delete(from);
    this.#epochOf.set(to, epoch);
  }
}
