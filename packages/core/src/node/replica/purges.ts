/**
 * The purges that this node knows of (decision 112, I1773). A purge is a delete that also erases its key's history. The
 * key's owners learn of it from its tombstone. But any member may have a part of that history, and a later write may
 * replace the tombstone before an owner that was down has got it. So nodes remember purges on disk, and ask each other
 * for them (admin/purge-spread.ts).
 */
import { Reader, Writer } from "../../base/bytes.js";
import { NO_STAMP, stampMs, type Stamp } from "../../base/hlc.js";
import { hashOfId, isRegister, namesOf, sortStartOf, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import { purgeScopeOf } from "../../versions/operation.js";
import { purge, PURGES_PER_PAGE, type AskPurges, type Purge, type PurgePage } from "../../wire/history-messages.js";
import type { Purged } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { States } from "./states.js";

export interface PurgesOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly states: States;
  readonly boot: number;
  /** Erases what this node has saved of these keys. */
  readonly erase: (purges: readonly Purge[]) => void;
}

const META_PREFIX = "purge/";
/** Keeps the hash of a prefix apart from that of the key with the same name. */
const PREFIX_SEED = 1n;
const NO_PREFIX = new Uint8Array();

export class Purges {
  readonly #options: PurgesOptions;
  /** By their hashes, in the order of their numbers. */
  readonly #known = new Map<bigint, Purge & { readonly number: number }>();
  readonly #prefixLengths = new Set<number>();
  #count = 0;
  /** Called when this node first learns of a purge from its tombstone. */
  onTombstone: (purged: Purged) => void = () => {};

  constructor(options: PurgesOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#known.size === 0;
  }

  get position(): Omit<AskPurges, "kind"> {
    return { boot: this.#options.boot, count: this.#count };
  }

  /** A damaged entry is skipped, and comes back from another member. */
  load(done: () => void): void {
    const { storage, environment } = this.#options;
    const { primitives } = environment;
    const found: Purge[] = [];
    const visit = (name: string, value: Uint8Array): void => {
      const bytes = unseal(primitives, name, value);
      if (bytes !== undefined) found.push(purge.read(new Reader(primitives.text, bytes.slice())));
    };
    storage.scanMeta(META_PREFIX, visit, () => {
      for (const each of found.sort((a, b) => a.stamp - b.stamp)) if (this.#isNew(each)) this.#add(each);
      done();
    });
  }

  /** The timestamp up to which the key's earlier values are erased. */
  stampOf(id: Uint8Array): Stamp {
    if (this.isEmpty) return NO_STAMP;
    const { primitives } = this.#options.environment;
    let stamp = this.#known.get(hashOfId(primitives, id))?.stamp ?? NO_STAMP;
    for (const length of this.#prefixLengths) {
      const known = length > id.length ? undefined : this.#known.get(this.#hashOfPrefix(id.subarray(0, length)));
      stamp = Math.max(stamp, known?.stamp ?? NO_STAMP);
    }
    return stamp as Stamp;
  }

  /** Learns of the purges whose tombstones are in a state that is about to be stored. */
  seeState({ id, hash }: KeyId, body: Uint8Array): void {
    if (isRegister(id)) return;
    const { states } = this.#options;
    for (const { deleted, operation, stamp } of states.decode(body).siblings) {
      const scope = deleted ? purgeScopeOf(operation) : undefined;
      if (scope === undefined) continue;
      const isPrefix = scope === "prefix";
      // The id of an item goes on with a separator and its sort key.
      const prefix = isPrefix ? id.subarray(0, (sortStartOf(id) || id.length + 1) - 1) : NO_PREFIX;
      const found = { hash: isPrefix ? this.#hashOfPrefix(prefix) : hash, prefix, stamp };
      if (!this.#isNew(found)) continue;
      this.learn([found]);
      this.onTombstone({ ...namesOf(states.primitives, id), isPrefix, atMs: stampMs(stamp) });
    }
  }

  learn(purges: readonly Purge[]): void {
    const learned = purges.filter((each) => this.#isNew(each));
    if (learned.length === 0) return;
    for (const each of learned) this.#add(each);
    this.#store([...learned.map((each) => this.#metaOf(each)), ...this.#forgetOld()]);
    this.#options.erase(learned);
  }

  /** Forgets the purges that no member needs any more. */
  tidy(): void {
    const removals = this.#forgetOld();
    if (removals.length > 0) this.#store(removals);
  }

  pageAfter(asked: AskPurges): PurgePage {
    const { boot } = this.#options;
    let count = asked.boot === boot ? asked.count : 0;
    const purges: Purge[] = [];
    for (const { number, ...each } of count >= this.#count ? [] : this.#known.values()) {
      if (number <= count) continue;
      count = number;
      if (purges.push(each) === PURGES_PER_PAGE) break;
    }
    return { kind: "purges", boot, count: purges.length < PURGES_PER_PAGE ? this.#count : count, purges };
  }

  #isNew({ hash, stamp }: Purge): boolean {
    return stamp > (this.#known.get(hash)?.stamp ?? NO_STAMP);
  }

  #add({ hash, prefix, stamp }: Purge): void {
    this.#known.delete(hash);
    this.#known.set(hash, { hash, prefix: prefix.slice(), stamp, number: ++this.#count });
    if (prefix.length > 0) this.#prefixLengths.add(prefix.length);
  }

  #forgetOld(): MetaWrite[] {
    const untilMs = this.#options.environment.clock.wallMs() - limits.purgeMemoryMs;
    const removals: MetaWrite[] = [];
    for (const { hash, stamp } of this.#known.values()) {
      if (this.#known.size <= limits.purgesMax && stampMs(stamp as Stamp) >= untilMs) break;
      this.#known.delete(hash);
      removals.push({ name: nameOf(hash), value: undefined });
    }
    return removals;
  }

  /** There may be a purge for every key, so they may not use the space that a full disk keeps for the cluster's facts. */
  #store(meta: readonly MetaWrite[]): void {
    this.#options.storage.apply({ meta, reserve: "tombstone" }, () => {});
  }

  #metaOf(each: Purge): MetaWrite {
    const { primitives } = this.#options.environment;
    const writer = new Writer(primitives.text);
    purge.write(writer, each);
    const name = nameOf(each.hash);
    return { name, value: seal(primitives, name, writer.view()) };
  }

  #hashOfPrefix(prefix: Uint8Array): bigint {
    return this.#options.environment.primitives.hash64(prefix, PREFIX_SEED);
  }
}

function nameOf(hash: bigint): string {
  return META_PREFIX + hash.toString(16);
}
