/**
 * Runs operations on registers, with this node as the proposer. Each key has at most one round running, and the
 * operations that arrive meanwhile share the next round. A failed round is not repeated here: its operations go back to
 * the nodes that received them, which retry.
 */
import { CopyPool } from "../../base/bytes.js";
import { compute, isOffloaded } from "../../base/computation.js";
import { fail, type Outcome } from "../../base/failure.js";
import { isConsistentKind, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { isTableBucket } from "../../base/names.js";
import type { Answer, Work } from "../../consensus/operation.js";
import { receiptsMaxOf } from "../../consensus/past.js";
import { decodeRegister, hasExpired, NO_REGISTER, type Register, type Value } from "../../consensus/register.js";
import { isForLackOfRoom, Round } from "../../consensus/round.js";
import { isRecordId } from "../../consensus/transactions/record-id.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn } from "../../replication/record.js";
import type { ConsensusStats } from "../api/consensus-stats.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { ConfiguredIndexes } from "../order/configured-indexes.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import { RoundQueue, type KeyLine } from "../rpc/round-queue.js";
import type { Outboxes, TimeBounds } from "./api.js";
import type { BallotSearch } from "./ballot-search.js";
import type { Job } from "./job.js";
import type { Phases } from "./phases.js";
import { BUCKET_DELETED, ownRetryReason, type RetryReason } from "./retry-reason.js";
import { Tenure, type Terms } from "./terms.js";

export interface ProposerOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "stamp" | "ageDoubtMs">;
  readonly buckets: Pick<Buckets, "floorOf" | "isDropped" | "kindOf" | "nameOf">;
  readonly configuredIndexes: Pick<ConfiguredIndexes, "uniqueOf">;
  readonly deleted: Pick<DeletedBuckets, "covers">;
  readonly replica: Pick<Replica, "glance" | "modify">;
  readonly terms: Terms;
  readonly phases: Phases;
  readonly search: BallotSearch;
  readonly outboxes: () => Outboxes;
  readonly stats: ConsensusStats;
  readonly time: (nowMs: number) => TimeBounds;
}

type Line = KeyLine<Job>;

/**
 * The result of an expensive computation, such as a large patch, that a worker process has done for `job`, the first
 * operation in a key's queue. `on` is the value that the computation started from. The result is valid only while the
 * register still has that value.
 */
interface Ahead {
  readonly job: Job;
  readonly on: Value | undefined;
  readonly outcome: Outcome<unknown>;
}

const DROPPED: Answer = { kind: "refused", failure: fail("kind-fixed", "the key's table was deleted").failure };

