/**
 * The entries that one member (the *origin*) has published by gossip, as far as this node knows them: all up to some
 * version (the state per participant in Scuttlebutt; Dynamo §4.8.1).
 */
import { assert } from "../base/assert.js";
import { equalBytes } from "../base/bytes.js";
import { limits } from "../base/limits.js";
import type { Delta, Digest, GossipEntry, OriginSnapshot } from "./messages.js";

/**
 * A change of a gossiped entry that `instance` publishes. `value` is undefined if the entry is gone, as when that
 * member has restarted and no longer publishes the key.
 */
export interface Change {
  readonly instance: number;
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

const INHERITED = 0;

/** Validates a gossip entry that another member sent. Returns what is wrong with it, or undefined if it is valid. */
export type EntryJudge = (key: string, value: Uint8Array) => string | undefined;

/**
 * The entries that one member (the *origin*) has published since its last start, as far as this node knows them.
 *
 * Reconciliation relies on this invariant: at `version` v, this node has every entry that the origin published at or
 * below v and has not replaced since. An entry that was replaced above v may be missing or still have its old value,
 * until a later delta brings it.
 *
 * When the origin restarts, it publishes its entries again, up to the version `base`. Until this node has received all
 * of them, the entries from before the restart stay readable. They are kept as *inherited* entries of version 0, which
 * are never passed on. Otherwise, while a restarted member republishes its entries in several messages, its facts would
 * vanish for a while, and the ring computed from them would flap.
 */
export class Origin {
  /**
   * The entries by key, in version order: a changed key moves to the end. Entries left from before the publisher's
   * restart have version 0, and come first.
   */
  readonly #entries = new Map<string, GossipEntry>();
  #heartbeat = 0;
  #version = 0;
  #inherited = 0;
  /** The total size of the keys and values of this member's gossip entries. */
  #bytes = 0;

  private constructor(
    readonly instance: number,
    readonly boot: number,
    readonly base: number,
  ) {}

  /**
   * Creates the set of gossip entries that this node itself publishes, at startup. The entries that the node keeps
   * across restarts (`republished`) are published again first. `base` becomes the version of the last of them, which
   * tells peers when they have received them all.
   */
  static start(instance: number, boot: number, republished: ReadonlyMap<string, Uint8Array>): Origin {
    const origin = new Origin(instance, boot, republished.size);
    for (const [key, value] of republished) origin.publish(key, value);
    return origin;
  }

