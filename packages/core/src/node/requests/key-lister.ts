/**
 * Lists the keys of a bucket in the whole cluster, partition by partition. Each partition is read from a quorum of its owners (SPEC,
 * I22). If they agree on a key, the lister trusts them; if not, it reads the key like a GET, so that it never lists a deleted key.
 */
import { compareBytes, MalformedError, Reader, Writer } from "../../base/bytes.js";
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { CLIENT_GONE, fail, ok, type Outcome } from "../../base/failure.js";
import { idPrefixOf, isOrderedKind, namesOf, type KeyKind } from "../../base/key-id.js";
import { readMajority } from "../../quorum/needed.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { Listed, ListedKey, ListKeys, Message } from "../../wire/messages.js";
import type { KeyPage, Reply } from "../api/api.js";
import type { ListParts } from "./collaborators.js";
import { NamedKeys } from "./named-keys.js";
import type { Gathered } from "../rpc/peers.js";
import type { ReplicaService } from "./replica-service.js";

interface Place {
  readonly partition: number;
  readonly fromHash: bigint;
  readonly afterId: Uint8Array;
}

export interface KeyQuery {
  readonly bucket: string;
  /** By default, plain. */
  readonly keyKind?: KeyKind;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor?: string;
  /** In an ordered bucket: whether the page lists each item, and not each key once. A page with states always does. */
  readonly items?: boolean;
  /** Whether the page contains the states of its keys. */
  readonly withStates?: boolean;
  /** False when the client is gone: then the list ends. */
  readonly isWanted?: () => boolean;
  /** After this time the page ends with the keys that were found, even if there are fewer than `limit`. */
  readonly withinMs?: number;
}

const STEPS_AT_ONCE = 32;
/** The number of partitions that are asked before their turn; more of them if their pages are short. */
const AHEAD_MAX = 16;
const AHEAD_SHORT = { keysMax: 256, partitionsMax: 64 };
/**
 * The number of keys that are read at once because their owners disagree. A page may be full of such keys, and each
 * read holds the key's whole state in memory.
 */
const READS_AT_ONCE = 32;
/** The remaining owners are asked when the first ones have not answered within this share of the remaining time. */
const FIRST_TRY_SHARE = 1 / 3;

/** For how long a page passes over further items of keys that were named, and how many it asks for at once. */
const PASSING_MS = 1_000;
const PASSED_AT_ONCE = 1_000;

/** A key with a value. `body`: its state, if the page shall contain it. */
type Found = Pick<ListedKey, "id" | "body">;

/** Only states up to this size are in a page, and at most so many bytes of them. The others are read alone. */
const STATE_BYTES_MAX = 16 * 1024;
const STATES_BYTES_MAX = 4 * 1024 * 1024;
const NO_STATE = new Uint8Array();

/**
 * The merged answers of several owners to the same request: the keys on which they agree and disagree, and where the
 * next page starts.
 */
interface MergedPage {
  readonly agreed: readonly Found[];
  readonly disputed: readonly Uint8Array[];
  readonly next: Place | undefined;
}

/** Reads a key from a quorum of its owners, and answers whether it has a value. */
type IsLive = (id: Uint8Array, deadlineAtMs: number, done: (live: Outcome<boolean>) => void) => void;

export class KeyLister {
  constructor(
    readonly node: ListParts,
    readonly door: ReplicaService,
    readonly isLive: IsLive,
  ) {}

  list(query: KeyQuery, timeoutMs: number, reply: Reply<KeyPage>): void {
    const isOfKeys = isOrderedKind(query.keyKind ?? "plain") && query.items !== true && query.withStates !== true;
    const named = isOfKeys ? new NamedKeys(this.node.primitives) : undefined;
    const start = query.cursor === undefined ? startOf(0) : this.#decodeCursor(query.cursor, named);
    if (start === undefined) {
      return reply(fail("bad-parameter", "the cursor is not one that a list of keys gave; start again without it"));
    }
    new Listing(this, query, this.node.clock.monotonicMs() + timeoutMs, reply, start, named).run(start);
  }

  encodeCursor(place: Place, named: NamedKeys | undefined): string {
    const writer = new Writer(this.node.primitives.text);
    writer.u16(place.partition);
    writer.u64(place.fromHash);
    named?.write(writer, place.fromHash);
    writer.raw(place.afterId);
    return encodeBase64url(writer.take());
  }

  #decodeCursor(cursor: string, named: NamedKeys | undefined): Place | undefined {
    const bytes = decodeBase64url(cursor);
    if (bytes === undefined) return undefined;
    try {
      const reader = new Reader(this.node.primitives.text, bytes);
      const [partition, fromHash] = [reader.u16(), reader.u64()];
      named?.read(reader);
      const place = { partition, fromHash, afterId: reader.raw(reader.remaining) };
      return place.partition < this.node.identity.partitions ? place : undefined;
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }
}

