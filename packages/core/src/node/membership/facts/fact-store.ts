/**
 * The gossip state, with its durable facts on disk. This node writes its own facts to disk before it gossips them, and
 * the facts of others before it acts on them. The exception is *urgent* facts, such as bucket settings, which also take
 * effect if the disk is full or hangs. All durable facts are loaded after a restart, which is why a restart needs no
 * seeds (I26).
 */
import { assert } from "../../../base/assert.js";
import { MalformedError, Reader, Writer } from "../../../base/bytes.js";
import { limits } from "../../../base/limits.js";
import type { Primitives } from "../../../base/primitives.js";
import type { Rng } from "../../../base/rng.js";
import { seal, unseal } from "../../../base/sealed.js";
import { decodeOrigin, encodeOrigin } from "../../../gossip/codec.js";
import type { Ack, GossipMessage, OriginSnapshot } from "../../../gossip/messages.js";
import type { Change } from "../../../gossip/origin.js";
import { GossipState, START_KEY, type PublishedEntry, type Received } from "../../../gossip/state.js";
import type { Clock } from "../../../ports/clock.js";
import type { MetaWrite, Storage, StorageError } from "../../../ports/storage.js";
import { PROTOCOL_VERSION } from "../../../wire/protocol.js";
import { EARLIER_PROTOCOL_KEYS } from "./release-0.7.js";
import { addressKey, factPrefix, factProblem, protocolKey, YES } from "./facts.js";
import type { StartProof } from "./start-proof.js";

const ownPrefix = "own/";
const originPrefix = "origin/";
const YEAR_2026_SECONDS = 1_767_225_600;
/**
 * A gossiped fact normally takes effect only when it is on this node's disk. An urgent one, such as a bucket's settings
 * (see `watch`), waits at most this long for the disk. That is well below the one second for which the node that made
 * the change waits for each member to confirm it.
 */
const URGENT_WAIT_MS = 250;

export interface FactStoreOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly rng: Rng;
  readonly instance: number;
  readonly boot: number;
  /**
   * Gossip may say that this node has been started at another time, which would mean that a copy of its data directory
   * is in use. This verifies such a claim: it must be signed with the secret key that only this node's directory, or a
   * copy of it, contains.
   */
  readonly proof: StartProof;
  readonly wallMs: () => number;
  readonly clock: Pick<Clock, "after">;
}

/**
 * The durable facts of one gossip message, while they are being written to disk. `done` is called afterwards, to act on
 * them.
 */
interface News {
  /**
   * The sequence number of the gossip message that brought these facts, in the order of arrival. It is used to keep an
   * older value of a fact from being applied after a newer one.
   */
  readonly number: number;
  readonly facts: readonly Change[];
  readonly instances: ReadonlySet<number>;
  /** The names, as `instance/key`, of the durable facts that one gossip message has added, changed or removed. */
  readonly names: readonly string[];
  readonly done: () => void;
}

interface Watch {
  readonly prefix: string;
  readonly changed: (change: Change) => void;
  readonly isUrgent: boolean;
}

export class FactStore {
  readonly #watches: Watch[] = [];
  readonly #ackWatches: ((from: number, ack: Ack) => void)[] = [];
  /**
   * The names of the gossiped facts that have arrived but are not on disk yet. The node does not act on these facts:
   * otherwise a crash could take it back to an older ring than the one that it had already used.
   */
  readonly #unkept = new Set<string>();
  /**
   * Gossiped facts that could not be stored because the disk was full. They are retried when the next gossip message
   * arrives.
   */
  #waiting: readonly News[] = [];
  #newsCount = 0;
  /**
   * A gossiped fact normally takes effect, by a call of the callbacks registered with {@link watch}, once it is on
   * disk. Urgent facts, such as bucket settings, may take effect earlier. For each fact that did, this map has the
   * sequence number of the gossip message that brought it (`News.number`).
   *
   * That keeps an old value from taking effect after a new one. Suppose that messages 5 and 6 each bring a value of the
   * same fact, and that the value from message 6 has taken effect early. When the disk finally stores these messages,
   * the callbacks are not called for that fact, neither for message 5 nor for message 6.
   */
  readonly #toldEarly = new Map<string, number>();

  private constructor(
    readonly options: FactStoreOptions,
    readonly gossip: GossipState,
    /**
     * The number of stored records with other members' facts that were damaged at the start. Gossip brings those facts
     * again.
     */
    readonly damaged: number,
    /**
     * The keys of this node's own facts that were damaged on disk. No other member publishes these facts, so running
     * without them would withdraw them from the whole cluster.
     */
    readonly ownDamaged: readonly string[],
    /**
     * Descriptions of the stored facts that were skipped because they are invalid. An earlier release with weaker
     * checks has accepted them.
     */
    readonly skipped: readonly string[],
  ) {}

