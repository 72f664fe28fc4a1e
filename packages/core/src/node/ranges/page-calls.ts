/**
 * Collects, for each of several partitions, a page of items from a quorum of its owners, with one message to each
 * member. Only one owner of a partition sends the items' states, and the others send digests. The remaining owners are
 * asked if one fails or is slow.
 */
import { MalformedError } from "../../base/bytes.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { spanOfPart } from "../../ordering/item-positions.js";
import { isSound, unpack, type OwnerPage, type PackedPage } from "../../ordering/owner-page.js";
import { within } from "../../ordering/span.js";
import type { AskItems, AskNames, AskPage, AskRange, Message, PartSaid } from "../../wire/messages.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Calls, NoReply } from "../rpc/calls.js";
import type { Deadline } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import { askHedging } from "./hedging.js";
import type { PageRead, PageReadParts } from "./page-read.js";
import type { RangeService } from "./range-service.js";

export interface PageCallsParts extends PageReadParts {
  readonly calls: Pick<Calls, "atTurnsEnd">;
  readonly peers: Peers;
  readonly fence: Fence;
  readonly service: RangeService;
}

export interface MemberPage extends OwnerPage {
  readonly member: string;
}

/**
 * The pages that a quorum of one partition's owners has sent, or `moved` if the partition's assignment has changed
 * meanwhile.
 */
export type Pages = Outcome<readonly MemberPage[] | "moved">;

export type Send = (member: string, ask: AskPage, hear: (reply: Message | NoReply) => void) => void;

/**
 * A request for specific items, with their IDs grouped by partition, so that each member is sent only the IDs in the
 * partitions for which it is asked.
 */
export interface ItemsAsked extends Omit<AskItems, "parts" | "ids"> {
  readonly ids: ReadonlyMap<number, readonly Uint8Array[]>;
}

/** The request that the owners are sent in one round of a paged read, and how to send it. */
export interface Asking {
  readonly ask: Omit<AskRange, "parts"> | Omit<AskNames, "parts"> | ItemsAsked;
  /** Selects the members that are asked first, among those that are equally responsive. */
  readonly prefers?: (member: string) => boolean;
  /** If set, this function sends the request to a member, instead of the default way. */
  readonly send?: Send;
}

interface PageQuorum {
  readonly partition: number;
  readonly epoch: number;
  readonly needed: number;
  /** The owners that were not asked yet, in the order in which to ask them. */
  readonly unasked: string[];
  readonly pages: MemberPage[];
  asked: number;
  waiting: number;
  lessons: number;
  obstacle: "sorting" | "too-large" | undefined;
  outcome: Pages | undefined;
}

const NOTHING = new Uint8Array();
const UNKNOWN: PartSaid = { status: "unknown" };
const LESSONS_MAX = 4;
const SORTING_PAUSE_MS = 100;

export class PageCalls {
  readonly #questions: readonly PageQuorum[];
  /** For each member, the partitions that the next message to it will ask for. */
  #queued = new Map<string, { readonly question: PageQuorum; readonly withStates: boolean }[]>();
  /** One function for each request that was sent, which cancels the wait for its response. */
  readonly #cancels: (() => void)[] = [];
  #timer: Deadline | undefined;
  #waiter: (() => void) | undefined;
  #isOver = false;