type TakePages = (pages: Outcome<readonly Listed[]>) => void;

/** The pages of a partition that was asked before its turn: they have arrived, or `take` waits for them. */
interface Ahead {
  pages: Outcome<readonly Listed[]> | undefined;
  take: TakePages | undefined;
}

/** Collects one page. */
class Listing {
  readonly #keys: Found[] = [];
  readonly #plain = new PlainState();
  /** The size of the states that were taken for this page, also of those that it will not contain. */
  #statesBytes = 0;
  readonly #prefix: Uint8Array;
  #steps = 0;
  readonly #dueAtMs: number;
  /** When a list that passes over the items of large keys ends its page. */
  readonly #passingEndsAtMs: number;
  /** Pages of the next partitions, which are asked for before their turn. */
  readonly #ahead = new Map<number, Ahead>();
  /** The partitions whose keys were all taken. */
  #partitionsDone = 0;

  constructor(
    readonly lister: KeyLister,
    readonly query: KeyQuery,
    readonly deadlineAtMs: number,
    readonly reply: Reply<KeyPage>,
    readonly start: Place,
    /** Only in a list that names each key of an ordered bucket once. */
    readonly named: NamedKeys | undefined,
  ) {
    const nowMs = lister.node.clock.monotonicMs();
    this.#dueAtMs = nowMs + Math.min(query.withinMs ?? Infinity, (deadlineAtMs - nowMs) / 2);
    this.#passingEndsAtMs = nowMs + Math.min(PASSING_MS, (deadlineAtMs - nowMs) / 2);
    this.#prefix = idPrefixOf(lister.node.primitives, query.bucket, query.prefix, query.keyKind ?? "plain");
  }

