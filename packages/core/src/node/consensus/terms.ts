/**
 * This node's terms as a proposer. For each partition it is in one of three states:
 *
 * - follower: it has no term. The first operation that needs one makes it a
 * - candidate: it has stored a higher promise, and asks the other owners for theirs. With a majority it is the
 * - proposer, until it promises a higher term, the assignment changes, or a round fails.
 *
 * Terms are in memory only, so a restart ends them. There is no lease: any owner can take over in one round trip.
 */
import type { Scope } from "../../base/scope.js";
import type { Cancel, Task } from "../../base/task.js";
import { compareTerms, NO_BALLOT, termAfter, type Ballot, type Term } from "../../consensus/ballot.js";
import type { Electorate } from "../../consensus/majorities.js";
import { Tickets } from "../../consensus/tickets.js";
import type { Placement } from "../../ring/placement.js";
import type { ConsensusStats } from "../api/consensus-stats.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { VotingRights } from "./api.js";
import { VoteCount } from "./vote-count.js";
import type { KnownProposers } from "./known-proposers.js";
import { SILENT, type Heard, type Owners } from "./owners.js";
import { roundAt } from "./outbidding.js";
import type { Pace } from "./pace.js";
import type { Promises } from "./promises.js";
import { ownRetryReason, type RetryReason } from "./retry-reason.js";

export interface TermsOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly placements: Pick<Placements, "of">;
  readonly promises: Promises;
  readonly votingRights: VotingRights;
  readonly proposers: KnownProposers;
  readonly owners: Owners;
  readonly slowMembers: Pick<SlowMembers, "isSlow" | "whenBehind">;
  readonly pace: Pace;
  readonly stats: ConsensusStats;
  readonly boot: { readonly isFirst: boolean };
  /**
   * The group of background tasks, cancelled together, in which a proposer merges its partition from the other owners.
   * When the group is stopped, all of this node's terms end.
   */
  readonly scope: Scope;
  /** Merges another member's copy of a partition into this node's, and returns whether that succeeded. */
  readonly mergeFrom: (partition: number, member: string) => Task<boolean>;
}

/**
 * A new proposer may lack a key's latest state, so it reads the key from a majority of the owners before it first
 * proposes for it. After this many such reads in one term, it merges the whole partition from the other owners, and
 * then needs no more of them. That merge compares all keys, so it is not worth doing for fewer reads.
 */
const CATCH_UP_AFTER = 3;
const CATCH_UP_PAUSE_MS = 5_000;

/** A term that this node has won: while it lasts, this node is the partition's proposer. */
export class Tenure {
  #n = 0;
  /**
   * The owners that are known to have promised this term. Only those that serve the partition's reads
   * (`electorate.readers`) are tracked, because a new owner that is still receiving the data does not count toward
   * winning a term.
   */
  readonly promised = new Set<string>();
  /**
   * Whether this node has merged the partition from every other owner, each after that owner had promised this term.
   * This node then has the latest state of every key, and need not read a majority before it proposes.
   */
  isCaughtUp = false;
  readRounds = 0;
  /**
   * A proposer can merge its whole partition from the other owners, so that it no longer has to read each key from a
   * majority before it proposes. This is the earliest time, on the monotonic clock, at which that merge may begin. It
   * is Infinity once the merge has begun, and is set to a later time after a failure.
   */
  catchUpAtMs = 0;
  stopCatchUp: Cancel | undefined;
  readonly tickets: Tickets;

  constructor(
    readonly partition: number,
    readonly term: Term,
    readonly electorate: Electorate,
    /** When this node began to ask the owners to promise this term, on the monotonic clock. */
    readonly beganAtMs: number,
  ) {
    this.tickets = new Tickets(term);
  }

  hasProposed({ ballot }: { readonly ballot: Ballot }): boolean {
    return compareTerms(ballot, this.term) === 0;
  }

