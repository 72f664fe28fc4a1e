/**
 * Decides in which partitions this node may make promises and vote: only in those where it cannot have lost an earlier
 * promise or vote (I360).
 */
import { COPYING } from "../../ring/assignment.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { VotingRights } from "./api.js";

export interface OwnVotingRightsOptions {
  readonly environment: Pick<Environment, "self">;
  readonly placements: Pick<Placements, "of" | "isOwner" | "isSyncing">;
  /** Whether other members have confirmed that this node's data directory is not an old copy. */
  readonly isFolderConfirmed: () => boolean;
}

export class OwnVotingRights implements VotingRights {
  readonly #options: OwnVotingRightsOptions;

  constructor(options: OwnVotingRightsOptions) {
    this.#options = options;
  }

  mayPromise(partition: number): boolean {
    const { placements } = this.#options;
    return !placements.isSyncing(partition) && this.#isTrustedOwner(partition);
  }

  /**
   * Whether this node may vote in the partition. Its data directory must be confirmed not to be an old copy, and it
   * must be an owner that has all of the partition's data.
   *
   * The exception is a new owner, which may vote while it is still receiving the data, because it cannot have lost
   * earlier votes. That is safe: during the transfer, a state is chosen only if a majority of the old owners votes for
   * it too.
   */
  mayVote(partition: number): boolean {
    if (this.mayPromise(partition)) return true;
    const { environment, placements } = this.#options;
    const { phase, reads } = placements.of(partition);
    return phase === COPYING && !reads.includes(environment.self) && this.#isTrustedOwner(partition);
  }

  #isTrustedOwner(partition: number): boolean {
    const { placements, isFolderConfirmed } = this.#options;
    return isFolderConfirmed() && placements.isOwner(partition);
  }
}