export class Proposer {
  readonly #options: ProposerOptions;
  readonly #queue: RoundQueue<Job>;
  readonly #copies = new CopyPool();

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#queue = new RoundQueue(options.environment.clock, (line) => this.#begin(line));
  }

  submit(key: KeyId, job: Job): void {
    if (this.#queue.submit(key, job)) this.#options.stats.contended++;
  }

  /**
   * Fails the clients' writes that are queued for keys of a bucket that has just been deleted. Their round would get a
   * later timestamp than the deletion, so they would survive it (I233).
   */
  dismissWrites(bucket: string): void {
    const { environment, buckets } = this.#options;
    if (isTableBucket(bucket)) return;
    // The bucket was deleted, but a strongly consistent bucket of the same name may already have been created again, if
    // this node has learned of the deletion late. A queued write may then be meant for the old bucket or for the new
    // one. Only the node that sent the write knows which, so that node is told to retry.
    const isBack = isConsistentKind(buckets.kindOf(bucket));
    const why = isBack ? ownRetryReason(environment.self, { kind: "outranked" }) : BUCKET_DELETED;
    const isWrite = ({ operation }: Job): boolean => operation.name !== undefined;
    for (const line of this.#queue.lines().filter(({ key }) => buckets.nameOf(key.id) === bucket)) {
      const writes = line.waiting.filter(isWrite);
      line.waiting = line.waiting.filter((job) => !isWrite(job));
      for (const job of writes) job.end(why);
    }
  }

  #begin(line: Line): void {
    if (this.#options.buckets.isDropped(line.key.id)) return this.#fail(line, DROPPED);
    this.#options.terms.hold(line.key.partition, (tenure) => {
      if (tenure instanceof Tenure) this.#readOwn(line, tenure);
      else this.#fail(line, tenure);
    });
  }

  /** Closes a key's queue, and ends all jobs in it with the result `why`. */
  #fail(line: Line, why: Answer | RetryReason): void {
    this.#queue.close(line);
    for (const job of line.waiting) job.end(why);
  }

  /**
   * Reads this node's own record of the key. If the record is not readily available, the read goes through the
   * replica's queue for the key, so that it sees this node's last vote.
   */
  #readOwn(line: Line, tenure: Tenure): void {
    const { environment, replica } = this.#options;
    const record = replica.glance(line.key);
    if (record !== undefined)
      return this.#findBase(line, tenure, isAbsent(record) ? undefined : this.#copies.copy(bodyIn(record)));
    replica.modify(
      line.key,
      (held) => {
        if (held.kind === "unknown") this.#fail(line, ownRetryReason(environment.self, { kind: "abstains" }));
        else this.#findBase(line, tenure, recordOf(held)?.body);
        return undefined;
      },
      ignore,
    );
  }

  /**
   * Finds the key's latest state, on which the next proposal must build: a proposal built on an older state would
   * overwrite a chosen value. This node's own state (`body`) is the latest if the node has caught up on the partition,
   * or proposed that state in this term. Otherwise a majority of the owners is read.
   */
  #findBase(line: Line, tenure: Tenure, body: Uint8Array | undefined): void {
    const { environment, terms, phases } = this.#options;
    const own = body === undefined ? NO_REGISTER : decodeRegister(environment.primitives.text, body);
    if (tenure.isCaughtUp || tenure.hasProposed(own)) return this.#propose(line, tenure, own);
    terms.neededReadRound(tenure);
    phases.survey({ tenure, key: line.key, jobs: line.waiting }, own, (found) => {
      if ("failure" in found) return this.#fail(line, found);
      this.#propose(line, tenure, found);
    });
  }

  #propose(line: Line, tenure: Tenure, found: Register, ahead?: Ahead): void {
    const { environment, terms, phases, search, stats } = this.#options;
    const { key } = line;
    if (terms.of(key.partition) !== tenure)
      return this.#fail(line, ownRetryReason(environment.self, { kind: "outranked" }));
    const round = this.#roundOn(key, tenure, found);
    line.waiting = search.divert(key, tenure, round, line.waiting, (job) => this.submit(key, job));
    const first = line.waiting.find(({ isGivenUp }) => !isGivenUp);
    // `ahead` has the result that a worker process has computed for the first operation in the queue. Use it only if
    // that operation is still the first, and the register's value is unchanged. While the worker ran, the operation may
    // have been abandoned, the value may have expired, or the bucket may have been deleted.
    const on = hasExpired(round.base.content, round.setting.earliestMs) ? undefined : round.base.content.value;
    const computed = ahead?.job === first && ahead?.on === on ? ahead?.outcome : undefined;
    const work = computed === undefined ? first && round.workOf(first) : undefined;
    if (first !== undefined && work !== undefined && isOffloaded(environment.primitives, weightOf(work))) {
      return void compute(environment.primitives, work.computation, work.input, (outcome) => {
        // If the worker processes are overloaded, make the nodes that sent the queued operations retry them later.
        // Treating the overload as the operation's result would store a receipt for it, and every retry would then be
        // refused too.
        if (!outcome.ok && outcome.failure.code === "overloaded")
          this.#fail(line, { failure: outcome.failure, isOutranked: true });
        else this.#propose(line, tenure, found, { job: first, on, outcome });
      });
    }
    const { jobs, answers } = applyWaiting(line, round, computed);
    if (jobs.length === 0) return this.#queue.next(line);
    stats.repeats += round.repeats;
    const answer = (retryReason?: RetryReason): void =>
      jobs.forEach((job, at) => job.end(retryReason ?? (answers[at] as Answer | RetryReason)));
    const decided = (retryReason?: RetryReason): void => {
      if (retryReason !== undefined || round.outbox.length === 0) return answer(retryReason);
      // The register's outbox has changes that must be published to the table's stream. If this round has added some,
      // its operations get their responses only after that is done. So a writer finds its change in the stream, and
      // cannot write faster than the stream is filled.
      this.#options.outboxes().publish(key, round.outbox, round.hasRecorded ? answer : undefined);
      if (!round.hasRecorded) answer();
    };
    const goOn = (retryReason?: RetryReason): void =>
      retryReason === undefined ? this.#queue.next(line) : this.#fail(line, retryReason);
    const end = (retryReason?: RetryReason): void => {
      decided(retryReason);
      goOn(retryReason);
    };
    const subject = { tenure, key, jobs, guard: round.setting.unique?.guard };
    const accept = (): void => {
      stats.rounds++;
      phases.accept(subject, round, decided, goOn);
    };
    if (!round.isIdle || !tenure.hasProposed(round.base)) return accept();
    // The operations of this round have changed nothing, and the state that they saw is this node's last proposal for
    // the key in this term. That proposal is chosen, or the term would have ended. So it is enough to confirm with a
    // majority of the owners that no higher term has begun.
    //
    // The same state is proposed again only if an owner has missed the last proposal (`hasLaggard`), to bring that
    // owner up to date. It is avoided otherwise, because the state would get a new ballot. Until the owners have stored
    // that, concurrent readers would find no majority with the same ballot, and would have to ask the proposer.
    phases.survey(subject, found, (highest, hasLaggard) => {
      if ("failure" in highest) end(highest);
      else if (hasLaggard && terms.of(key.partition) === tenure) accept();
      else end();
    });
  }

  #roundOn(key: KeyId, tenure: Tenure, found: Register): Round {
    const { environment, membership, buckets, deleted, search, time } = this.#options;
    const { clock, settings, primitives } = environment;
    const floor = buckets.floorOf(key.id);
    // The state may come from an owner that has not yet learned that the bucket was deleted. A state from before the
    // deletion counts as absent.
    const base = deleted.covers(key.id, found.stamp) ? NO_REGISTER : found;
    const wallMs = clock.wallMs();
    const outboxes = this.#options.outboxes();
    const { earliestMs, latestMs } = time(wallMs);
    const isAgeInDoubt = membership.ageDoubtMs > 0;
    // A transaction's record is a register with an expiry time, and retries of the transaction are recognized only as
    // long as that record exists. If a member whose clock was far behind has written it, it appears to expire too
    // early. So while that is possible (`isAgeInDoubt`), such a record is not treated as expired.
    const isKept = isAgeInDoubt && hasExpired(base.content, earliestMs) && isRecordId(primitives, key.id);
    return new Round(base, {
      wallMs,
      monotonicMs: clock.monotonicMs(),
      earliestMs: isKept ? 0 : earliestMs,
      latestMs,
      isAgeInDoubt,
      nextBallot: tenure.nextBallot,
      stamp: membership.stamp(floor > base.stamp ? floor : base.stamp),
      isBaseChosen: tenure.hasProposed(base),
      searched: (round, attempt) => search.atHand(key, tenure, round, attempt),
      receiptsMax: receiptsMaxOf(base, settings.receiptsMax),
      recorder: outboxes.recorderOf(key.id),
      floorOf: outboxes.floorOf,
      unique: this.#options.configuredIndexes.uniqueOf(key.id)?.ruleFor(key.id),
      tickets: tenure.tickets,
      primitives,
    });
  }
}

