/**
 * Fills one page of results for a client, from a sorted sequence of *candidates*: items that may belong on the page. A
 * candidate on which the owners agree is taken as it is, and any other is read individually, like a GET. Range queries,
 * scans and index queries differ only in where their candidates come from.
 */
import { CLIENT_GONE, ok, type Outcome } from "../../base/failure.js";
import { isRegister } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import { repeat } from "../../base/repeat.js";
import { majorityOf } from "../../consensus/majorities.js";
import { cursorOf, cutBehind, isEmpty, restOf, type Span } from "../../ordering/span.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Placement } from "../../ring/placement.js";
import type { Got } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { IndexQuery, ItemPage, PageQuery } from "../api/ranges.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { States } from "../replica/states.js";
import { readQuorum } from "../quorums/quorum-plan.js";
import type { Deadline, Deadlines } from "../rpc/deadlines.js";
import { idProblem } from "../rpc/message-check.js";
import { Item } from "./item.js";

export interface PageReadParts {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly placements: Placements;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly slowMembers: Pick<SlowMembers, "rankOf" | "whenBehind" | "judge">;
  readonly states: States;
  readonly readAlone: (id: Uint8Array, r: QuorumArg, timeoutMs: number, done: Reply<Got>) => void;
  /** The memory used by all pages that this node is filling at the moment. */
  readonly held: { bytes: number };
}

interface ListQuery {
  /**
   * Whether the client has asked only for a list of keys, without values. If an item has to be read to find out whether
   * it exists, its value is then dropped.
   */
  readonly isList?: boolean;
  /**
   * The page is returned after this many milliseconds even if it is not full, and at the latest after half of its
   * timeout.
   */
  readonly withinMs?: number | undefined;
}

export interface PageOrder {
  readonly query: PageQuery & Pick<IndexQuery, "skipsUnreached"> & ListQuery;
  readonly r: QuorumArg;
  /**
   * The bytes with which the IDs of all wanted items begin. They include at least the bucket and the kind of its keys.
   */
  readonly prefix: Uint8Array;
  readonly span: Span;
  /** The bytes with which all positions in `span` begin. Cursors leave them out. */
  readonly head: Uint8Array;
  readonly timeoutMs: number;
  readonly hangup: Pick<Hangup, "hasHappened"> | undefined;
}

export interface Source<Candidate> {
  idOf(candidate: Candidate): Uint8Array;
  /**
   * An optional step before the page examines its next candidates, the items that may belong on it. The step may read
   * the candidates from index `from` on in one batch, so that {@link known} can return their items without individual
   * reads. The page needs about `wanted` more items.
   */
  prepare?(candidates: readonly Candidate[], from: number, wanted: number, done: () => void): void;
  /**
   * `candidate` names an item that the owners have listed as possibly belonging on the client's page of results.
   * Returns that item if it is available without a read, null if it is known not to belong on the page, and undefined
   * if it must be read.
   */
  known(candidate: Candidate): Item | null | undefined;
  /**
   * Whether the item, which has now been read, really belongs on the page at the candidate's position. For example, a
   * stale index entry can name an item that no longer matches the query.
   */
  confirms(candidate: Candidate, item: Item): boolean;
  /**
   * Whether an item that the owners have listed (`candidate`) should be skipped, because its key is already in the
   * results (see {@link taken}). In an ordered bucket, many items share one key and differ in their sort keys, but a
   * list of the bucket's keys must name each key only once.
   */
  isRepeat?(candidate: Candidate): boolean;
  taken?(candidate: Candidate): void;
  /**
   * If true, the query stops at the first item that the owners have listed but that turns out to be deleted or expired,
   * and asks the owners again from there. A list of keys needs this, because for it the owners send only one item of
   * each key. If that item is dead, the key may still have live items, which the owners have skipped.
   */
  readonly stopsAtMiss?: boolean;
}

/**
 * The items that a quorum of owners has listed, in one round of requests, as possibly belonging on a page of results
 * (its *candidates*).
 */
export interface Named<Candidate> {
  /**
   * The items that may belong on the client's page of results, in order. The list is complete from the position at
   * which the owners were asked to begin up to `cut`, the position that all their responses have reached. The next
   * request to the owners begins at `cut`.
   */
  readonly candidates: readonly Candidate[];
  readonly cut: Uint8Array;
  readonly membersThatNamed: (position: Uint8Array) => readonly string[];
}