  /** Reads all facts from disk and continues to gossip from there. */
  static load(options: FactStoreOptions, done: (store: FactStore) => void): void {
    const { primitives, storage, instance, boot, rng } = options;
    const republish = new Map([[START_KEY, options.proof.entry(boot)]]);
    for (const key of [...EARLIER_PROTOCOL_KEYS, protocolKey(PROTOCOL_VERSION)]) republish.set(key, YES);
    const skipped: string[] = [];
    const snapshots: OriginSnapshot[] = [];
    const ownDamaged: string[] = [];
    let damaged = 0;
    const readOwn = (name: string, value: Uint8Array): void => {
      const key = name.slice(ownPrefix.length);
      const bytes = unseal(primitives, name, value);
      const problem = bytes && factProblem(primitives, key, bytes);
      if (problem !== undefined) skipped.push(`${key}: ${problem}`);
      else if (bytes !== undefined) republish.set(key, bytes.slice());
      // A damaged address does no harm, because the node publishes its address again at every start.
      else if (key !== addressKey) ownDamaged.push(key);
    };
    const readOrigin = (name: string, value: Uint8Array): void => {
      const snapshot = snapshotOf(primitives, unseal(primitives, name, value));
      if (snapshot === undefined) damaged++;
      else snapshots.push(soundPart(primitives, snapshot, skipped));
    };
    storage.scanMeta(ownPrefix, readOwn, () => {
      storage.scanMeta(originPrefix, readOrigin, () => {
        const judge = {
          entry: (key: string, value: Uint8Array) => factProblem(primitives, key, value, options.wallMs()),
          isPossibleBoot: (count: number) => count <= bootsMax(options.wallMs()),
          start: (mark: Uint8Array | undefined) => options.proof.judge(mark),
        };
        const gossip = new GossipState({ instance, boot, rng: rng.fork("gossip"), republish, judge });
        gossip.restore(snapshots);
        done(new FactStore(options, gossip, damaged, ownDamaged, skipped));
      });
    });
  }

  /**
   * Returns the metadata write that stores one of this node's own facts. A node that bootstraps a cluster needs it,
   * because it stores its first facts in one batch with its identity.
   */
  static ownMeta(primitives: Primitives, key: string, value: Uint8Array): MetaWrite {
    const name = ownPrefix + key;
    return { name, value: seal(primitives, name, value) };
  }

  /**
   * The write that stores all facts of another member. They are one record, because gossip needs to know up to which
   * version they are complete.
   */
  static originMeta(primitives: Primitives, snapshot: OriginSnapshot): MetaWrite {
    const name = originPrefix + snapshot.instance.toString(16).padStart(12, "0");
    const writer = new Writer(primitives.text);
    encodeOrigin(writer, snapshot);
    return { name, value: seal(primitives, name, writer.view()) };
  }

  /** Writes a fact to disk, then gossips it. Calls `done` at the end, or with the disk's error. */
  publish(key: string, value: Uint8Array, done: (error: StorageError | undefined) => void): void {
    const { primitives, storage } = this.options;
    this.#assertValid(key, value);
    if (!this.gossip.hasRoom(key, value)) return done("full");
    storage.apply({ meta: [FactStore.ownMeta(primitives, key, value)] }, (error) => {
      if (error === undefined) this.gossip.set(key, value);
      done(error);
    });
  }

  /** Gossips something that need not survive a restart. */
  say(key: string, value: Uint8Array): void {
    this.#assertValid(key, value);
    this.gossip.set(key, value);
  }

  /**
   * Calls `changed` for each durable fact from another member whose key begins with `prefix`, once the fact is on disk.
   *
   * Set `isUrgent` for facts that govern requests, such as bucket settings. They are reported even if the disk is full
   * or hangs, because such a member still serves requests (I235).
   */
  watch(prefix: string, changed: Watch["changed"], { isUrgent = false } = {}): void {
    this.#watches.push({ prefix, changed, isUrgent });
  }

  /**
   * Calls `heard` for each response to a gossip exchange that this node has started, after the response has been merged
   * into the gossip state.
   */
  watchAcks(heard: (from: number, ack: Ack) => void): void {
    this.#ackWatches.push(heard);
  }

  /**
   * Calls `done` when all facts that have arrived so far are on disk and in use, or `failed` if the disk has refused
   * some.
   */
  whenKept(done: () => void, failed?: () => void): void {
    this.options.storage.apply({}, (error) =>
      error === undefined && this.#waiting.length === 0 ? done() : failed?.(),
    );
  }