  constructor(
    readonly parts: PageCallsParts,
    readonly read: PageRead,
    readonly asking: Asking,
    partitions: readonly number[],
  ) {
    const { prefers } = asking;
    const rankOf = (member: string): number => parts.slowMembers.rankOf(member);
    const preferred = (members: string[]): string[] =>
      prefers === undefined
        ? members
        : members.sort((a, b) => rankOf(a) - rankOf(b) || Number(prefers(b)) - Number(prefers(a)));
    this.#questions = partitions.map((partition) => {
      const placement = parts.placements.of(partition);
      const needed = read.neededOf(placement);
      return {
        partition,
        epoch: placement.epoch,
        needed: needed.ok ? needed.value : 0,
        unasked: preferred(read.ranked(placement.reads)),
        pages: [],
        asked: 0,
        waiting: 0,
        lessons: 0,
        obstacle: undefined,
        outcome: needed.ok ? undefined : needed,
      };
    });
  }

  start(): void {
    const { environment, deadlines } = this.parts;
    const { clock } = environment;
    const patienceMs = this.read.patienceMs;
    const after = (atMs: number, step: (question: PageQuorum) => void, then?: () => void): void => {
      this.#timer = deadlines.at(Math.min(atMs, this.read.deadlineAtMs), () => {
        for (const question of this.#questions) if (question.outcome === undefined) step(question);
        then?.();
        this.#proceed();
      });
    };
    const giveUp = (): void => after(Infinity, (question) => this.#settleShort(question));
    const makeDo = (): void => after(clock.monotonicMs() + patienceMs, (question) => this.#makeDo(question), giveUp);
    after(clock.monotonicMs() + patienceMs, (question) => this.#askRest(question), makeDo);
    for (const question of this.#questions) if (question.outcome === undefined) this.#plan(question);
    this.#proceed();
  }

  /**
   * Calls `done` when the partition at this index of the constructor's `partitions` has the pages of a quorum, or
   * cannot get them.
   */
  take(index: number, done: (pages: Pages) => void): void {
    const { outcome } = this.#questions[index] as PageQuorum;
    if (outcome === undefined) this.#waiter = () => this.take(index, done);
    else done(outcome);
  }

  end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    for (const cancel of this.#cancels) cancel();
  }

  #plan(question: PageQuorum): void {
    const { needed, pages, unasked } = question;
    if (pages.length >= needed) return void (question.outcome = ok(pages));
    while (pages.length + question.waiting < needed && unasked.length > 0)
      this.#queue(question, unasked.shift() as string);
    if (question.waiting === 0) this.#settleShort(question);
  }

  #askRest(question: PageQuorum): void {
    for (const member of question.unasked.splice(0)) this.#queue(question, member);
  }

  /**
   * Adds a partition to the next message for a member. The first owner that is asked sends states, and so does each one
   * that is asked after the initial quorum. The others send only digests, and are too few to form a quorum, so any
   * quorum includes an owner that sends states.
   */
  #queue(question: PageQuorum, member: string): void {
    const withStates = this.asking.ask.kind !== "names" && (question.asked === 0 || question.asked >= question.needed);
    question.asked++;
    question.waiting++;
    const queued = this.#queued.get(member);
    if (queued === undefined) this.#queued.set(member, [{ question, withStates }]);
    else queued.push({ question, withStates });
  }

  #makeDo(question: PageQuorum): void {
    if (question.pages.length > 0 && this.read.makeDo()) question.outcome = ok(question.pages);
  }

  #settleShort(question: PageQuorum): void {
    this.#makeDo(question);
    question.outcome ??= failureOf(question);
  }

  #proceed(): void {
    const { environment, calls } = this.parts;
    const { self } = environment;
    const queued = this.#queued;
    if (this.#isOver) return;
    if (queued.size > 0) {
      this.#queued = new Map();
      for (const [member, questions] of queued) if (member !== self) this.#send(member, questions);
      const own = queued.get(self);
      const readOwn = (): void => own && this.#send(self, own);
      // Read this node's own page only in the next turn of the event loop, when the requests to the others have been
      // sent, so that all owners work in parallel.
      if (own !== undefined && queued.size > 1) calls.atTurnsEnd(() => calls.atTurnsEnd(readOwn));
      else readOwn();
    }
    const waiter = this.#waiter;
    this.#waiter = undefined;
    waiter?.();
  }

  #send(member: string, asked: readonly { readonly question: PageQuorum; readonly withStates: boolean }[]): void {
    const { environment, service } = this.parts;
    const { ask, send } = this.asking;
    const parts = asked.map(({ question: { partition, epoch }, withStates }) => ({ partition, epoch, withStates }));
    const message = messageOf(ask, parts);
    const hear = (reply: Message | NoReply): void => {
      if (this.#isOver) return;
      const said = reply.kind === "range-said" ? reply.parts : [];
      const sorting: PageQuorum[] = [];
      asked.forEach(({ question }, at) => {
        if (question.outcome !== undefined) return;
        if (said[at]?.status === "sorting") sorting.push(question);
        else question.waiting--;
        if (at >= said.length && said.length > 0) this.#leftOut(member, question);
        else this.#hear(member, question, said[at] ?? UNKNOWN);
        this.#plan(question);
      });
      if (sorting.length > 0) this.#askLater(member, sorting);
      this.#proceed();
    };
    const hedge = (): void => {
      for (const { question } of asked) if (question.outcome === undefined) this.#askRest(question);
      this.#proceed();
    };
    if (this.#isOver) return;
    if (send !== undefined) send(member, message, hear);
    else if (member === environment.self) service.handle(message, hear);
    else this.#cancels.push(askHedging(this.parts, member, message, this.read.leftMs, hear, hedge));
  }

  /**
   * Handles a partition that a member was asked for, but left out of its response because that was already full. This
   * counts as a response without items that is complete only up to the partition's start, so that a later request asks
   * for the partition again.
   */
  #leftOut(member: string, { partition, pages }: PageQuorum): void {
    const cut = spanOfPart(partition, this.parts.environment.identity.partitions).from;
    pages.push({ member, packed: { entries: NOTHING, states: NOTHING, cut }, entries: [] });
  }

  #hear(member: string, question: PageQuorum, said: PartSaid): void {
    if (said.status === "ok") return this.#takePage(member, question, said);
    if (said.status === "fenced") return this.#reconcile(member, question, said.records);
    if (said.status === "unknown") return;
    question.obstacle = said.status;
    this.#askRest(question);
  }

  #askLater(member: string, questions: readonly PageQuorum[]): void {
    this.parts.environment.clock.after(SORTING_PAUSE_MS, () => {
      for (const question of questions) {
        question.waiting--;
        if (question.outcome === undefined) this.#queue(question, member);
      }
      this.#proceed();
    });
  }

  #takePage(member: string, { partition, pages }: PageQuorum, packed: PackedPage): void {
    const { self, identity } = this.parts.environment;
    try {
      const page = unpack(packed, pages);
      const isChecked = member === self || (packed.entries.length === 0 && packed.cut === undefined);
      if (
        !isChecked &&
        !this.#isSound(page, pages, within(this.asking.ask, spanOfPart(partition, identity.partitions)))
      )
        return;
      this.read.hold(packed.entries.length + packed.states.length);
      pages.push({ member, packed, entries: page.entries });
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
    }
  }

  #isSound(page: OwnerPage, others: readonly OwnerPage[], span: Parameters<typeof isSound>[0]): boolean {
    const { packed, entries } = page;
    if (others.some((other) => other.entries === entries)) return isSound(span, { packed, entries: entries.slice(-1) });
    const { states } = this.parts;
    return (
      isSound(span, page) && entries.every(({ state }) => state === undefined || states.receive(state) !== undefined)
    );
  }

  #reconcile(member: string, question: PageQuorum, records: Uint8Array): void {
    const { environment, fence, placements } = this.parts;
    const { partition, epoch } = question;
    const go = (isLevel: boolean): void => {
      question.waiting--;
      if (question.outcome !== undefined) return;
      if (placements.of(partition).epoch !== epoch) question.outcome = ok("moved");
      else if (isLevel && ++question.lessons <= LESSONS_MAX) this.#queue(question, member);
      if (question.outcome === undefined) this.#plan(question);
      this.#proceed();
    };
    question.waiting++;
    // `member` has refused the request because it has another assignment of the partition than this node, so the two
    // exchange their assignments. Continue from a timer afterwards. The exchange may end synchronously, while the
    // caller is still processing the other partitions in the member's response.
    const later = (isLevel: boolean): void => void environment.clock.after(0, () => go(isLevel));
    if (member === environment.self) later(false);
    else fence.reconcile(member, partition, { kind: "fenced", records }, later);
  }
}

function messageOf(ask: Asking["ask"], parts: AskPage["parts"]): AskPage {
  if (ask.kind === "names") return { ...ask, parts };
  if (ask.kind === "items")
    return { ...ask, parts, ids: parts.flatMap(({ partition }) => ask.ids.get(partition) ?? []) };
  const { from, to, reverse, limit, prefix, bytesMax } = ask;
  return { kind: "range", from, to, reverse, limit, prefix, bytesMax, parts };
}

function failureOf({ partition, needed, pages, obstacle, waiting }: PageQuorum): Outcome<never> {
  if (obstacle === "sorting" && waiting > 0) {
    const detail =
      "the replicas are still sorting their keys, as they do once after an upgrade, a restore or damage; try " +
      "again shortly";
    return fail("overloaded", detail, "none", { retryAfterMs: limits.sortingRetryMs });
  }
  const detail = `partition ${partition} needs the items of ${needed} replicas and ${pages.length} responded in time; try again`;
  return fail("quorum-not-met", detail, "none", { needed, received: pages.length });
}