/**
 * When the owners' responses to a range query or scan do not settle an item, for example because they differ, the item
 * is read like a GET. These numbers decide how many such reads run in parallel:
 *
 * - `first`: the minimum, which is used while the items' size is unknown.
 * - `max`: the most when their size is known, and that many still fit on the client's page.
 * - `list`: the same as `max`, for a query that lists only keys.
 * - `dead`: the most to which a long run of deleted or expired items raises the number.
 */
const READS_AT_ONCE = { first: 16, list: 32, dead: 64, max: 256 };
/**
 * A range query or scan ranks the members to choose which to ask, by their slowness and by how often they have listed
 * items that turned out not to exist or not to match. This is the weight of slowness. It is so large that a slow member
 * is asked after every responsive one, however many useless items the responsive one has listed.
 */
const MISSES_OF_RANK = 1_000_000;
/**
 * The time that a page reserves before its deadline, so that a failure and its reason reach the client before the
 * client times out.
 */
const ANSWER_MS = 100;

export class PageRead {
  readonly deadlineAtMs: number;
  /** The range of positions that is still to be read. */
  span: Span;
  /**
   * How many of the items that the owners have listed, in a row, have turned out not to belong on the page, for example
   * because they are deleted. That many extra items are requested and read at once, so that a long run of deleted items
   * takes only a few rounds.
   */
  misses = 0;
  readonly #items: Item[] = [];
  /**
   * For each member, how often this query has read a batch of the items that the member listed, and found that all of
   * them were deleted, expired or did not match. Members with a low count are asked first.
   */
  readonly #missesOf = new Map<string, number>();
  /**
   * A random number below 1 for each member, which breaks ties when members are ranked. Different pages thus spread
   * over the cluster, while each page keeps asking the same members.
   */
  readonly #lots = new Map<string, number>();
  readonly #bytesMax: number;
  /**
   * When less than this time is left until the request's deadline, the page is returned to the client even if it is not
   * full. That requires that some of the query's range has been read, so that the client's cursor advances.
   */
  readonly #lateMs: number;
  #bytes = 0;
  #heldBytes = 0;
  #r: QuorumArg;
  #hasAdvanced = false;
  #isOver = false;
  #timer: Deadline | undefined;

  constructor(
    readonly parts: PageReadParts,
    readonly order: PageOrder,
    readonly reply: Reply<ItemPage>,
  ) {
    const { query, timeoutMs } = order;
    this.deadlineAtMs = parts.environment.clock.monotonicMs() + timeoutMs - Math.min(ANSWER_MS, timeoutMs / 10);
    this.#lateMs = Math.max(timeoutMs / 2, this.leftMs - (query.withinMs ?? Infinity));
    this.span = order.span;
    this.#r = order.r;
    this.#bytesMax = Math.min(query.bytesMax ?? Infinity, limits.pageBytesMax);
  }

  get leftMs(): number {
    return this.deadlineAtMs - this.parts.environment.clock.monotonicMs();
  }

  /** How long a member may be silent before others are asked too. */
  get patienceMs(): number {
    return Math.min(limits.fallbackAfterMs, this.leftMs / 4);
  }

  get count(): number {
    return this.#items.length;
  }

  get wanted(): number {
    return this.order.query.limit - this.#items.length;
  }

  get wantedBytes(): number {
    return this.#bytesMax - this.#bytes;
  }