  run(place: Place): void {
    const { node } = this.lister;
    if (this.query.isWanted?.() === false) return this.reply(CLIENT_GONE);
    const wanted = this.query.limit - this.#keys.length;
    if (place.partition >= node.identity.partitions) return this.#finish(undefined);
    // At least one partition is listed, so that a client that goes on reaches the end.
    const isDue = this.#partitionsDone > 0 && node.clock.monotonicMs() >= this.#dueAtMs;
    const hasPassedEnough = (this.named?.repeats ?? 0) > 0 && node.clock.monotonicMs() >= this.#passingEndsAtMs;
    if (wanted === 0 || isDue || hasPassedEnough || this.#isNearlyFull(wanted)) return this.#finish(place);
    // First, because the answer for this partition may come at once, and lead on to the next ones.
    this.#askAhead(place.partition);
    this.#pagesAt(place, (pages) => {
      if (pages.ok) this.#take(place, pages.value);
      // Passing over items has used up the time. The next page goes on here, and fails if the owners still do not answer.
      else if ((this.named?.repeats ?? 0) > 0) this.#finish(place);
      else this.reply(pages);
    });
  }

  /**
   * A page with states may have fewer keys than were asked for. It ends before a partition that will hardly fit, because each state that does not fit is
   * read and sent for nothing.
   */
  #isNearlyFull(wanted: number): boolean {
    return this.query.withStates === true && this.#keys.length > wanted * this.#partitionsDone;
  }

  /**
   * With a rare prefix, most partitions have no key for the page. Asking one after the other would take as many round trips as
   * there are partitions.
   */
  #askAhead(partition: number): void {
    const { identity } = this.lister.node;
    const wanted = this.query.limit - this.#keys.length;
    if (this.#partitionsDone === 0) return;
    const needed = Math.ceil((wanted * this.#partitionsDone) / Math.max(1, this.#keys.length));
    const most = wanted <= AHEAD_SHORT.keysMax ? AHEAD_SHORT.partitionsMax : AHEAD_MAX;
    const last = Math.min(identity.partitions - 1, partition + Math.min(needed, most) - 1);
    for (let next = partition + 1; next <= last; next++) {
      if (this.#ahead.has(next)) continue;
      const ahead: Ahead = { pages: undefined, take: undefined };
      this.#ahead.set(next, ahead);
      this.#ask(startOf(next), (pages) => {
        ahead.pages = pages;
        ahead.take?.(pages);
      });
    }
  }

  #pagesAt(place: Place, done: TakePages): void {
    const ahead = isStart(place) ? this.#ahead.get(place.partition) : undefined;
    if (ahead === undefined) return this.#ask(place, done);
    if (ahead.pages === undefined) ahead.take = done;
    else done(ahead.pages);
  }

  /** Gets the pages of a majority of the partition's owners. `refusals`: how often owners have had another epoch. */
  #ask(place: Place, done: TakePages, refusals = 0): void {
    const { node, door } = this.lister;
    const { partition } = place;
    const wanted = Math.max(this.query.limit - this.#keys.length, Math.min(this.named?.repeats ?? 0, PASSED_AT_ONCE));
    const { epoch, reads: owners, readsRemoved } = node.placements.of(partition);
    const needed = readMajority(owners.length, readsRemoved);
    const message: ListKeys = { kind: "list", ...place, epoch, prefix: this.#prefix, limit: wanted };
    const own = (answer: (listed: Message) => void): void =>
      door.list(message, answer, this.query.withStates === true ? this.#bodyOf : undefined);
    // This node reads its own keys when the requests have left, so that all owners work at the same time.
    const self: typeof own = owners.length === 1 ? own : (answer) => void node.clock.after(0, () => own(answer));
    const pages: Listed[] = [];
    const gather = (names: readonly string[], untilMs: number, tooFew: () => void): void =>
      node.peers.gather(names, message, untilMs, self, (replies) => {
        pages.push(...goodPages(node, place, replies));
        if (pages.length >= needed) return done(ok(pages));
        node.fence.reconcileFirst(partition, replies, (isLevel) => {
          // A partition that was asked for ahead is not needed any more when the page is full.
          if (this.#keys.length === this.query.limit) return giveUp();
          const hasMoved = node.placements.of(partition).reads !== owners;
          const isWorthIt = hasMoved || (isLevel && refusals < owners.length);
          if (!isWorthIt || node.clock.monotonicMs() >= this.deadlineAtMs) return tooFew();
          this.#ask(place, done, hasMoved ? 0 : refusals + 1);
        });
      });
    const giveUp = (): void => {
      const detail = `partition ${partition} needs ${needed} of ${owners.length} owners to be listed and ${pages.length} answered in time; try again`;
      done(fail("quorum-not-met", detail, "none", { needed, received: pages.length }));
    };
    const now = node.clock.monotonicMs();
    const ranked = this.#ranked(owners);
    gather(ranked.slice(0, needed), now + (this.deadlineAtMs - now) * FIRST_TRY_SHARE, () =>
      gather(ranked.slice(needed), this.deadlineAtMs, giveUp),
    );
  }

  readonly #bodyOf = (body: Uint8Array): Uint8Array | undefined => {
    const isSmall = body.length <= STATE_BYTES_MAX && this.#statesBytes + body.length <= STATES_BYTES_MAX;
    if (!isSmall || !this.#plain.read(body) || !this.#plain.isLasting) return undefined;
    this.#statesBytes += body.length;
    return body;
  };

  /** The owners in the order in which they are asked: this node first, then members that seem alive. */
  #ranked(owners: readonly string[]): string[] {
    const { node } = this.lister;
    const rank = (name: string): number => (name === node.self ? 0 : node.membership.seemsAlive(name) ? 1 : 2);
    return owners.toSorted((a, b) => rank(a) - rank(b));
  }

  #take(place: Place, pages: readonly Listed[]): void {
    const { node } = this.lister;
    const merged = mergePages(node, place, pages);
    this.#settle(merged.disputed, (settled) => {
      const ordered = byPlace(node);
      const found = settled.map((id) => ({ id }));
      // What owners agree on is in order already. Each comparison hashes two keys.
      const live =
        found.length === 0 ? merged.agreed : [...merged.agreed, ...found].sort((a, b) => ordered(a.id, b.id));
      let seen = 0;
      for (; seen < live.length && this.#keys.length < this.query.limit; seen++) {
        const each = live[seen] as Found;
        if (this.named?.add(each.id) !== false) this.#keys.push(each);
      }
      const last = live[seen - 1]?.id;
      const isCut = last !== undefined && seen < live.length;
      // The rest of a partition may be short. If it counted as a whole one, far too many would be asked ahead.
      const isRest = place.partition === this.start.partition && !isStart(this.start);
      if (!isCut && !isRest && merged.next === undefined) this.#partitionsDone++;
      this.#goOn(isCut ? placeAt(node, place.partition, last) : (merged.next ?? startOf(place.partition + 1)));
    });
  }

  /**
   * Reads each key on which owners disagree. `done` gets those for which a quorum finds a value. If one read fails, the whole page fails
   * with that error.
   */
  #settle(disputed: readonly Uint8Array[], done: (live: readonly Uint8Array[]) => void): void {
    const live: Uint8Array[] = [];
    let started = 0;
    let waiting = disputed.length;
    let failed = false;
    const startNext = (): void => {
      const id = disputed[started++];
      if (id !== undefined && !failed) this.lister.isLive(id, this.deadlineAtMs, (outcome) => take(id, outcome));
    };
    const take = (id: Uint8Array, outcome: Outcome<boolean>): void => {
      if (failed) return;
      if (!outcome.ok) {
        failed = true;
        return this.reply(outcome);
      }
      if (outcome.value) live.push(id);
      if (--waiting === 0) done(live);
      else startNext();
    };
    if (waiting === 0) return done(live);
    for (let i = 0; i < Math.min(READS_AT_ONCE, disputed.length); i++) startNext();
  }

  /**
   * Empty partitions are answered synchronously. Return to the event loop from time to time, so that the stack stays
   * small and other requests continue.
   */
  #goOn(place: Place): void {
    if (++this.#steps % STEPS_AT_ONCE !== 0) return this.run(place);
    this.lister.node.clock.after(0, () => this.run(place));
  }

  #finish(next: Place | undefined): void {
    const { node } = this.lister;
    const { keyKind = "plain", withStates = false } = this.query;
    const names = this.#keys.map(({ id }) => namesOf(node.primitives, id));
    this.reply(
      ok({
        keys: names.map(({ key }) => key),
        ...(isOrderedKind(keyKind) && this.named === undefined && { sorts: names.map(({ sort = "" }) => sort) }),
        ...(withStates && { states: this.#keys.map(({ body }) => body ?? NO_STATE) }),
        cursor: next === undefined ? null : this.lister.encodeCursor(next, this.named),
      }),
    );
  }
}