function ignore(): void {}

function weightOf(work: Work | undefined): number {
  return work?.computation.weightOf(work.input) ?? 0;
}

/**
 * Applies as many of the operations (*jobs*) in a register's queue as fit into one round, removes them from the queue,
 * and returns them with their results. `computed` is the result that a worker has already computed for the first
 * operation, if any.
 */
function applyWaiting(
  line: Line,
  round: Round,
  computed: Outcome<unknown> | undefined,
): { readonly jobs: readonly Job[]; readonly answers: readonly (Answer | RetryReason)[] } {
  const jobs = line.waiting.filter(({ isGivenUp }) => !isGivenUp);
  const answers: (Answer | RetryReason)[] = [];
  let bytes = 0;
  let weights = 0;
  for (const job of jobs) {
    if (answers.length === limits.roundOperationsMax || bytes > limits.roundBytesMax) break;
    const weight = weightOf(round.workOf(job));
    const isFirst = answers.length === 0;
    if (
      !isFirst &&
      weight > 0 &&
      (weights > limits.patchRoundBytesMax || isOffloaded(round.setting.primitives, weight))
    )
      break;
    weights += weight;
    const answer = round.apply(job, isFirst ? computed : undefined);
    job.isProposed = answer.kind === "done";
    // If the operation was refused only because the register's outbox or its list of receipts is full, it should wait
    // rather than fail. So report it with `isOutranked`, although no term was lost, which that flag normally means. The
    // flag has the wanted effect: the node that sent the operation pauses, and may then try this same proposer again.
    const mustWait = answer.kind === "refused" && isForLackOfRoom(answer.failure);
    answers.push(mustWait ? { failure: answer.failure, isOutranked: true } : answer);
    if ("seen" in answer) bytes += answer.seen?.content.value?.bytes.length ?? 0;
    if (answer.kind === "done") bytes += answer.result.length;
  }
  line.waiting = jobs.splice(answers.length);
  return { jobs, answers };
}