  neededOf(placement: Placement): Outcome<number> {
    const { environment } = this.parts;
    if (isRegister(this.order.prefix)) return ok(majorityOf(placement.named.reads));
    const quorum = readQuorum(placement, this.#r, environment.identity.replicas);
    if (!quorum.ok) return quorum;
    const { needed, owners } = quorum.value;
    const isShort = this.order.query.orFewer === true && owners.filter((name) => this.#isAlive(name)).length < needed;
    return ok(isShort && this.makeDo() ? 1 : needed);
  }

  /**
   * Whether the page leaves out the partition with this placement, because too few of its owners are alive and the
   * query allows skipping it.
   */
  skips(placement: Placement): boolean {
    if (this.order.query.skipsUnreached !== true) return false;
    const needed = this.neededOf(placement);
    return needed.ok && placement.reads.filter((name) => this.#isAlive(name)).length < needed.value;
  }

  /**
   * Called when too few owners are available. Lowers the page's read quorum to one owner if the query allows that
   * (`orFewer`) and the bucket is eventually consistent. Returns whether it has done so.
   */
  makeDo(): boolean {
    if (this.order.query.orFewer !== true || isRegister(this.order.prefix)) return false;
    this.#r = "one";
    return true;
  }

  /**
   * Sorts members in the order in which this query should ask them: those that seem alive first, then by
   * responsiveness, then by how rarely they have listed items that turned out to be deleted or not to match. This node
   * wins ties.
   *
   * A member that has missed many deletes keeps listing the deleted items until it is repaired. Any quorum gives a
   * correct result, so the query prefers a quorum without that member (I1106).
   */
  ranked(members: readonly string[]): string[] {
    return members.toSorted((a, b) => this.#rank(a) - this.#rank(b));
  }

  #rank(name: string): number {
    if (!this.#isAlive(name)) return Number.MAX_SAFE_INTEGER;
    const { environment, slowMembers } = this.parts;
    let lot = name === environment.self ? 0 : this.#lots.get(name);
    if (lot === undefined) this.#lots.set(name, (lot = environment.rng.float()));
    return slowMembers.rankOf(name) * MISSES_OF_RANK + (this.#missesOf.get(name) ?? 0) + lot;
  }

  #isAlive(name: string): boolean {
    return name === this.parts.environment.self || this.parts.membership.seemsAlive(name);
  }

  /**
   * Records that these members have listed a batch of items of which none turned out to belong on the page, so that
   * other members are preferred from now on. Returns whether that is the first time for any of them.
   */
  #countMiss(members: readonly string[]): boolean {
    const { size } = this.#missesOf;
    for (const name of members) this.#missesOf.set(name, (this.#missesOf.get(name) ?? 0) + 1);
    return this.#missesOf.size > size;
  }

  /** Charges `bytes` to the node's memory budget for pages, until this page has been returned. */
  hold(bytes: number): void {
    if (this.#isOver) return;
    this.#heldBytes += bytes;
    this.parts.held.bytes += bytes;
  }

  /**
   * Returns the page to the client if it is finished: it is full, `isEnough` is set, or the whole span is read. A page
   * that has made progress is also finished when half of its time is over, or pages use too much memory. The result
   * says whether the client has its response.
   */
  answerIfDone(isEnough = false): boolean {
    const { order, parts } = this;
    const isEnd = isEmpty(this.span);
    const isLate = this.#hasAdvanced && this.leftMs < this.#lateMs;
    if (order.hangup?.hasHappened === true) this.answer(CLIENT_GONE);
    else if (
      isEnough ||
      isEnd ||
      isLate ||
      this.#isFull ||
      (this.#hasAdvanced && parts.held.bytes > parts.environment.settings.pagesBytesMax)
    )
      this.answer(ok({ items: this.#items, cursor: isEnd ? null : cursorOf(this.span, order.head) }));
    return this.#isOver;
  }

  /**
   * Ends the page after a failure. A page that has made progress and is running out of time is returned with a cursor
   * instead. If the cause persists, the next page then fails at its start (I565).
   */
  fail(failure: Outcome<never>): void {
    if (!this.answerIfDone()) this.answer(failure);
  }

  answer(outcome: Outcome<ItemPage>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.parts.held.bytes -= this.#heldBytes;
    this.reply(outcome);
  }

  /**
   * Records that the query's range has been read up to the boundary `cut`. From now on the page can be returned before
   * it is full, with a cursor that continues there. A timer returns it when a quarter of the request's time is left, so
   * that a slow step cannot make the client time out.
   */
  #advanceTo(cut: Uint8Array): void {
    this.span = restOf(this.span, cut);
    this.#hasAdvanced = true;
    this.#timer ??= this.parts.deadlines.at(this.deadlineAtMs - this.order.timeoutMs / 4, () => this.answerIfDone());
  }

  get #isFull(): boolean {
    return this.wanted === 0 || this.wantedBytes <= 0;
  }

  /**
   * Fills the client's page from `candidates`, the items that a quorum of owners has just listed. Each item is read if
   * necessary, and is added if it exists and matches the query.
   *
   * This stops early if the page is full. It also stops if a whole batch of reads has found nothing to add: the owners
   * that listed those items have probably missed deletes, so other owners should be asked. `done` is told whether all
   * candidates were processed. If a read fails, this method responds to the client itself.
   */
  take<Candidate extends { readonly position: Uint8Array }>(
    { candidates, cut, membersThatNamed }: Named<Candidate>,
    source: Source<Candidate>,
    done: (areAllTaken: boolean) => void,
  ): void {
    let at = 0;
    const advance = (areAllTaken: boolean): void => {
      const last = candidates[at - 1]?.position;
      const reached = areAllTaken ? cut : last && cutBehind(this.span, last);
      if (reached !== undefined) this.#advanceTo(reached);
    };
    const end = (areAllTaken: boolean): void => {
      advance(areAllTaken);
      done(areAllTaken);
    };
    repeat((again) => {
      if (this.#isOver) return done(false);
      if (at === candidates.length) return end(true);
      if (this.#isFull || (at > 0 && this.leftMs < this.#lateMs)) return end(false);
      advance(false);
      this.#prepareNext(candidates, at, source, (outcome) => {
        if (this.#isOver) return done(false);
        if (!outcome.ok) {
          this.fail(outcome);
          return done(false);
        }
        const first = candidates[at] as Candidate;
        // `outcome` has the next few of the items that the owners have listed, with null for each that is deleted,
        // expired or does not match. If all are null, the members that listed them may be out of date, and this query
        // prefers other members from now on. That applies only if the items had to be read, because ruling an item out
        // without a read costs nothing.
        const isMiss = outcome.value.every((item) => item === null) && source.known(first) === undefined;
        const asksOthers = isMiss && this.#countMiss(membersThatNamed(first.position));
        for (const item of outcome.value) {
          if (this.#isFull) break;
          const candidate = candidates[at++] as Candidate;
          if (source.isRepeat?.(candidate) === true) continue;
          this.misses = item === null ? this.misses + 1 : 0;
          if (item === null && source.stopsAtMiss === true) return end(false);
          if (item === null) continue;
          source.taken?.(candidate);
          item.position = candidate.position;
          this.#items.push(item);
          this.#bytes += item.bytes;
        }
        if (asksOthers && at < candidates.length) end(false);
        else again();
      });
    });
  }

  /**
   * An estimate of how many more items fit within the page's size limit. It is 0 while the page is empty, and their
   * size is unknown.
   */
  get #fitting(): number {
    return this.count === 0 ? 0 : Math.ceil((this.wantedBytes * this.count) / this.#bytes);
  }

  #prepareNext<Candidate>(
    candidates: readonly Candidate[],
    from: number,
    source: Source<Candidate>,
    done: Reply<readonly (Item | null)[]>,
  ): void {
    const readNext = (): void => (this.#isOver ? done(ok([])) : this.#readNext(candidates, from, source, done));
    if (source.prepare === undefined) readNext();
    else source.prepare(candidates, from, Math.min(this.wanted, this.#fitting || Infinity), readNext);
  }

  /**
   * Gets the next batch of items for the page, from the `candidates` that the owners have listed, starting at index
   * `from`. The items that `source` does not have already are read in parallel. The result has null for each candidate
   * that turns out not to belong on the page.
   */
  #readNext<Candidate>(
    candidates: readonly Candidate[],
    from: number,
    source: Source<Candidate>,
    done: Reply<readonly (Item | null)[]>,
  ): void {
    const { environment, states, readAlone } = this.parts;
    const spare = Math.min(READS_AT_ONCE.dead, this.misses);
    const { isList = false } = this.order.query;
    let reads = Math.max(
      READS_AT_ONCE.first,
      spare,
      Math.min(this.#fitting, isList ? READS_AT_ONCE.list : READS_AT_ONCE.max),
    );
    const items: (Item | null)[] = [];
    let failure: Outcome<never> | undefined;
    let open = 1;
    let arrivedBytes = 0;
    let useful = Infinity;
    // Whether the items before the one at index `place` in this batch already fill the page. If so, that item is not
    // checked against the query, which is slow for a large value.
    const isBeyondPage = (place: number): boolean =>
      place > 0 &&
      arrivedBytes > this.wantedBytes &&
      items.slice(0, place).reduce((sum, item) => sum + (item?.bytes ?? 0), 0) > this.wantedBytes;
    const one = (): void => {
      if (--open === 0) done(failure ?? ok(items.slice(0, useful)));
    };
    for (let at = from, wanted = this.wanted + spare; at < candidates.length && wanted > 0 && reads > 0; at++) {
      const candidate = candidates[at] as Candidate;
      const known = source.isRepeat?.(candidate) === true ? null : source.known(candidate);
      items.push(known ?? null);
      if (known !== null) wanted--;
      if (known !== undefined) continue;
      const id = source.idOf(candidate);
      if (idProblem(environment.primitives, id) !== undefined) continue;
      reads--;
      open++;
      readAlone(id, this.#r, this.leftMs, (outcome) => {
        if (!outcome.ok && this.order.query.skipsUnreached !== true) failure ??= outcome;
        const found = outcome.ok ? Item.of(states, id, outcome.value) : null;
        const item = found !== null && isList ? Item.named(states, id) : found;
        if (isBeyondPage(at - from)) useful = Math.min(useful, at - from);
        else if (item !== null && source.confirms(candidate, item)) {
          arrivedBytes += item.bytes;
          items[at - from] = item;
          this.hold(item.bytes);
        }
        one();
      });
    }
    one();
  }
}
