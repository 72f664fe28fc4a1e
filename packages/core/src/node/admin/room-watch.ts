/**
 * While this member's disk is full, asks the others whether theirs are, too (I251). A full member is not ready, so that
 * load balancers send writes elsewhere. When writes fail everywhere, that would only end reads and backups as well.
 */
import { majority } from "../../quorum/needed.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { Peers } from "../rpc/peers.js";

export interface RoomWatchOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly storage: WatchedStorage;
  /** Whether the node stops or has failed. */
  readonly hasEnded: () => boolean;
}

const LOOK_MS = 2_000;

export class RoomWatch {
  readonly #options: RoomWatchOptions;
  #isWatching = false;
  #isShortEverywhere = false;

  constructor(options: RoomWatchOptions) {
    this.#options = options;
    options.storage.onFull = () => {
      if (this.#isWatching) return;
      this.#isWatching = true;
      options.environment.clock.after(0, () => this.#look());
    };
  }

  /** Whether this member's disk is full, while enough others have room for a quorum of writes. */
  get shouldStepAside(): boolean {
    return this.#options.storage.isFull && !this.#isShortEverywhere;
  }

  #look(): void {
    const { environment, peers, membership, storage, hasEnded } = this.#options;
    const { self, clock, identity } = environment;
    if (hasEnded() || !storage.isFull) {
      this.#isWatching = this.#isShortEverywhere = false;
      return;
    }
    const names = membership.memberTable.members().map(({ name }) => name);
    const others = names.filter((name) => name !== self && membership.seemsAlive(name));
    const quorum = majority(Math.min(identity.replicas, names.length));
    const decide = (withRoom: number): void => {
      this.#isShortEverywhere = withRoom < quorum;
      if (!hasEnded()) clock.after(LOOK_MS, () => this.#look());
    };
    if (others.length < quorum) return decide(others.length);
    const hasRoom = (said: Message | { readonly kind: string }): boolean =>
      "faults" in said && !said.faults.some(({ kind, isLasting }) => kind === "disk-full" && isLasting);
    const deadlineAtMs = clock.monotonicMs() + LOOK_MS;
    peers.gather(
      others,
      { kind: "risk" },
      deadlineAtMs,
      () => {},
      (replies) => decide([...replies.values()].filter(hasRoom).length),
    );
  }
}
