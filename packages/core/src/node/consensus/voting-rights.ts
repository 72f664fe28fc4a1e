/** Says in which partitions this node's promises and votes count: only where it can have lost none of them (I360). */
import { COPYING } from "../../ring/assignment.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { VotingRights } from "./api.js";

export interface OwnVotingRightsOptions {
  readonly environment: Pick<Environment, "self">;
  readonly placements: Pick<Placements, "of" | "isOwner" | "isSyncing">;
  /** Whether other members have confirmed that the data folder is not an old copy. */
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

  /** A new owner has lost nothing. Until it is filled it is no reader, so every vote needs a majority of the old owners too. */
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
