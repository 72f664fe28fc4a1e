/**
 * What one node knows of the entries that all members publish by gossip, and the three-message round that reconciles
 * this with a peer (Dynamo §4.8.1; Scuttlebutt, van Renesse et al. 2008). The member that publishes an entry is called
 * its *origin*.
 */
import { assert, unreachable } from "../base/assert.js";
import { limits } from "../base/limits.js";
import type { Rng } from "../base/rng.js";
import { HEAD_BYTES_MAX, digestBytes, entryBytesMax } from "./codec.js";
import { fillDeltas, fillDigests, rotated } from "./fill.js";
import type { Missing } from "./fill.js";
import { INSTANCE_MAX, inRange, isAhead, isEntryKey } from "./messages.js";
import type { Ack, Ack2, Delta, Digest, GossipMessage, OriginSnapshot, Syn } from "./messages.js";
import { Origin } from "./origin.js";
import type { Change, EntryJudge } from "./origin.js";

export interface GossipOptions {
  /** This node's instance ID, a 48-bit number that no other data directory has. */
  readonly instance: number;
  /** The number of times this node has been started, from 1. It must be on disk before it is used here. */
  readonly boot: number;
  /** The source of randomness for choosing what goes into a message when not everything fits. */
  readonly rng: Rng;
  /**
   * The gossip entries that this node keeps across restarts, and publishes again now. Peers keep using the entries from
   * before the restart until they have received all of these.
   */
  readonly republish?: ReadonlyMap<string, Uint8Array>;
  /** The size limit of an encoded message. */
  readonly messageBytesMax?: number;
  readonly valueBytesMax?: number;
  /** Validates what other members send before it is stored or passed on. By default everything is accepted. */
  readonly judge?: GossipJudge;
}

export interface GossipJudge {
  readonly entry: EntryJudge;
  /**
   * Whether it is plausible that a member has been started `boot` times by now. Gossip that claims an implausible count
   * is ignored.
   */
  readonly isPossibleBoot: (boot: number) => boolean;
  /**
   * Called when a peer has gossip entries under this node's own instance ID. `mark` is the value of the first of those
   * entries ({@link START_KEY}), a proof of who published them. Returns what the proof shows:
   *
   * - `copy`: they come from another process, which runs on a copy of this data directory.
   * - `own`: the proof is from a real start of this very directory, so any entries that this node has not published
   *   were added falsely by another member.
   * - `forged`: the proof is not genuine, so another member has made up the entries.
   */
  readonly start: (mark: Uint8Array | undefined) => "own" | "copy" | "forged";
}

/**
 * The key of the first gossip entry that a member publishes after each start. Its value is a proof that can be created
 * only with that member's data directory. When the member finds unknown entries under its own instance ID, this proof
 * tells it whether they come from its own start, from a process on a copy of the directory, or from a forger.
 */
export const START_KEY = "state/start";

/**
 * The fields of a digest for a member of which the sender knows nothing. Sending it requests all of that member's
 * entries.
 */
const UNKNOWN = { boot: 0, heartbeat: 0, version: 0 };

const BELIEVER: GossipJudge = { entry: () => undefined, isPossibleBoot: () => true, start: () => "copy" };

/**
 * What this node has learned from a received gossip message. If an entry in `changes` must survive a restart, the
 * caller has to store a `snapshot` of the publishing member's entries before it acts on that entry.
 */
export interface News {
  readonly changes: readonly Change[];
  /** Instances with a new heartbeat, each once: input for the failure detector. */
  readonly heard: readonly number[];
  /**
   * Whether another process gossips under this node's instance ID, from a cloned or restored data directory, or this
   * node's count of starts (`boot`) went backwards. This node must then stop.
   */
  readonly rival: boolean;
  /**
   * Set if a faulty member has made up gossip in this node's name, and that gossip looks newer than what this node has
   * really published. The value is the count of starts (`boot`) that the false gossip claims. This node must continue
   * with a higher count (see `reincarnate`), or peers would ignore what it publishes.
   */
  readonly claimedBoot: number | undefined;
  /** What was invalid in the message; the rest of it was applied. */
  readonly problem: string | undefined;
}

