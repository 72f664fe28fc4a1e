/**
 * Runs PATCHes at an owner of their key (decision 64). Patches of one key take turns in rounds: those that wait share
 * one read from a quorum and one write, and each becomes a version of its own (patch-round.ts).
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { equalBytes } from "../../base/bytes.js";
import { compute, isOffloaded, NOT_COMPUTED } from "../../base/computation.js";
import { fail, ok, type Effect, type Failure, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { PATCH_VERSIONS, type SentPatch } from "../../merging/patching.js";
import type { PutDone } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";
import { NOT_SEARCHED, type Searched } from "../receipts/dot-search.js";
import type { Held } from "../replica/held.js";
import type { Parsed } from "../replica/states.js";
import type { Deadline } from "../rpc/deadlines.js";
import type { PatchParts } from "./collaborators.js";
import { checkPatch, sentPatch } from "./patch-check.js";
import { PatchRound, type Ahead, type Patched } from "./patch-round.js";
import { PutDriver, type WriteResult } from "./put-driver.js";
import { Settling, type Settled } from "./settling.js";
import type { WriteOrder, Writes } from "./writes.js";

interface Waiting {
  readonly order: WriteOrder;
  readonly patch: SentPatch;
  readonly reply: Reply<PutDone>;
  deadline: Deadline | undefined;
  /** Set when a round has applied or refused the patch. */
  result: Outcome<Patched> | undefined;
  isAnswered: boolean;
  /** Set while its work is done elsewhere. */
  giveUp: (() => void) | undefined;
}

export class Patches {
  /** By the hash of each key that has a round running: the patches that wait for a later one. */
  readonly #lines = new BusyKeys<Waiting[]>();
  readonly #settling: Settling;

  constructor(
    readonly node: PatchParts,
    readonly writes: Writes,
  ) {
    this.#settling = new Settling(node);
  }

  start(order: WriteOrder, reply: Reply<PutDone>): void {
    const { key } = order.request;
    const { primitives, buckets } = this.node;
    const patch = sentPatch(order.command);
    if (!patch.ok) return reply(patch);
    const waiting: Waiting = {
      order,
      patch: patch.value,
      reply,
      deadline: undefined,
      result: undefined,
      isAnswered: false,
      giveUp: undefined,
    };
    this.#watchDeadline(waiting);
    const giveUp = checkPatch(primitives, patch.value, buckets.nameOf(key.id), buckets.configOf(key.id), (checked) => {
      waiting.giveUp = undefined;
      if (!checked.ok) return answer(waiting, refusedWith(waiting, checked.failure));
      const line = this.#lines.get(key.hash);
      if (line !== undefined) return void line.push(waiting);
      this.#next(key.hash, [waiting]);
    });
    waiting.giveUp ??= giveUp;
  }