  /**
   * Merges a gossip message into the gossip state. `done` is called when the durable facts in it are on disk. The reply
   * in the returned result may be sent at once.
   */
  receive(message: GossipMessage, from: number, done: (received: Received) => void): Received {
    const received = this.gossip.receive(message, from);
    const facts = received.changes.filter(({ key }) => key.startsWith(factPrefix));
    const instances = new Set(facts.map(({ instance }) => instance));
    const news = { number: ++this.#newsCount, facts, instances, names: facts.map(nameOf), done: () => done(received) };
    for (const name of news.names) this.#unkept.add(name);
    if (facts.length === 0) done(received);
    if (facts.length > 0 || this.#waiting.length > 0) this.#keep(facts.length > 0 ? [news] : []);
    if (message.kind === "ack") for (const heard of this.#ackWatches) heard(from, message);
    return received;
  }

  #tell(facts: readonly Change[]): void {
    for (const { prefix, changed } of this.#watches)
      for (const change of facts) if (change.key.startsWith(prefix)) changed(change);
  }

  /**
   * Whether a change of a gossiped fact takes effect even if it cannot be written to disk. That is so if a caller of
   * {@link watch} has declared such facts urgent.
   *
   * The disappearance of a fact is never urgent. It means that the fact's author was started from an old copy of its
   * data directory. So that the cluster does not lose the fact, this node may have to publish it as its own, and needs
   * its disk for that (I80).
   */
  #isUrgent({ key, value }: Change): boolean {
    return value !== undefined && this.#watches.some(({ prefix, isUrgent }) => isUrgent && key.startsWith(prefix));
  }

  #untold({ number, facts }: News): Change[] {
    return facts.filter((change) => number > (this.#toldEarly.get(nameOf(change)) ?? 0));
  }

  #tellUrgent(all: readonly News[]): void {
    for (const news of all) {
      const urgent = this.#untold(news).filter((change) => this.#isUrgent(change));
      for (const change of urgent) this.#toldEarly.set(nameOf(change), news.number);
      this.#tell(urgent);
    }
  }

  snapshots(): OriginSnapshot[] {
    return this.gossip
      .origins()
      .map(({ instance }) => this.gossip.snapshot(instance))
      .filter((snapshot) => snapshot !== undefined);
  }

  /** All published facts whose key begins with `prefix`. Durable facts that are not on disk yet are left out. */
  entries(prefix: string): PublishedEntry[] {
    const entries = this.gossip.entriesWithPrefix(prefix);
    return this.#unkept.size === 0 ? entries : entries.filter((entry) => !this.#unkept.has(nameOf(entry)));
  }

  #assertValid(key: string, value: Uint8Array): void {
    const problem = factProblem(this.options.primitives, key, value);
    assert(problem === undefined, `a fact that other members take: ${key}: ${problem}`);
  }

  #keep(more: readonly News[]): void {
    const { primitives, storage, clock } = this.options;
    const all = [...this.#waiting, ...more];
    this.#waiting = [];
    const instances = new Set(all.flatMap((news) => [...news.instances]));
    const snapshots = [...instances].map((instance) => this.gossip.snapshot(instance));
    const meta = snapshots.filter((each) => each !== undefined).map((each) => FactStore.originMeta(primitives, each));
    const hasUrgent = more.some(({ facts }) => facts.some((change) => this.#isUrgent(change)));
    const cancel = hasUrgent ? clock.after(URGENT_WAIT_MS, () => this.#tellUrgent(more)) : undefined;
    storage.apply({ meta }, (error) => {
      cancel?.();
      // The fsync has failed, so the node exits and need not retry the write. Gossip brings these facts again after the
      // restart.
      if (error === "failed") return;
      if (error === "full") this.#waiting = [...all, ...this.#waiting];
      else for (const news of all) this.#kept(news);
      if (error === "full") this.#tellUrgent(more);
    });
  }

  #kept(news: News): void {
    for (const name of news.names) this.#unkept.delete(name);
    this.#tell(this.#untold(news));
    news.done();
  }
}

/**
 * The highest plausible number of a member's start. Starts are counted from 1, but `kvorum reinstate` sets the count to
 * the seconds since 1970. So the limit is the current time in seconds, plus a margin. The current time is taken to be
 * at least the year 2026, so that a node whose clock is far behind does not reject valid numbers.
 */
function bootsMax(wallMs: number): number {
  return Math.max(wallMs / 1_000, YEAR_2026_SECONDS) + limits.bootsAheadMax;
}

/**
 * Cuts off a member's gossip entries at the first invalid one, and adds the reason to `skipped`. Gossip sends the later
 * entries again, and they are accepted if they are valid by then.
 */
function soundPart(primitives: Primitives, snapshot: OriginSnapshot, skipped: string[]): OriginSnapshot {
  for (const [at, { key, value }] of snapshot.entries.entries()) {
    const problem = factProblem(primitives, key, value);
    if (problem === undefined) continue;
    skipped.push(`${key} of instance ${snapshot.instance}: ${problem}`);
    const entries = snapshot.entries.slice(0, at);
    return { ...snapshot, entries, version: entries.at(-1)?.version ?? 0 };
  }
  return snapshot;
}

function nameOf({ instance, key }: { readonly instance: number; readonly key: string }): string {
  return `${instance}/${key}`;
}

function snapshotOf(primitives: Primitives, bytes: Uint8Array | undefined): OriginSnapshot | undefined {
  if (bytes === undefined) return undefined;
  try {
    return decodeOrigin(new Reader(primitives.text, bytes.slice()));
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

/**
 * Decodes the stored facts of other members, and skips damaged ones. `meta` is the metadata of a data directory on
 * which no node is running.
 */
export function storedOrigins(
  primitives: Primitives,
  meta: ReadonlyMap<string, Uint8Array | undefined>,
): OriginSnapshot[] {
  return [...meta].flatMap(([name, value]) => {
    const bytes = name.startsWith(originPrefix) ? value && unseal(primitives, name, value) : undefined;
    return snapshotOf(primitives, bytes) ?? [];
  });
}

/**
 * Decodes the stored facts of all members, including the node's own, and skips damaged and invalid ones. `meta` is the
 * metadata of a data directory on which no node is running.
 */
export function storedFacts(
  primitives: Primitives,
  meta: ReadonlyMap<string, Uint8Array | undefined>,
): Pick<PublishedEntry, "key" | "value">[] {
  const own = [...meta]
    .filter(([name]) => name.startsWith(ownPrefix))
    .map(([name, value]) => ({ key: name.slice(ownPrefix.length), value: value && unseal(primitives, name, value) }));
  return [...own, ...storedOrigins(primitives, meta).flatMap(({ entries }) => entries)].flatMap(({ key, value }) =>
    value !== undefined && factProblem(primitives, key, value) === undefined ? { key, value } : [],
  );
}

/**
 * Reads what each member has published under `key`, from a store on which no node is running. `self` is the instance id
 * of the node to which the store belongs.
 */
export function readStored(
  primitives: Primitives,
  storage: Storage,
  self: number,
  key: string,
  done: (entries: PublishedEntry[]) => void,
): void {
  const found: PublishedEntry[] = [];
  const readOwn = (name: string, sealed: Uint8Array): void => {
    const value = name === ownPrefix + key ? unseal(primitives, name, sealed) : undefined;
    if (value !== undefined) found.push({ instance: self, key, value: Uint8Array.from(value) });
  };
  const readOrigin = (name: string, sealed: Uint8Array): void => {
    const origin = snapshotOf(primitives, unseal(primitives, name, Uint8Array.from(sealed)));
    const value = origin?.entries.find((entry) => entry.key === key)?.value;
    if (origin !== undefined && value !== undefined) found.push({ instance: origin.instance, key, value });
  };
  storage.scanMeta(ownPrefix, readOwn, () => storage.scanMeta(originPrefix, readOrigin, () => done(found)));
}

/** Encodes the facts of all members, for a node that joins. */
export function encodeSnapshots(primitives: Primitives, snapshots: readonly OriginSnapshot[]): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.uvarint(snapshots.length);
  for (const snapshot of snapshots) {
    const each = new Writer(primitives.text);
    encodeOrigin(each, snapshot);
    writer.blob(each.view());
  }
  return writer.take();
}

/**
 * Decodes the facts of all members, which a joining node receives from the cluster (see {@link encodeSnapshots}). Each
 * member's facts are cut off at the first invalid one.
 *
 * @throws MalformedError if the bytes are not a valid encoding, for example because they are cut short
 */
export function decodeSnapshots(primitives: Primitives, bytes: Uint8Array): OriginSnapshot[] {
  const reader = new Reader(primitives.text, bytes);
  const snapshots = Array.from({ length: reader.count() }, () => {
    const snapshot = decodeOrigin(new Reader(primitives.text, reader.blob()));
    return soundPart(primitives, snapshot, []);
  });
  reader.finish();
  return snapshots;
}
