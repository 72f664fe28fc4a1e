/**
 * Tracks which member this node believes to be the proposer of each partition. A wrong guess costs time, but never
 * safety. When the proposer is unknown or has failed, all nodes try the owners in the same order, so that two owners
 * seldom compete for the role.
 */
import { compareTerms, type Term } from "../../consensus/ballot.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { VotingRights } from "./api.js";

export interface KnownProposersOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly slowMembers: Pick<SlowMembers, "isJudgedSlow" | "isSilent">;
  readonly placements: Pick<Placements, "of">;
  readonly votingRights: VotingRights;
}

interface Known {
  readonly name: string;
  readonly term: Term;
  readonly sinceMs: number;
}

/**
 * When another owner has been a partition's proposer for this long, the partition's first owner takes the role back,
 * because that is where clients send their requests.
 */
const RECLAIM_AFTER_MS = 5_000;
const NOBODY: readonly string[] = [];

export class KnownProposers {
  readonly #options: KnownProposersOptions;
  readonly #known = new Map<number, Known>();

  constructor(options: KnownProposersOptions) {
    this.#options = options;
  }

  /**
   * Records that the member `name` has asked for this term, or has proposed in it. It becomes the presumed proposer,
   * unless a higher term is already known.
   */
  saw(partition: number, name: string, term: Term): void {
    const known = this.#known.get(partition);
    const order = known === undefined ? 1 : compareTerms(term, known.term);
    if (order < 0 || (order === 0 && known?.name === name)) return;
    this.#known.set(partition, { name, term, sinceMs: this.#options.environment.clock.monotonicMs() });
  }

  /** Records that the member `name` has just run an operation for this node, and so is the partition's proposer. */
  served(partition: number, name: string): void {
    const { epoch } = this.#options.placements.of(partition);
    const known = this.#known.get(partition)?.term;
    this.saw(partition, name, known !== undefined && known.epoch >= epoch ? known : { epoch, round: 0 });
  }

  /**
   * The member that was last seen as the partition's proposer, or undefined if none was seen since the partition's
   * owners last changed.
   */
  nameOf(partition: number): string | undefined {
    const known = this.#known.get(partition);
    return known?.term.epoch === this.#options.placements.of(partition).epoch ? known.name : undefined;
  }

  /**
   * Chooses the member to which an operation on this partition is sent. `passed` lists the members that have already
   * failed to run it. Returns undefined if no owner is left to try.
   */
  choose(partition: number, passed: readonly string[] = NOBODY): string | undefined {
    const { self, clock } = this.#options.environment;
    const { reads } = this.#options.placements.of(partition);
    const name = this.nameOf(partition);
    const isDue =
      reads[0] === self &&
      name !== self &&
      clock.monotonicMs() - (this.#known.get(partition)?.sinceMs ?? 0) > RECLAIM_AFTER_MS;
    if (isDue && this.isFit(partition, self, passed)) return self;
    if (name !== undefined && this.isFit(partition, name, passed)) return name;
    const fit =
      reads.find((each) => this.isFit(partition, each, passed)) ??
      (name === undefined ? reads : [name, ...reads]).find((each) => this.#isAble(partition, each, passed));
    // As a last resort, send the operation to an untried owner that seems down or unable to propose. But if this node
    // is an owner itself, skip the owners that seem down: this node has already tried to become the proposer, and they
    // did not respond to its request for promises. They would not respond to the operation either. Nobody could then
    // tell whether they had run it, so the client would get an unknown outcome instead of a certain failure.
    const mayTry = (each: string): boolean =>
      !reads.includes(self) || (each !== self && this.#options.membership.seemsAlive(each));
    return fit ?? reads.find((each) => !passed.includes(each) && mayTry(each));
  }

  /**
   * Whether the member is a good choice as the partition's proposer: a reachable owner that is not in `passed`, and is
   * not slow. A slow owner proposes only if no other can. Otherwise another owner takes over each of its partitions,
   * with the first operation on that partition.
   */
  isFit(partition: number, name: string, passed: readonly string[]): boolean {
    return this.#isAble(partition, name, passed) && !this.#options.slowMembers.isJudgedSlow(name);
  }

  #isAble(partition: number, name: string, passed: readonly string[]): boolean {
    const { environment, membership, slowMembers, placements, votingRights } = this.#options;
    if (passed.includes(name) || !placements.of(partition).reads.includes(name)) return false;
    if (name === environment.self) return votingRights.mayPromise(partition);
    return membership.seemsAlive(name) && !slowMembers.isSilent(name);
  }
}