  readonly nextBallot = (): Ballot => ({ epoch: this.term.epoch, round: this.term.round, n: ++this.#n });
}

type Waiter = (result: Tenure | RetryReason) => void;

export class Terms {
  readonly #options: TermsOptions;
  readonly #tenures = new Map<number, Tenure>();
  readonly #candidacies = new Map<number, Waiter[]>();
  /**
   * For each partition, the highest promise with which another owner has refused this node. This node's next term must
   * be higher.
   */
  readonly #highest = new Map<number, Term>();
  /**
   * The lowest number (`round`) that this node gives a new term of its own. After any start but the first, it is
   * derived from the clock, so that it exceeds those of all earlier terms.
   *
   * This matters when all members are restored from disk snapshots. An owner that has not started yet may then hold
   * votes from terms that no other owner knows, and those must not outrank newer writes. A node cannot tell such a
   * restore from an ordinary restart, so it uses the clock after both (I1534).
   */
  readonly #lowestRound: number;

  constructor(options: TermsOptions) {
    this.#options = options;
    this.#lowestRound = options.boot.isFirst ? 0 : roundAt(options.environment.clock.wallMs());
    options.scope.onStop(() => this.#tenures.forEach((tenure) => this.end(tenure)));
  }

  /**
   * Returns this node's term for the partition, or undefined if it is not the proposer. A term that is no longer valid
   * is ended here.
   */
  of(partition: number): Tenure | undefined {
    const { placements, promises, votingRights } = this.#options;
    const tenure = this.#tenures.get(partition);
    if (tenure === undefined) return undefined;
    const isInForce =
      compareTerms(promises.of(partition), tenure.term) === 0 && placements.of(partition).epoch === tenure.term.epoch;
    if (isInForce && votingRights.mayPromise(partition)) return tenure;
    this.end(tenure);
    return undefined;
  }

  /**
   * Ends a term of this node. If the cause is that an owner has promised a higher term, `outrankedBy` is that promise.
   */
  end(tenure: Tenure, outrankedBy?: Term): void {
    const { partition } = tenure;
    tenure.stopCatchUp?.();
    if (this.#tenures.get(partition) === tenure) this.#tenures.delete(partition);
    if (outrankedBy === undefined) return;
    this.#options.stats.outranked++;
    if (compareTerms(outrankedBy, this.#highest.get(partition) ?? NO_BALLOT) > 0)
      this.#highest.set(partition, outrankedBy);
  }

  /**
   * Calls `done` with this node's term as the partition's proposer. If the node is not the proposer, it first tries to
   * become it. If that fails, `done` gets the reason.
   */
  hold(partition: number, done: Waiter): void {
    const tenure = this.of(partition);
    if (tenure !== undefined) return done(tenure);
    const waiting = this.#candidacies.get(partition);
    if (waiting !== undefined) return void waiting.push(done);
    const waiters = [done];
    this.#candidacies.set(partition, waiters);
    this.#stand(partition, (result) => {
      this.#candidacies.delete(partition);
      for (const waiter of waiters) waiter(result);
    });
  }

  /**
   * Records that the proposer had to read a key from a majority before proposing. After `CATCH_UP_AFTER` such reads in
   * one term, it starts to merge the whole partition from the other owners, which makes further reads unnecessary.
   */
  neededReadRound(tenure: Tenure): void {
    const { environment, placements, stats } = this.#options;
    stats.readRounds++;
    if (++tenure.readRounds < CATCH_UP_AFTER || environment.clock.monotonicMs() < tenure.catchUpAtMs) return;
    const others = placements.of(tenure.partition).named.reads.filter((name) => name !== environment.self);
    if (!others.every((name) => tenure.promised.has(name))) return;
    tenure.catchUpAtMs = Infinity;
    tenure.stopCatchUp = this.#options.scope.start(this.#catchUp(tenure, others));
  }

  *#catchUp(tenure: Tenure, others: readonly string[]): Task {
    const { environment, mergeFrom } = this.#options;
    for (const member of others) {
      if (this.#tenures.get(tenure.partition) !== tenure) return;
      if (yield* mergeFrom(tenure.partition, member)) continue;
      tenure.catchUpAtMs = environment.clock.monotonicMs() + CATCH_UP_PAUSE_MS;
      return;
    }
    tenure.isCaughtUp = true;
  }

  /**
   * Tries to make this node the partition's proposer, by getting a majority of the owners to promise a new term. This
   * node writes its own promise to disk before it asks the others. Otherwise it could use the same term again after a
   * crash.
   */
  #stand(partition: number, done: Waiter): void {
    const { environment, deadlines, placements, promises, proposers, owners, pace } = this.#options;
    const { self, clock } = environment;
    const placement = placements.of(partition);
    if (!placement.reads.includes(self)) return done(ownRetryReason(self, { kind: "fenced" }));
    const heard = this.#highest.get(partition) ?? NO_BALLOT;
    const own = promises.of(partition);
    const { epoch, round } = termAfter(
      heard.epoch === placement.epoch && compareTerms(heard, own) > 0 ? heard : own,
      placement.epoch,
    );
    const term = { epoch, round: Math.max(round, this.#lowestRound) };
    const tenure = new Tenure(partition, term, owners.electorateOf(placement), clock.monotonicMs());
    const before = proposers.nameOf(partition);
    let isOver = false;
    const hear = (_: string, said: Heard): void => {
      if (isOver) return;
      isOver = true;
      deadline.cancel();
      if (said.kind === "agreed") this.#voteCount(tenure, placement, before !== undefined && before !== self, done);
      else done(ownRetryReason(self, said));
    };
    const askedAtMs = clock.monotonicMs();
    const deadline = deadlines.at(askedAtMs + owners.prepareMs, () => hear(self, SILENT));
    owners.prepare(self, partition, term, {
      hear: (_, said) => {
        pace.worked(askedAtMs);
        hear(self, said);
      },
    });
  }

  #voteCount(tenure: Tenure, { reads }: Placement, isTakeover: boolean, done: Waiter): void {
    const { environment, owners, slowMembers, stats } = this.#options;
    const { partition, term, electorate } = tenure;
    const waits: Cancel[] = [];
    const voteCount = new VoteCount([electorate.readers], ({ isWon, outrankedBy }) => {
      for (const cancel of waits) cancel();
      if (!isWon) {
        this.end(tenure, outrankedBy);
        return done(voteCount.retryReason);
      }
      stats.terms++;
      if (isTakeover) stats.takeovers++;
      this.#tenures.set(partition, tenure);
      done(tenure);
    });
    voteCount.onAgreed = (member) => tenure.promised.add(member);
    // Two owners that ask for the same term refuse each other, and the third decides between them. If that one is slow,
    // they stop waiting for it: either can win a higher term with the other's promise.
    voteCount.onOutranked = () => {
      for (const member of electorate.readers) {
        if (member === environment.self || !voteCount.awaits(member)) continue;
        const giveUp = (): void => voteCount.hear(member, SILENT);
        if (slowMembers.isSlow(member)) giveUp();
        else waits.push(slowMembers.whenBehind(member, giveUp));
      }
    };
    for (const member of electorate.readers) {
      if (member === environment.self) voteCount.hear(member, { kind: "agreed" });
      else if (reads.includes(member)) owners.prepare(member, partition, term, voteCount);
      else voteCount.hear(member, SILENT);
    }
  }
}