  static restored(snapshot: OriginSnapshot): Origin {
    const origin = new Origin(snapshot.instance, snapshot.boot, snapshot.base);
    origin.#heartbeat = snapshot.heartbeat;
    for (const entry of snapshot.entries) origin.#put(entry);
    assert(origin.#version === snapshot.version, "a snapshot's version is that of its last entry");
    return origin;
  }

  /**
   * Creates the set of gossip entries for a member that is new or has restarted, from the header of the first `delta`
   * received since. The entries known from before the restart (`earlier`) are kept with version 0, until all that the
   * member publishes again has arrived. The delta's own entries are not applied yet.
   */
  static succeeding(earlier: Origin | undefined, delta: Delta): Origin {
    const origin = new Origin(delta.instance, delta.boot, delta.base);
    for (const { key, value } of earlier?.entries() ?? []) origin.#put({ key, value, version: INHERITED });
    return origin;
  }

  get version(): number {
    return this.#version;
  }

  get heartbeat(): number {
    return this.#heartbeat;
  }

  get size(): number {
    return this.#entries.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  digest(): Digest {
    return { instance: this.instance, boot: this.boot, heartbeat: this.#heartbeat, version: this.#version };
  }

  get(key: string): Uint8Array | undefined {
    return this.#entries.get(key)?.value;
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  entries(): Iterable<GossipEntry> {
    return this.#entries.values();
  }

  /**
   * A member numbers each change of the entries that it gossips. This returns the publishing member's entries whose
   * number is above `version`, in the order of those numbers.
   */
  after(version: number): GossipEntry[] {
    const found: GossipEntry[] = [];
    for (const entry of this.#entries.values()) if (entry.version > version) found.push(entry);
    return found;
  }

  snapshot(): OriginSnapshot {
    return { ...this.digest(), base: this.base, entries: [...this.#entries.values()] };
  }

  /**
   * Publishes a value under the next version. Only for this node's own entries. Returns false if the key has this value
   * already.
   */
  publish(key: string, value: Uint8Array): boolean {
    const known = this.get(key);
    if (known !== undefined && equalBytes(known, value)) return false;
    this.#put({ key, value: value.slice(), version: this.#version + 1 });
    return true;
  }

  /**
   * Records a heartbeat of the publishing member. Returns true if it is newer than the last known one, which shows that
   * the member has been alive since.
   */
  hear(heartbeat: number): boolean {
    if (heartbeat <= this.#heartbeat) return false;
    this.#heartbeat = heartbeat;
    return true;
  }

  /**
   * Applies a delta: newer key-value entries that this object's member has published by gossip, numbered by `version`.
   * The delta must come from the same start of that member as the entries already known. The values that changed are
   * added to `changes`. A delta that is already known, or that would leave a gap in the numbers, changes nothing.
   *
   * Stops before the first invalid entry, and returns what is wrong with it. This node then knows the member's entries
   * up to the preceding number, and passes on no more than that.
   */
  extend(delta: Delta, changes: Change[], judge: EntryJudge = () => undefined): string | undefined {
    assert(delta.instance === this.instance && delta.boot === this.boot, "a delta is applied to its own incarnation");
    if (delta.after > this.#version) return undefined;
    for (const entry of delta.entries) {
      if (entry.version <= this.#version) continue;
      const problem = this.#sizeProblem(entry) ?? judge(entry.key, entry.value);
      if (problem !== undefined) return `${entry.key}: ${problem}`;
      const known = this.get(entry.key);
      // Copy the entry's value. It is a view of the received gossip message, and would keep all of that in memory.
      const value = entry.value.slice();
      this.#put({ key: entry.key, value, version: entry.version });
      if (known === undefined || !equalBytes(known, value))
        changes.push({ instance: this.instance, key: entry.key, value });
    }
    this.#dropInherited(changes);
    return undefined;
  }

  /**
   * Replaces false gossip entries of this member with the true ones from a delta that the member has sent itself, and
   * that begins at its first version. A faulty third member may have relayed a wrong value under a real version number
   * (I165). Gossip compares only version numbers, so ordinary rounds would never find that difference.
   */
  correct({ entries }: Delta, changes: Change[], judge: EntryJudge): void {
    const own = new Map(entries.map((entry) => [entry.version, entry]));
    const ownVersions = new Map(entries.map(({ key, version }) => [key, version]));
    const last = entries.at(-1)?.version ?? 0;
    const isRight = (entry: GossipEntry): boolean => {
      const said = own.get(entry.version);
      if (said !== undefined) return said.key === entry.key && equalBytes(said.value, entry.value);
      // `entry` is a gossip entry that this node has stored, and that a faulty member may have falsified on the way.
      // The list from its publisher has no entry with the same version number. There are three cases:
      // - The number is beyond the end of that list. `entry` cannot be checked, and is kept.
      // - The list has the key of `entry` under a lower number. The publisher has not changed that key since, so
      //   `entry` is false, and is dropped.
      // - Otherwise `entry` may be an old value that the publisher has replaced since, and is kept.
      return entry.version > last || entry.version < (ownVersions.get(entry.key) ?? Infinity);
    };
    const kept = [...this.#entries.values()].filter(isRight);
    const newest = new Map(kept.map(({ key, version }) => [key, version]));
    const missing = entries.filter(
      ({ key, value, version }) =>
        version <= this.#version && version > (newest.get(key) ?? -1) && judge(key, value) === undefined,
    );
    if (missing.length === 0 && kept.length === this.#entries.size) return;
    const before = new Map(this.#entries);
    const corrected = [...kept, ...missing.map((entry) => ({ ...entry, value: entry.value.slice() }))];
    this.#entries.clear();
    this.#bytes = 0;
    this.#inherited = 0;
    for (const entry of corrected.sort((a, b) => a.version - b.version)) this.#hold(entry);
    for (const key of new Set([...before.keys(), ...this.#entries.keys()])) {
      const old = before.get(key)?.value;
      const value = this.get(key);
      if (old === undefined || value === undefined || !equalBytes(old, value))
        changes.push({ instance: this.instance, key, value });
    }
  }

  #sizeProblem({ key, value }: GossipEntry): string | undefined {
    const isFull = this.#entries.size >= limits.gossipEntriesMax && !this.#entries.has(key);
    const isLarge = this.#bytes + key.length + value.length > limits.gossipOriginBytesMax;
    return isFull || isLarge ? "one member publishes too much" : undefined;
  }

  #put(entry: GossipEntry): void {
    assert(entry.version > this.#version || entry.version === INHERITED, "an origin's versions rise");
    this.#hold(entry);
    this.#version = Math.max(this.#version, entry.version);
  }

  #hold(entry: GossipEntry): void {
    const replaced = this.#entries.get(entry.key);
    this.#bytes += entry.key.length + entry.value.length - (replaced ? entry.key.length + replaced.value.length : 0);
    if (replaced?.version === INHERITED) this.#inherited--;
    if (entry.version === INHERITED) this.#inherited++;
    // Delete first: a `Map` keeps the position of a key that is only overwritten, and entries must stay in version
    // order.
    this.#entries.delete(entry.key);
    this.#entries.set(entry.key, entry);
  }

  #dropInherited(changes: Change[]): void {
    if (this.#inherited === 0 || this.#version < this.base) return;
    for (const { key, value, version } of this.#entries.values()) {
      if (version !== INHERITED) continue;
      this.#entries.delete(key);
      this.#bytes -= key.length + value.length;
      changes.push({ instance: this.instance, key, value: undefined });
    }
    this.#inherited = 0;
  }
}
