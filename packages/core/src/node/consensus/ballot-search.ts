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
 * The receipts that a majority of the key's owners has found in their journals for the operations in question. An owner
 * that has dropped old receipts also reports a *horizon*: the time up to which its journal may be incomplete.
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
  /**
   * The pages of the proposer's own journal that the search for the operation's receipts has read from disk, so that
   * they need not be read again.
   */
  readonly pages: readonly Page[];
}

/**
 * The network can delay an operation's first attempt until after its retry has run. This is the longest time after the
 * retry at which such a first attempt is assumed to arrive.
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
   * Returns the receipts by which earlier runs of this operation can be recognized, as far as they are known without
   * waiting: from the part of this node's journal that is in memory, and from a completed search of the owners'
   * journals. Returns undefined if that is not enough, so that such a search must run first.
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
   * Filters the operations (`waiting`) in a key's queue at the proposer, and returns those that stay in the queue. An
   * operation is taken out if the owners' journals must first be searched for its receipt, to learn whether it has
   * already run. That search begins in a later turn of the event loop. Afterwards the operation is passed to
   * `resubmit`, or fails if the search has failed.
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
    // `goOn` puts an operation back into the key's queue once the journals have been searched for its receipt. But if
    // the bucket was deleted in the meantime, the operation must not run in a new bucket of the same name. It then goes
    // back to the node that sent it, which alone knows whether the request began before the deletion (I233).
    const goOn = (job: Job): void =>
      buckets.floorOf(key.id) === floor
        ? resubmit(job)
        : job.end(ownRetryReason(environment.self, { kind: "outranked" }));
    // The operations in `leaving` need a search of the owners' journals for their receipts. The others stay in the
    // key's queue, because the journal pages in this node's cache already show whether they have run. The caller looks
    // at those pages again when it applies these operations, and a search may evict pages from the cache. So start the
    // searches from a timer, after the caller has finished.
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
   * Asks the key's owners to search their journals for receipts, and waits for a majority that includes this node.
   * `settles` says whether the responses so far show, for each operation, if it has already run. While they do not,
   * this also waits for the other owners that seem alive.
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
      // The journals of any majority of the owners are enough. So use the owners whose journals reach back furthest:
      // first those that have dropped no receipts, and then those with the earliest *horizon*, the time up to which
      // receipts were dropped.
      const earliest = horizons.sort((a, b) => a.atMs - b.atMs).slice(0, Math.max(0, needed - whole));
      const replies = { receipts, horizons: earliest };
      if (!settles(replies) && open.values().some((other) => owners.seemsAlive(other))) return;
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
 * Whether the operation may have run in an earlier term. This node may have missed rounds of that term, so the
 * operation's receipt may then be only in the journals of other owners.
 *
 * The result is false if no receipt from an earlier term has moved from the register's state to the journals. Otherwise
 * it is always true for a retry. It can be true even for a first attempt, because the network can delay that until
 * after its own retry has run. Such a retry is assumed to have run at most `OVERTAKEN_MS` earlier. So once this node's
 * term is older than that, the retry can only have run in this term, and this node has its receipt.
 */
function mayBeElsewhere(tenure: Tenure, { base, setting }: Round, attempt: Attempt): boolean {
  let last: Place | undefined;
  for (const span of base.spans) if (!tenure.hasProposed(span)) last = latest(last, span);
  if (last === undefined) return false;
  const end = { ballot: last.ballot, atSeconds: Infinity, madeByMs: tenure.beganAtMs + OVERTAKEN_MS };
  return !isFresh(attempt, setting) || !isLaterThan(end, attempt, base.content, setting);
}

/**
 * Whether it is certain that no receipt of this operation is among the old receipts that the owners have dropped from
 * their journals. That is so if the operation's first attempt began after the newest dropped receipt of its register
 * was made, or if the operation expects a version that is at least that new.
 *
 * Each of the `horizons` is the time up to which one owner may have dropped receipts, of any register. For this
 * register, a closer bound may be known. Only receipts in a journal are dropped, and the register's state records the
 * newest receipt that it has moved there (`base.spans`). If that receipt is older than a horizon, its time is used
 * instead.
 */
function areHarmless(horizons: readonly MadeBy[], { base, setting }: Round, attempt: Attempt): boolean {
  if (horizons.length === 0) return true;
  const { ballot, atSeconds: lastSeconds } = (base.spans as readonly Place[]).reduce(latest);
  return horizons.every(({ atMs, madeByMs }) => {
    const atSeconds = Math.min(lastSeconds, Math.floor(atMs / 1000));
    return isBeyond({ ballot, atSeconds, madeByMs }, attempt, base.content, setting);
  });
}
