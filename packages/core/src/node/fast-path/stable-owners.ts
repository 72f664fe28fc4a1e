/**
 * Decides which requests may share messages, and take the fast path: this node owns the partition, and its owners are
 * not changing.
 */
import { STABLE } from "../../ring/assignment.js";
import type { Placement } from "../../ring/placement.js";
import type { Request } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import { OtherOwner } from "../rpc/shared-calls.js";

interface Known {
  /**
   * The other owners in this placement. Undefined if the owners are changing, or if this node is not one of them, since
   * requests cannot take the fast path then.
   */
  readonly others: readonly OtherOwner[] | undefined;
}

/**
 * For how long the result of checking whether another owner is alive is cached. If that owner dies meanwhile, a request
 * merely gets no reply from it, which it must handle anyway.
 */
const VALID_MS = 50;

export interface StableOwnersOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly slowMembers: Pick<SlowMembers, "of">;
  readonly placements: Placements;
}

export class StableOwners {
  readonly #options: StableOwnersOptions;
  readonly #known = new WeakMap<Placement, Known>();
  readonly #members = new Map<string, OtherOwner>();
  readonly #isOpen: boolean;

  constructor(options: StableOwnersOptions) {
    this.#options = options;
    this.#isOpen = options.environment.settings.fastPath;
  }

  /**
   * Returns the key's other owners, including those that seem down. Returns undefined if the request cannot use shared
   * messages, and must send each owner a message of its own.
   */
  othersOf({ key, placement }: Pick<Request, "key" | "placement">, nowMs: number): readonly OtherOwner[] | undefined {
    const { partition } = key;
    // `placement` has the owners from when the request was created. The request may have waited since, so check that
    // they are still the partition's owners.
    if (!this.#isOpen || this.#options.placements.of(partition) !== placement) return undefined;
    let known = this.#known.get(placement);
    if (known === undefined) {
      known = { others: this.#othersIn(placement) };
      this.#known.set(placement, known);
    }
    const { others } = known;
    if (others === undefined) return undefined;
    for (const other of others) {
      if (nowMs - other.checkedAtMs >= VALID_MS) this.#check(other, nowMs);
      if (other.address === "") return undefined;
    }
    return others;
  }

  #othersIn({ phase, all, reads }: Placement): readonly OtherOwner[] | undefined {
    const { self } = this.#options.environment;
    if (phase !== STABLE || all.length !== reads.length || !all.includes(self)) return undefined;
    return all.filter((name) => name !== self).map((name) => this.#memberOf(name));
  }

  #memberOf(name: string): OtherOwner {
    const known = this.#members.get(name);
    if (known !== undefined) return known;
    const member = new OtherOwner(name, this.#options.slowMembers.of(name));
    this.#members.set(name, member);
    return member;
  }

  #check(other: OtherOwner, nowMs: number): void {
    const { membership } = this.#options;
    other.update(membership.memberTable.callee(other.name), membership.seemsAlive(other.name), nowMs);
  }
}
