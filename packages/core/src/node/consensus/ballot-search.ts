/**
 * Finds out whether an operation on a register has already run, when its receipt may have moved from the register's
 * state to the owners' journals (I597).
 *
 * Each such receipt is in the journals of a majority of the owners, and the proposer's own journal has all receipts
 * from its current term. If the other owners must be asked, the operation leaves the key's queue until they have
 * responded, so that it does not hold up other writes to the key.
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

/**
 * What a majority of the owners has found in its journals. An owner that has dropped old receipts also reports a
 * *horizon*: the time up to which its journal may be incomplete.
 */
interface Replies {
  readonly receipts: readonly Receipt[];
  readonly horizons: readonly MadeBy[];
}

/**
 * The results of a completed search for an operation's receipts. They stay valid until the proposer's term (`tenure`)
 * ends, because every receipt that leaves the register's state later in that term is in the proposer's own journal.
 */
interface Findings extends Replies {
  readonly tenure: Tenure;
  readonly askedAtMs: number;
  /** The pages of the proposer's own journal that the search has read from disk. */
  readonly pages: readonly Page[];
}

/**
 * The network can delay a first attempt until after its own retry has run. This is how long after the retry such an
 * attempt is assumed to be able to arrive.
 */
const OVERTAKEN_MS = 60_000;
const NOTHING: Replies = { receipts: [], horizons: [] };

export class BallotSearch {
  readonly #options: BallotSearchOptions;
  readonly #findings = new WeakMap<Attempt, Findings>();

  constructor(options: BallotSearchOptions) {
    this.#options = options;
  }

  /**
   * Returns the attempt's receipts, as far as they are known from memory and from an earlier search. Returns undefined
   * if that is not enough, so that the owners' journals must be searched first.
   */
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

  /**
   * Takes the jobs that need a search for their receipts out of a key's queue, and returns the jobs that stay. The
   * search begins in a later turn of the event loop. Each job that was taken out is then passed to `resubmit`, or fails
   * if the search does.
   */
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
    // If the bucket was deleted during the search, the job must not run in a new bucket of the same name. It goes back
    // to the node that sent it, which alone knows whether the request began before the deletion (I233).
    const goOn = (job: Job): void =>
      buckets.floorOf(key.id) === floor
        ? resubmit(job)
        : job.end(ownRetryReason(environment.self, { kind: "outranked" }));
    // Search only after the caller has computed the round. A search may evict journal pages from the cache, and the
    // jobs that stay in the round rely on those pages.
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

  /**
   * Asks the owners for the receipts in their journals, and waits for a majority that includes this node. If `settles`
   * says that their responses leave it unknown whether an operation has run, it also waits for the other owners that
   * seem alive.
   */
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
      // Any majority is enough, so count the owners whose journals reach back furthest: first those that have dropped
      // nothing, and then those with the earliest horizons.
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
 * Whether the operation may have run in an earlier term, so that its receipt may be only in the journals of other
 * owners: this node may have missed rounds of that term.
 *
 * That is possible even for a first attempt, because the network can delay it until its own retry has run. So during
 * the first `OVERTAKEN_MS` of this node's term, the result can be true for first attempts too.
 */
function mayBeElsewhere(tenure: Tenure, { base, setting }: Round, attempt: Attempt): boolean {
  let last: Place | undefined;
  for (const span of base.spans) if (!tenure.hasProposed(span)) last = latest(last, span);
  if (last === undefined) return false;
  const end = { ballot: last.ballot, atSeconds: Infinity, madeByMs: tenure.beganAtMs + OVERTAKEN_MS };
  return !isFresh(attempt, setting) || !isLaterThan(end, attempt, base.content, setting);
}

/**
 * Whether none of the receipts that the owners have dropped from their journals can belong to this operation. Each
 * horizon is the time up to which one owner may have dropped receipts, of any register. For this register the bound can
 * be tightened, because no dropped receipt is newer than the last one that left its state.
 */
function areHarmless(horizons: readonly MadeBy[], { base, setting }: Round, attempt: Attempt): boolean {
  if (horizons.length === 0) return true;
  const { ballot, atSeconds: lastSeconds } = (base.spans as readonly Place[]).reduce(latest);
  return horizons.every(({ atMs, madeByMs }) => {
    const atSeconds = Math.min(lastSeconds, Math.floor(atMs / 1000));
    return isBeyond({ ballot, atSeconds, madeByMs }, attempt, base.content, setting);
  });
}