  #next(hash: bigint, waiting: readonly Waiting[]): void {
    const line = waiting.filter(({ isAnswered }) => !isAnswered);
    const [first] = line;
    if (first === undefined) return this.#lines.delete(hash);
    const end = line.findIndex((each, at) => at === limits.patchesSharedMax || (at > 0 && !mayShare(first, each)));
    const round = line.splice(0, end < 0 ? line.length : end);
    this.#lines.set(hash, line);
    const next = (): void => this.#next(hash, [...round, ...line]);
    // A round can fail at once, and a long line of such rounds would overflow the stack.
    let isAtOnce = true;
    this.#run(round, () => (isAtOnce ? void this.node.clock.after(0, next) : next()));
    isAtOnce = false;
  }

  /** Patches that the round has left out remain unanswered. */
  #run(round: readonly Waiting[], done: () => void): void {
    // The request with the most time left reads and writes for all, and those steps observe its deadline.
    const lead = round.reduce((a, b) => (b.order.request.deadlineAtMs > a.order.request.deadlineAtMs ? b : a));
    lead.deadline?.cancel();
    const { request, command, plan } = lead.order;
    const r = command.patch?.r ?? this.node.buckets.configOf(request.key.id).r;
    let hasBegun = false;
    const end = (outcome: Outcome<WriteResult<unknown>>): void => {
      for (const each of round) {
        if (each.result !== undefined || !hasBegun) answer(each, outcomeFor(each, outcome));
      }
      if (!lead.isAnswered) this.#watchDeadline(lead);
      done();
    };
    this.writes.read({ request, r, sloppy: command.sloppy }, (read) => {
      if (!read.ok) return end(read);
      const { merged } = read.value;
      const found = merged && this.node.states.parse(merged.body);
      this.#askOwners(request, round, found, read.value.received - read.value.fallbacks, (searched, settled) => {
        const order = { request, w: plan.w, sloppy: command.sloppy };
        const roundOn = (held: Held): PatchRound =>
          new PatchRound(this.node, this.writes, request.key, held, found, settled, searched);
        const first = round.find(({ isAnswered }) => !isAnswered) ?? lead;
        let ahead: Ahead | undefined;
        if (this.node.primitives.offload !== undefined) this.#workAhead(first, roundOn, (work) => (ahead = work));
        // Its turn at the record is the next one.
        new PutDriver(this.node.putting, order, end).start((held) => {
          hasBegun = true;
          const applying = roundOn(held);
          for (const each of round.filter(({ isAnswered }) => !isAnswered)) {
            if (each !== first && !applying.hasRoomFor(each.patch)) break;
            each.result = applying.apply(each.order, each.patch, each === first ? ahead : undefined);
            if (each.result === undefined) break;
          }
          return applying.decision();
        });
      });
    });
  }

  /** If the patch needs long work, holds the key's record until that is done, or until the patch's time is over. */
  #workAhead(waiting: Waiting, roundOn: (held: Held) => PatchRound, take: (ahead: Ahead) => void): void {
    const { primitives, replica } = this.node;
    replica.hold(waiting.order.request.key, (held, release) => {
      try {
        const input = roundOn(held).inputOf(waiting.order, waiting.patch);
        if (waiting.isAnswered || !input.ok || !isOffloaded(primitives, PATCH_VERSIONS.weightOf(input.value))) return;
        waiting.giveUp = compute(primitives, PATCH_VERSIONS, input.value, (outcome) => {
          waiting.giveUp = undefined;
          take({ input: input.value, outcome });
          release();
        });
      } finally {
        if (waiting.giveUp === undefined) release();
      }
    });
  }

  #watchDeadline(waiting: Waiting): void {
    waiting.deadline = this.node.deadlines.at(waiting.order.request.deadlineAtMs, () =>
      answer(waiting, tooLate(waiting)),
    );
  }

  /** Asks the owners for the first attempts of possible retries, and at the same time for what is settled. */
  #askOwners(
    request: Request,
    round: readonly Waiting[],
    found: Parsed | undefined,
    reached: number,
    done: (searched: Searched, settled?: Settled) => void,
  ): void {
    const operations = round.flatMap(({ order }) => order.command.operation ?? []);
    const ids = operations.map(({ id }) => id);
    let settled: Settled | undefined;
    let searched = NOT_SEARCHED;
    let open = 2;
    const answered = (result = searched): void => {
      searched = result;
      if (--open === 0) done(searched, settled);
    };
    if (operations.some(({ maybeRetry }) => maybeRetry))
      this.node.dotSearch.searchOwners(request, ids, reached, answered);
    else this.node.dotSearch.searchHere(request.key, ids, answered);
    this.#settling.ask(request, found, (result) => {
      settled = result;
      answered();
    });
  }
}

/** A trace tells of one request's calls, so an explained patch has a round of its own. */
function mayShare({ order: a }: Waiting, { order: b }: Waiting): boolean {
  const isSameQuorum =
    a.command.patch?.r === b.command.patch?.r && a.plan.w === b.plan.w && a.command.sloppy === b.command.sloppy;
  return isSameQuorum && !a.request.isExplained && !b.request.isExplained && equalBytes(a.command.id, b.command.id);
}

function answer(waiting: Waiting, outcome: Outcome<PutDone>): void {
  if (waiting.isAnswered) return;
  waiting.isAnswered = true;
  waiting.deadline?.cancel();
  waiting.giveUp?.();
  waiting.reply(outcome);
}

function outcomeFor(waiting: Waiting, written: Outcome<WriteResult<unknown>>): Outcome<PutDone> {
  const { result } = waiting;
  if (result?.ok === false) return refusedWith(waiting, result.failure);
  if (!written.ok) return failedWith(waiting, written.failure);
  const { needed, received, fallbacks } = written.value;
  return ok({ kind: "put-done", ...(result as { value: Patched }).value, needed, received, fallbacks });
}

/** Only a lack of room says nothing about an earlier attempt. */
function refusedWith(waiting: Waiting, failure: Failure): Outcome<never> {
  return failure.code === "overloaded" ? failedWith(waiting, failure) : { ok: false, failure };
}

function tooLate(waiting: Waiting): Outcome<never> {
  const detail = "the replicas did not confirm this patch, or those before it, in time; try again";
  return failedWith(
    waiting,
    fail("quorum-not-met", detail, "none", { needed: waiting.order.copies, received: 0 }).failure,
  );
}

/** A retry that was not applied here may have taken effect with its first attempt. */
function failedWith({ order, result, giveUp }: Waiting, failure: Failure): Outcome<never> {
  const effect: Effect = result?.ok === true || order.command.operation?.maybeRetry === true ? "unknown" : "none";
  return { ok: false, failure: giveUp === undefined ? { ...failure, effect } : { ...NOT_COMPUTED, effect } };
}
