/**
 * Finds the receipts that have left a register's state (I597). A majority of the owners has each of them, and the proposer
 * itself has all of its own term. A job that needs the other owners leaves the key's queue until they have answered, so
 * that the key's other writes go on.
 */
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { majorityOf } from "../../consensus/majorities.js";
import { latest } from "../../consensus/past.js";
import { fromJournal, idBytes, isJournalForm, type Place, type Receipt } from "../../consensus/receipts.js";
import { isBeyond, isFresh, isLaterThan, UNCOUNTED_MS, type Attempt, type Searched } from "../../consensus/retries.js";
import type { Round } from "../../consensus/round.js";
import { madeBy } from "../../receipts/excerpts.js";
import type { Journal } from "../../receipts/journal.js";
import type { MadeBy, Page } from "../../receipts/pages.js";
import type { Message } from "../../wire/messages.js";
import type { FindReceipts } from "../../wire/receipt-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import { PATIENCE_MS, type Heard, type Owners } from "./owners.js";
import type { Job } from "./job.js";
import { ownRetryReason, retryReasonOf, type RetryReason } from "./retry-reason.js";
import type { Tenure } from "./terms.js";

export interface BallotSearchOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly buckets: Pick<Buckets, "floorOf">;
  readonly owners: Owners;
  readonly journal: Journal;
  readonly receiptService: { find(question: FindReceipts, answer: (reply: Message) => void): void };
}

/** What a majority has answered. */
interface Replies {
  readonly receipts: readonly Receipt[];
  readonly horizons: readonly MadeBy[];
}

/** They hold until the term ends, because all that leaves the state later is in the proposer's own journal. */
interface Findings extends Replies {
  readonly tenure: Tenure;
  readonly askedAtMs: number;
  /** The pages of that journal which were read from the disk. */
  readonly pages: readonly Page[];
}

/** How long after its retry a first attempt is still expected. */
const OVERTAKEN_MS = 60_000;
const NOTHING: Replies = { receipts: [], horizons: [] };

export class BallotSearch {
  readonly #options: BallotSearchOptions;
  readonly #findings = new WeakMap<Attempt, Findings>();

  constructor(options: BallotSearchOptions) {
    this.#options = options;
  }

  /** What is known of the attempt's receipts without waiting. Undefined if the owners must be asked. */
  atHand(key: KeyId, tenure: Tenure, round: Round, attempt: Attempt): Searched | undefined {
    const volume = this.#options.journal.ballot;
    const findings = this.#findingsOf(attempt, tenure);
    if (findings === undefined && mayBeElsewhere(tenure, round, attempt)) return undefined;
    const sinceMs = findings?.askedAtMs ?? attempt.beganAtMs - UNCOUNTED_MS;
    if (volume.archived(key, idOf(attempt), sinceMs).length > 0) return undefined;
    let isRead = true;
    const own = volume.atHand(key, idOf(attempt), (page) => (isRead &&= findings?.pages.includes(page) === true));
    if (!isRead) return undefined;
    const { receipts, horizons } = findings ?? NOTHING;
    const { horizon } = volume;
    const hasLost = horizon !== undefined && horizon.madeByMs >= (findings?.askedAtMs ?? -Infinity);
    const isComplete = areHarmless(hasLost ? [horizon, ...horizons] : horizons, round, attempt);
    if (!isComplete && findings === undefined && own.length === 0) return undefined;
    return { receipts: own.length === 0 ? receipts : [...own.map(fromJournal), ...receipts], isComplete };
  }

  /** Returns the jobs that stay in the queue. The others are ended, or given to `resubmit`, in a later turn. */
  divert(key: KeyId, tenure: Tenure, round: Round, waiting: Job[], resubmit: (job: Job) => void): Job[] {
    if (round.base.spans.length === 0) return waiting;
    const leaving: Job[] = [];
    let ready = 0;
    const staying = waiting.filter((job) => {
      if (ready === limits.roundOperationsMax || job.isGivenUp) return true;
      const leaves = round.needsSearch(job);
      if (leaves) leaving.push(job);
      else ready++;
      return !leaves;
    });
    if (leaving.length === 0) return waiting;
    const { environment, buckets } = this.#options;
    const floor = buckets.floorOf(key.id);
    // If the bucket is deleted meanwhile, only the job's sender knows whether it means the next one of that name (I233).
    const goOn = (job: Job): void =>
      buckets.floorOf(key.id) === floor
        ? resubmit(job)
        : job.end(ownRetryReason(environment.self, { kind: "outranked" }));
    // After the round is computed, because a search may push pages out of the cache that the other jobs count on.
    environment.clock.after(0, () => {
      while (leaving.length > 0) this.#search(key, tenure, round, leaving.splice(0, limits.roundOperationsMax), goOn);
    });
    return staying;
  }

