/**
 * Which members a request asks and how many of them must reply: the owners of its partition, with `r` or `w` turned
 * into numbers (Dynamo §4.5).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import { neededReplies, readMajority } from "../../quorum/needed.js";
import type { WriteSet } from "../../quorum/put-accumulator.js";
import type { Placement } from "../../ring/placement.js";

export interface ReadQuorum {
  readonly epoch: number;
  readonly needed: number;
  readonly owners: readonly string[];
}

export interface WriteQuorum {
  readonly epoch: number;
  readonly sets: readonly WriteSet[];
}

/** The owners that a read asks, and how many of them must reply. `replicas` is the cluster's N. */
export function readQuorum(placement: Placement, r: QuorumArg, replicas: number): Outcome<ReadQuorum> {
  const { epoch, reads, readsRemoved } = placement;
  if (r === "quorum") return ok({ epoch, needed: readMajority(reads.length, readsRemoved), owners: reads });
  const needed = neededOf(r, reads.length, replicas, "r");
  return needed.ok ? ok({ epoch, needed: needed.value, owners: reads }) : needed;
}

/**
 * Caches the quorum for the default `w`, a majority, so that the writes of a partition need not compute it again. A
 * placement is immutable and belongs to one cluster, so an entry never goes out of date.
 */
const majorities = new WeakMap<Placement, Outcome<WriteQuorum>>();

/** While a partition changes owners there are two sets of them, and the write needs W members in each. */
export function writeQuorum(placement: Placement, w: QuorumArg, replicas: number): Outcome<WriteQuorum> {
  if (w !== "quorum") return setsOf(placement, w, replicas);
  let quorum = majorities.get(placement);
  if (quorum === undefined) majorities.set(placement, (quorum = setsOf(placement, w, replicas)));
  return quorum;
}

function setsOf({ epoch, writes }: Placement, w: QuorumArg, replicas: number): Outcome<WriteQuorum> {
  const sets: WriteSet[] = [];
  for (const members of writes) {
    const needed = neededOf(w, members.length, replicas, "w");
    if (!needed.ok) return needed;
    sets.push({ needed: needed.value, members });
  }
  return ok({ epoch, sets });
}

function neededOf(quorum: QuorumArg, members: number, replicas: number, name: "r" | "w"): Outcome<number> {
  const needed = neededReplies(quorum, replicas, members);
  switch (needed.kind) {
    case "needed":
      return ok(needed.count);
    case "above-n":
      return fail("bad-parameter", `${name}=${quorum} is above n: each key has ${replicas} replicas`);
    case "impossible": {
      const there = `${members} ${members === 1 ? "member" : "members"}`;
      const detail = `${name}=${quorum} needs ${needed.count} replicas and the cluster has ${there}; add members, or ask for fewer`;
      return fail("quorum-not-met", detail, "none", { needed: needed.count, received: 0, members });
    }
  }
}
