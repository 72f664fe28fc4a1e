/**
 * Whom this node takes for the proposer of each partition. A wrong guess costs time, but no safety. All nodes fall back
 * on the same order of owners, so that they seldom make two of them compete.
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
  readonly slowMembers: Pick<SlowMembers, "isSlow" | "isSilent">;
  readonly placements: Pick<Placements, "of">;
  readonly votingRights: VotingRights;
}

interface Known {
  readonly name: string;
  readonly term: Term;
  readonly sinceMs: number;
}

/** After this time the first owner takes a partition back, because clients send their requests to it. */
const RECLAIM_AFTER_MS = 5_000;
const NOBODY: readonly string[] = [];

export class KnownProposers {
  readonly #options: KnownProposersOptions;
  readonly #known = new Map<number, Known>();

  constructor(options: KnownProposersOptions) {
    this.#options = options;
  }

  /** `name` has asked for this term, or proposes in it. */
  saw(partition: number, name: string, term: Term): void {
    const known = this.#known.get(partition);
    const order = known === undefined ? 1 : compareTerms(term, known.term);
    if (order < 0 || (order === 0 && known?.name === name)) return;
    this.#known.set(partition, { name, term, sinceMs: this.#options.environment.clock.monotonicMs() });
  }

  /** `name` has run an operation for this node. */
  served(partition: number, name: string): void {
    const { epoch } = this.#options.placements.of(partition);
    const known = this.#known.get(partition)?.term;
    this.saw(partition, name, known !== undefined && known.epoch >= epoch ? known : { epoch, round: 0 });
  }

  /** The member that was last seen to propose in the present epoch. */
  nameOf(partition: number): string | undefined {
    const known = this.#known.get(partition);
    return known?.term.epoch === this.#options.placements.of(partition).epoch ? known.name : undefined;
  }

  /** Whom to give an operation. `passed`: members that have failed with it. Undefined if all owners have. */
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
    // An owner has asked those that seem down for their promise. Sending them the operation would only make its outcome unknown.
    const mayTry = (each: string): boolean =>
      !reads.includes(self) || (each !== self && this.#options.membership.seemsAlive(each));
    return fit ?? reads.find((each) => !passed.includes(each) && mayTry(each));
  }

  /** A slow owner proposes only if no prompt one can. Any other takes its partitions over, with the first operation for each. */
  isFit(partition: number, name: string, passed: readonly string[]): boolean {
    return this.#isAble(partition, name, passed) && !this.#options.slowMembers.isSlow(name);
  }

  #isAble(partition: number, name: string, passed: readonly string[]): boolean {
    const { environment, membership, slowMembers, placements, votingRights } = this.#options;
    if (passed.includes(name) || !placements.of(partition).reads.includes(name)) return false;
    if (name === environment.self) return votingRights.mayPromise(partition);
    return membership.seemsAlive(name) && !slowMembers.isSilent(name);
  }
}