function isStart({ fromHash, afterId }: Place): boolean {
  return fromHash === 0n && afterId.length === 0;
}

function startOf(partition: number): Place {
  return { partition, fromHash: 0n, afterId: new Uint8Array() };
}

function goodPages(node: ListParts, place: Place, replies: Gathered): Listed[] {
  const pages = [...replies.values()].filter((reply) => reply.kind === "listed");
  return pages.filter((page) => page.status === "ok" && (!page.more || isAhead(node, place, page)));
}

/** Whether a page with more behind it leads on from `place`. With one of a faulty member that does not, a list would never end. */
function isAhead(node: ListParts, { partition, fromHash, afterId }: Place, { keys }: Listed): boolean {
  const last = keys.at(-1)?.id;
  if (last === undefined) return false;
  const { hash, partition: own } = node.placements.keyOf(last);
  if (own !== partition) return false;
  return hash > fromHash || (hash === fromHash && compareBytes(last, afterId) > 0);
}

/** The order of a partition's records: by hash, then by name. */
function byPlace(node: ListParts): (a: Uint8Array, b: Uint8Array) => number {
  return (a, b) => {
    const [left, right] = [node.placements.keyOf(a).hash, node.placements.keyOf(b).hash];
    return left === right ? compareBytes(a, b) : left < right ? -1 : 1;
  };
}

function placeAt(node: ListParts, partition: number, id: Uint8Array): Place {
  return { partition, fromHash: node.placements.keyOf(id).hash, afterId: id.slice() };
}

/**
 * Merges the pages up to the earliest last key among those pages that have more: behind that key, a missing entry would
 * not mean that the owner lacks the key.
 */
function mergePages(node: ListParts, place: Place, pages: readonly Listed[]): MergedPage {
  const [page] = pages;
  if (page !== undefined && pages.every((other) => isSame(page, other))) {
    const own = pages.find(({ keys }) => keys.some(({ body }) => body !== undefined)) ?? page;
    const last = page.more ? (page.keys.at(-1)?.id ?? place.afterId) : undefined;
    const next = last && placeAt(node, place.partition, last);
    return { agreed: own.keys.filter(({ live }) => live > 0), disputed: [], next };
  }
  const ordered = byPlace(node);
  const ends = pages.filter((page) => page.more).map((page) => page.keys.at(-1)?.id ?? place.afterId);
  const end = ends.sort(ordered)[0];
  const said = new Map<string, ListedKey[]>();
  for (const key of pages.flatMap((page) => page.keys)) {
    if (end !== undefined && ordered(key.id, end) > 0) continue;
    const name = key.id.join(".");
    said.set(name, [...(said.get(name) ?? []), key]);
  }
  const agreed: Found[] = [];
  const disputed: Uint8Array[] = [];
  for (const keys of said.values()) {
    const first = keys[0] as ListedKey;
    const agree = keys.length === pages.length && keys.every((key) => key.digest === first.digest && key.digest !== 0n);
    if (!agree) disputed.push(first.id);
    else if (first.live > 0) agreed.push(keys.find(({ body }) => body !== undefined) ?? first);
  }
  return { agreed, disputed, next: end && placeAt(node, place.partition, end) };
}

/** Whether two owners have listed the same states. */
function isSame(a: Listed, b: Listed): boolean {
  if (a.more !== b.more || a.keys.length !== b.keys.length) return false;
  return a.keys.every(({ id, digest }, at) => {
    const other = b.keys[at] as ListedKey;
    return digest !== 0n && digest === other.digest && compareBytes(id, other.id) === 0;
  });
}