  #findingsOf(attempt: Attempt, tenure: Tenure): Findings | undefined {
    const findings = this.#findings.get(attempt);
    return findings?.tenure === tenure ? findings : undefined;
  }

  #search(key: KeyId, tenure: Tenure, round: Round, jobs: readonly Job[], resubmit: (job: Job) => void): void {
    const { environment, journal } = this.#options;
    const askedAtMs = environment.clock.monotonicMs();
    const ids = jobs.map(idOf);
    const pages = [...new Set(jobs.flatMap((job) => this.#findingsOf(job, tenure)?.pages ?? []))];
    for (const id of ids) journal.ballot.atHand(key, id, (page) => pages.push(page));
    const settles = ({ receipts, horizons }: Replies): boolean =>
      jobs.every(
        (job) => areHarmless(horizons, round, job) || !round.isUnsettled(job, { receipts, isComplete: false }),
      );
    const end = (result: Replies | RetryReason): void => {
      if ("failure" in result) return jobs.forEach((job) => job.end(result));
      const findings = { receipts: result.receipts, horizons: result.horizons, tenure, askedAtMs, pages };
      for (const job of jobs) this.#findings.set(job, findings);
      jobs.forEach(resubmit);
    };
    this.#ask(tenure, { kind: "find-receipts", id: key.id, of: "ballot", ids }, settles, end);
  }

  /** Waits for this node and a majority. Unless that `settles` it, it also waits for the other owners that seem alive. */
  #ask(
    { electorate }: Tenure,
    question: FindReceipts,
    settles: (replies: Replies) => boolean,
    done: (result: Replies | RetryReason) => void,
  ): void {
    const { environment, peers, owners, journal, receiptService } = this.#options;
    const { self } = environment;
    const asked = electorate.readers;
    const open = new Set(asked);
    const needed = majorityOf(asked);
    const receipts: Receipt[] = [];
    const horizons: MadeBy[] = [];
    const refusals: [string, Heard["kind"]][] = [];
    let whole = 0;
    const hear = (name: string, reply: Message | NoReply): void => {
      if (!open.delete(name)) return;
      if (reply.kind !== "receipts-reply" || !reply.receipts.every(isJournalForm)) refusals.push([name, "silent"]);
      else {
        for (const receipt of reply.receipts) receipts.push(fromJournal(receipt));
        if (reply.abstains === true) refusals.push([name, "abstains"]);
        else if (reply.horizon === undefined) whole++;
        else horizons.push(madeBy(journal, reply.horizon));
      }
      const received = whole + horizons.length;
      if (open.has(self) || (received < needed && open.size > 0)) return;
      if (received < needed) return done(retryReasonOf(refusals, { needed, received }));
      // Any majority will do, so the one counts that has lost least.
      const earliest = horizons.sort((a, b) => a.atMs - b.atMs).slice(0, Math.max(0, needed - whole));
      const replies = { receipts, horizons: earliest };
      if (!settles(replies) && [...open].some((other) => owners.seemsAlive(other))) return;
      open.clear();
      done(replies);
    };
    for (const name of asked) {
      if (name === self) receiptService.find(question, (reply) => hear(name, reply));
      else peers.askWithin(name, question, PATIENCE_MS, (reply) => hear(name, reply));
    }
  }
}

function idOf({ operation }: Attempt): Uint8Array {
  return idBytes(operation.name?.id ?? 0n);
}

/**
 * Whether an attempt may have run in an earlier term, of which this node may have missed rounds. Even a first attempt
 * may have: the network can hold it back until its retry is done. So it asks too, while this term is young.
 */
function mayBeElsewhere(tenure: Tenure, { base, setting }: Round, attempt: Attempt): boolean {
  let last: Place | undefined;
  for (const span of base.spans) if (!tenure.hasProposed(span)) last = latest(last, span);
  if (last === undefined) return false;
  const end = { ballot: last.ballot, atSeconds: Infinity, madeByMs: tenure.beganAtMs + OVERTAKEN_MS };
  return !isFresh(attempt, setting) || !isLaterThan(end, attempt, base.content, setting);
}

/** A member's horizon is for all its registers. Of this one, it can have lost only what has left the state. */
function areHarmless(horizons: readonly MadeBy[], { base, setting }: Round, attempt: Attempt): boolean {
  if (horizons.length === 0) return true;
  const { ballot, atSeconds: lastSeconds } = (base.spans as readonly Place[]).reduce(latest);
  return horizons.every(({ atMs, madeByMs }) => {
    const atSeconds = Math.min(lastSeconds, Math.floor(atMs / 1000));
    return isBeyond({ ballot, atSeconds, madeByMs }, attempt, base.content, setting);
  });
}