export interface Received extends News {
  /** The reply to send to the peer that sent the message, if any. */
  readonly reply: GossipMessage | undefined;
}

interface CollectedNews {
  readonly changes: Change[];
  readonly heard: Set<number>;
  rival: boolean;
  claimedBoot: number | undefined;
  problem: string | undefined;
}

export interface PublishedEntry {
  readonly instance: number;
  readonly key: string;
  readonly value: Uint8Array;
}

export class GossipState {
  #self: Origin;
  readonly #rng: Rng;
  readonly #judge: GossipJudge;
  readonly #messageBytesMax: number;
  readonly #valueBytesMax: number;
  readonly #origins = new Map<number, Origin>();
  /** The instance IDs of all members whose gossip entries this node knows, in ascending order. */
  readonly #order: number[] = [];

  constructor(options: GossipOptions) {
    const { instance, boot, rng, republish = new Map<string, Uint8Array>() } = options;
    assert(Number.isInteger(instance) && instance >= 0 && instance <= INSTANCE_MAX, "an instance is a 48-bit number");
    assert(Number.isSafeInteger(boot) && boot >= 1, "a boot counts from 1");
    this.#rng = rng;
    this.#judge = options.judge ?? BELIEVER;
    this.#messageBytesMax = options.messageBytesMax ?? limits.gossipMessageBytesMax;
    this.#valueBytesMax = options.valueBytesMax ?? limits.gossipValueBytesMax;
    // Deltas get at least half of each message. Every entry must fit into that half, or it could never be passed on.
    const entryBytes = entryBytesMax(limits.gossipKeyBytesMax, this.#valueBytesMax);
    assert(HEAD_BYTES_MAX + 2 * entryBytes <= this.#messageBytesMax, "the longest entry fits in half a message");
    for (const [key, value] of republish) this.#assertEntry(key, value);
    this.#self = Origin.start(instance, boot, republish);
    this.#add(this.#self);
  }

  /**
   * This node's own gossip digest: its count of starts, its heartbeat, and the number of its latest published change.
   */
  get self(): Digest {
    return this.#self.digest();
  }

  /**
   * Publishes `value` under `key` by gossip. Returns false if this node already publishes this value.
   * @throws RangeError if the key is invalid, the value is too large, or this node publishes too many entries
   */
  set(key: string, value: Uint8Array): boolean {
    this.#assertEntry(key, value);
    if (!this.#self.has(key) && this.#self.size >= limits.gossipEntriesMax)
      throw new RangeError("too many gossiped entries");
    return this.#self.publish(key, value);
  }

  /**
   * Whether this node can publish this gossip entry without exceeding its limits on the number and total size of
   * entries.
   */
  hasRoom(key: string, value: Uint8Array): boolean {
    const isCounted = this.#self.has(key) || this.#self.size < limits.gossipEntriesMax;
    return isCounted && this.#self.bytes + key.length + value.length <= limits.gossipOriginBytesMax;
  }

  /** How much of its limit on gossiped entries this node uses, by number or by size, from 0 to 1. */
  get fullness(): number {
    return Math.max(this.#self.size / limits.gossipEntriesMax, this.#self.bytes / limits.gossipOriginBytesMax);
  }

  /**
   * Publishes all of this node's gossip entries again under a higher count of starts (`boot`), as if the node had
   * restarted. Peers then drop false entries that a faulty member has spread in this node's name. `boot` must be on
   * disk already. `mark` is the new value of {@link START_KEY}, the entry that proves who published the others.
   */
  reincarnate(boot: number, mark: Uint8Array): void {
    assert(boot > this.#self.boot, "a boot rises");
    const entries = new Map([[START_KEY, mark]]);
    for (const { key, value } of this.#self.entries()) if (key !== START_KEY) entries.set(key, value);
    this.#self = Origin.start(this.#self.instance, boot, entries);
    this.#add(this.#self);
  }

  /** Raises this node's heartbeat. To be called once a round. */
  beat(): void {
    this.#self.hear(this.#self.heartbeat + 1);
  }

  /** The value that `instance` publishes under `key`. The caller must not change it. */
  get(instance: number, key: string): Uint8Array | undefined {
    return this.#origins.get(instance)?.get(key);
  }

  /** How many times `instance` has been started, as far as this node knows. */
  bootOf(instance: number): number | undefined {
    return this.#origins.get(instance)?.boot;
  }

  /** A digest of each known instance, this one included, in ascending order. */
  origins(): Digest[] {
    return this.#order.map((instance) => this.#origin(instance).digest());
  }

  /** All entries whose key starts with `prefix`, by ascending instance, and in no particular order within one instance. */
  entriesWithPrefix(prefix: string): PublishedEntry[] {
    const found: PublishedEntry[] = [];
    for (const instance of this.#order) {
      for (const { key, value } of this.#origin(instance).entries()) {
        if (key.startsWith(prefix)) found.push({ instance, key, value });
      }
    }
    return found;
  }

  /**
   * All that this node knows of one member's gossiped entries, for storing on disk. They must be stored as a whole,
   * because the snapshot's `version` promises that no entry up to that version is missing.
   */
  snapshot(instance: number): OriginSnapshot | undefined {
    return this.#origins.get(instance)?.snapshot();
  }

  /**
   * Loads the members' gossip entries from snapshots on disk. Skips the snapshot of this node's own entries, because
   * those were passed to the constructor as `republish`. Also skips snapshots that are not newer than what is known
   * already.
   */
  restore(snapshots: Iterable<OriginSnapshot>): void {
    for (const snapshot of snapshots) {
      const known = this.#origins.get(snapshot.instance);
      if (snapshot.instance === this.#self.instance || (known !== undefined && !isAhead(snapshot, known))) continue;
      this.#add(Origin.restored(snapshot));
    }
  }

  /** Creates the first message of a gossip round, which tells a peer how much this node knows of each member. */
  syn(): Syn {
    const self = this.self;
    const budget = this.#messageBytesMax - HEAD_BYTES_MAX - digestBytes(self);
    const others = this.#order.filter((instance) => instance !== self.instance);
    const turn = rotated(others, this.#rng);
    const { items } = fillDigests(this.#digests(turn), budget);
    const next = turn[items.length];
    const from = next === undefined ? 0 : (turn[0] ?? 0);
    // A gossip message has a size limit, so it may have digests only for the instance IDs in the range from `from` to
    // `to`. That range ends just before the first instance whose digest did not fit. So the peer can conclude that any
    // instance in the range without a digest is unknown to this node.
    const to = next === undefined ? INSTANCE_MAX : (next + INSTANCE_MAX) % (INSTANCE_MAX + 1);
    return { kind: "syn", self, from, to, digests: items };
  }

  /**
   * Handles a message of a gossip round. Messages may be lost, repeated or reordered without harm.
   *
   * `from` is the instance that sent the message, if that is certain. Its own entries, when it sends them itself,
   * override copies that other members have relayed.
   */
  receive(message: GossipMessage, from?: number): Received {
    const news: CollectedNews = {
      changes: [],
      heard: new Set(),
      rival: false,
      claimedBoot: undefined,
      problem: undefined,
    };
    const reply = this.#answer(message, news, from);
    const { changes, heard, rival, claimedBoot, problem } = news;
    return { changes, heard: [...heard], rival, claimedBoot, problem, reply };
  }

  #answer(message: GossipMessage, news: CollectedNews, from: number | undefined): Ack | Ack2 | undefined {
    switch (message.kind) {
      case "syn":
        return this.#answerSyn(message, news, from);
      case "ack": {
        for (const delta of message.deltas) this.#apply(delta, news, from);
        const missing: Missing[] = [];
        for (const digest of message.digests) this.#compare(digest, news, missing);
        if (missing.length === 0) return undefined;
        return { kind: "ack2", deltas: fillDeltas(missing, this.#messageBytesMax - HEAD_BYTES_MAX, this.#rng).items };
      }
      case "ack2":
        for (const delta of message.deltas) this.#apply(delta, news, from);
        return undefined;
      default:
        return unreachable(message);
    }
  }

  #answerSyn(syn: Syn, news: CollectedNews, from: number | undefined): Ack {
    const missing: Missing[] = [];
    const wanted: Digest[] = [];
    const newerHeartbeats: Digest[] = [];
    const mentioned = new Set<number>();
    for (const digest of [syn.self, ...syn.digests]) {
      mentioned.add(digest.instance);
      const mine = this.#compare(digest, news, missing, digest.instance === from);
      // If the peer has newer gossip entries under this node's instance ID than this node has published, request
      // them all. Their first entry (`START_KEY`) shows whether they come from a process on a copy of this data
      // directory, or were forged.
      if (this.#isClaim(digest)) wanted.push({ instance: digest.instance, ...UNKNOWN });
      else if (isAhead(digest, mine)) wanted.push(mine);
      // From time to time, request all of the peer's own entries, to correct any that other members have relayed
      // falsely.
      else if (digest.instance === from && this.#rng.chance(1 / limits.gossipCheckRounds))
        wanted.push({ ...mine, version: 0 });
      else if (mine.boot === digest.boot && mine.heartbeat > digest.heartbeat) newerHeartbeats.push(mine);
    }
    for (const instance of this.#order) {
      if (mentioned.has(instance) || !inRange(instance, syn.from, syn.to)) continue;
      missing.push({ origin: this.#origin(instance), after: 0 });
    }
    // The entries that the peer lacks (`deltas`) get the space in the reply that the digests leave, and at least
    // half of it. Digests carry heartbeats, which change in every round and must not crowd out entries.
    const digests = [...rotated(wanted, this.#rng), ...rotated(newerHeartbeats, this.#rng)];
    const budget = this.#messageBytesMax - HEAD_BYTES_MAX;
    const reserved = fillDigests(digests, Math.floor(budget / 2)).bytes;
    const deltas = fillDeltas(missing, budget - reserved, this.#rng);
    return { kind: "ack", digests: fillDigests(digests, budget - deltas.bytes).items, deltas: deltas.items };
  }

  /**
   * Compares a peer's gossip digest of one member with what this node knows. Records a newer heartbeat in `news`, and
   * adds to `missing` that member's gossip entries (published keys and values) that the peer lacks. Returns this node's
   * digest of that member.
   *
   * `isOfPeer` says that the digest describes the peer itself. If this node has newer entries of the peer than the peer
   * does, they are forged, or come from a process on a copy of the peer's data directory. The peer is then sent all of
   * them, including the first (`START_KEY`), which is signed with a secret from the data directory. A valid signature
   * on a start that the peer did not make shows a copy. Otherwise the entries are forged.
   *
   * The peer might never learn of these entries otherwise: if they give a false address for it, other members cannot
   * start a gossip round with it.
   */
  #compare(digest: Digest, news: CollectedNews, missing: Missing[], isOfPeer = false): Digest {
    const { instance, boot, heartbeat, version } = digest;
    const origin = this.#origins.get(instance);
    if (origin === undefined) return { instance, ...UNKNOWN };
    if (origin !== this.#self && boot === origin.boot && origin.hear(heartbeat)) news.heard.add(instance);
    if (isAhead(origin, digest)) missing.push({ origin, after: boot === origin.boot && !isOfPeer ? version : 0 });
    return origin.digest();
  }

  /**
   * Whether a peer's gossip digest is about this node, and claims more starts, more published changes or a later
   * heartbeat than this node has really had. Then either some member has forged it, or another process runs on a copy
   * of this data directory.
   */
  #isClaim({ instance, boot, heartbeat, version }: Digest): boolean {
    const self = this.#self;
    if (instance !== self.instance) return false;
    return isAhead({ boot, version }, self) || (boot === self.boot && heartbeat > self.heartbeat);
  }

  /**
   * Handles gossip entries that a peer has sent under this node's own instance ID. They may reveal another process on a
   * copy of this data directory (`news.rival`), or a forgery (`news.claimedBoot`).
   *
   * The first entry that a member publishes after each start (`START_KEY`) is a record of that start, signed with a
   * secret from its data directory. Only that signature tells a copy from a forgery, so a delta that begins at a later
   * entry is ignored.
   */
  #hearOfSelf(delta: Delta, news: CollectedNews): void {
    if (delta.after > 0) return;
    const version = delta.entries.at(-1)?.version ?? 0;
    const mark = delta.entries.find(({ key }) => key === START_KEY)?.value;
    const isClaim = this.#isClaim({ ...delta, version });
    // `delta` has gossip entries that claim to come from this node. `mark` is their record of a start of this member,
    // signed with a secret from the data directory. If the signature is valid, but this directory has not made that
    // start, a copy of the directory has been running.
    //
    // Such a copy need not be ahead of this node, and another member may send just the record of its start to reveal
    // it. So check `mark` even if the entries are not newer than this node's own (`isClaim` is false).
    if ((isClaim || mark !== undefined) && this.#judge.start(mark) === "copy") news.rival = true;
    else if (isClaim) news.claimedBoot = Math.max(news.claimedBoot ?? 0, delta.boot);
  }

  #apply(delta: Delta, news: CollectedNews, from: number | undefined): void {
    if (!this.#judge.isPossibleBoot(delta.boot)) {
      news.problem ??= `an instance that was started ${delta.boot} times`;
      return;
    }
    const known = this.#origins.get(delta.instance);
    if (known === this.#self) return this.#hearOfSelf(delta, news);
    let origin = known;
    if (origin === undefined || delta.boot > origin.boot) {
      // The publishing member is new to this node, or has restarted, but the delta lacks the first entries that it
      // has published since. Ignore the delta: a later gossip round brings the entries from the beginning.
      if (delta.after > 0) return;
      if (known === undefined && this.#origins.size >= limits.gossipOriginsMax) {
        news.problem ??= `more than ${limits.gossipOriginsMax} instances`;
        return;
      }
      origin = Origin.succeeding(known, delta);
      this.#add(origin);
      news.heard.add(delta.instance);
    }
    if (delta.boot < origin.boot) return;
    if (origin.hear(delta.heartbeat)) news.heard.add(delta.instance);
    if (delta.instance === from && delta.after === 0) origin.correct(delta, news.changes, this.#judge.entry);
    const problem = origin.extend(delta, news.changes, this.#judge.entry);
    news.problem ??= problem;
  }

  #origin(instance: number): Origin {
    const origin = this.#origins.get(instance);
    assert(origin !== undefined, "every listed instance is known");
    return origin;
  }

  #add(origin: Origin): void {
    if (!this.#origins.has(origin.instance)) {
      let at = this.#order.length;
      while (at > 0 && (this.#order[at - 1] as number) > origin.instance) at--;
      this.#order.splice(at, 0, origin.instance);
    }
    this.#origins.set(origin.instance, origin);
  }

  *#digests(instances: Iterable<number>): Iterable<Digest> {
    for (const instance of instances) yield this.#origin(instance).digest();
  }

  #assertEntry(key: string, value: Uint8Array): void {
    if (!isEntryKey(key, limits.gossipKeyBytesMax)) throw new RangeError(`not a key of a gossiped entry: ${key}`);
    if (value.length > this.#valueBytesMax) throw new RangeError(`a gossiped value of ${value.length} bytes`);
  }
}
