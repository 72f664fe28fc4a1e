/**
 * Fills one page for a client from candidates that come in order. It takes those on which the owners agree as they
 * are, and reads each of the others like a GET. Ranges, scans and index queries differ in where the candidates come from.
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
  /** The memory of all pages that are being filled. */
  readonly held: { bytes: number };
}

interface ListQuery {
  /** The items that are read alone keep only their names. */
  readonly isList?: boolean;
  /** The page ends after this time, or after half of its timeout. */
  readonly withinMs?: number | undefined;
}

export interface PageOrder {
  readonly query: PageQuery & Pick<IndexQuery, "skipsUnreached"> & ListQuery;
  readonly r: QuorumArg;
  /** What the ids begin with: at least bucket and kind. */
  readonly prefix: Uint8Array;
  readonly span: Span;
  /** What all positions begin with. */
  readonly head: Uint8Array;
  readonly timeoutMs: number;
  readonly hangup: Pick<Hangup, "hasHappened"> | undefined;
}

export interface Source<Candidate> {
  idOf(candidate: Candidate): Uint8Array;
  /** May read the next candidates together, so that more of them are {@link known}. The page needs about `wanted` more. */
  prepare?(candidates: readonly Candidate[], from: number, wanted: number, done: () => void): void;
  /** The item if it need not be read; null if it is known to be no part of the page. */
  known(candidate: Candidate): Item | null | undefined;
  /** Whether an item that was read belongs into the page. */
  confirms(candidate: Candidate, item: Item): boolean;
  /** Whether an item that was {@link taken} stands for this candidate too. */
  isRepeat?(candidate: Candidate): boolean;
  taken?(candidate: Candidate): void;
  /** Whether candidates may be missing behind one that has no item. */
  readonly stopsAtMiss?: boolean;
}

/** What a quorum has named in one round. */
export interface Named<Candidate> {
  /** All that the span has before `cut`. */
  readonly candidates: readonly Candidate[];
  readonly cut: Uint8Array;
  readonly membersThatNamed: (position: Uint8Array) => readonly string[];
}

/** The first reads show how large the items are, and so how many more may be in memory at once. */
const READS_AT_ONCE = { first: 16, list: 32, dead: 64, max: 256 };
/** A slow member is asked after any prompt one, however many misses that has. */
const MISSES_OF_RANK = 1_000_000;
/** The client must learn why its read has failed before it gives up itself. */
const ANSWER_MS = 100;

export class PageRead {
  readonly deadlineAtMs: number;
  /** What is left to read. */
  span: Span;
  /** How many candidates in a row have given no item. As many more are tried at once, so that a long row takes few rounds. */
  misses = 0;
  readonly #items: Item[] = [];
  /** How often each member has named a row of candidates that gave no item. */
  readonly #missesOf = new Map<string, number>();
  /** A random number below 1 for each member, so that pages spread over the cluster, and each keeps to the same members. */
  readonly #lots = new Map<string, number>();
  readonly #bytesMax: number;
  /** With less time left, a page that has advanced ends. */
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

  /** Whether the page goes without the items of these owners. */
  skips(placement: Placement): boolean {
    if (this.order.query.skipsUnreached !== true) return false;
    const needed = this.neededOf(placement);
    return needed.ok && placement.reads.filter((name) => this.#isAlive(name)).length < needed.value;
  }

  /** Lets one owner be enough from now on, if the query allows that. */
  makeDo(): boolean {
    if (this.order.query.orFewer !== true || isRegister(this.order.prefix)) return false;
    this.#r = "one";
    return true;
  }

  /**
   * The members that seem alive, and among them first the prompt ones, then those with the fewest misses, then this node. A member
   * that has missed many deletes names all those items until it is repaired. Any quorum is right, so one without it is asked (I1106).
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

  /** Returns whether this is the first miss of one of the members. */
  #countMiss(members: readonly string[]): boolean {
    const { size } = this.#missesOf;
    for (const name of members) this.#missesOf.set(name, (this.#missesOf.get(name) ?? 0) + 1);
    return this.#missesOf.size > size;
  }

  /** Counts memory until the page is answered. */
  hold(bytes: number): void {
    if (this.#isOver) return;
    this.#heldBytes += bytes;
    this.parts.held.bytes += bytes;
  }

  /** Answers, and returns true, if the page is full or `isEnough`, the span is read, or half of the time is over. */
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

  /** A page that has used up its time on the way ends with a cursor. If the cause lasts, the next page fails at its start (I565). */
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

  /** From now on the page can end with a cursor. It does not wait for a slow step until its client is about to give up. */
  #advanceTo(cut: Uint8Array): void {
    this.span = restOf(this.span, cut);
    this.#hasAdvanced = true;
    this.#timer ??= this.parts.deadlines.at(this.deadlineAtMs - this.order.timeoutMs / 4, () => this.answerIfDone());
  }

  get #isFull(): boolean {
    return this.wanted === 0 || this.wantedBytes <= 0;
  }

  /**
   * Takes candidates until the page is full, or other members should be asked. `done` is told whether all were taken; if
   * a read has failed, the client is answered.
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
        // A candidate that is known to give no item has cost no read, and is not the fault of a member.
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
          this.#items.push(item);
          this.#bytes += item.bytes;
        }
        if (asksOthers && at < candidates.length) end(false);
        else again();
      });
    });
  }

  /** How many more items will probably fit into the page; 0 while their size is unknown. */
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

  /** Gives the items of some candidates from `from` on; null for each that has none. */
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
    // Confirming a large item takes long, and is in vain if earlier ones fill the page.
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
