/** Creates the parts of a node that serve clients, and gives each what requests/collaborators.ts lists for it. */
import type { Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { PutParts, ReadParts } from "../requests/collaborators.js";
import { Coordinator } from "../requests/coordinator.js";
import { Intake } from "../requests/intake.js";
import { KeyLister } from "../requests/key-lister.js";
import { ReplicaService } from "../requests/replica-service.js";
import { RequestLog } from "../requests/request-log.js";
import { RepairWaits } from "../rpc/repair-waits.js";
import { OwnersAtRest } from "../short-way/owners-at-rest.js";
import { ShortBatches } from "../short-way/short-batches.js";
import { ShortService } from "../short-way/short-service.js";
import { ShortWrites, type ShortWritesOptions } from "../short-way/short-writes.js";
import type { NodeParts } from "./parts.js";

export interface RequestParts {
  readonly intake: Intake;
  readonly coordinator: Coordinator;
  readonly replicaService: ReplicaService;
  readonly shortService: ShortService;
  readonly lister: KeyLister;
}

/** `refusal` returns the error for requests while this node can't serve any. */
export function composeRequests(parts: NodeParts, refusal: () => Outcome<never> | undefined): RequestParts {
  const { self, identity, settings, primitives, log, faults, injectedBugs } = parts.environment;
  const { clock, storage, deadlines, budget, peers, membership, placements, assignments } = parts;
  const { replica, states, stats, hints, overwritten } = parts;
  const replicaService = new ReplicaService({
    settings,
    clock,
    primitives,
    injectedBugs,
    placements,
    assignments,
    replica,
    states,
    deleted: parts.deleted,
    stats,
    hints,
    overwritten,
  });
  const shortService = new ShortService({ placements, assignments, replica, states });
  const coordinator = coordinatorOf(parts, shortService);
  const requestLog = new RequestLog({ self, clock, log, primitives, deadlines });
  const intake = new Intake({
    clock,
    catchUp: parts.catchUp,
    settings,
    placements,
    budget,
    storage,
    requestLog,
    faults,
    refusal,
  });
  const listing = { self, identity, clock, primitives, peers, membership, placements };
  const lister = new KeyLister(listing, replicaService, (id, deadlineAtMs, done) => {
    const request = intake.request(id, { door: "node", timeoutMs: deadlineAtMs - clock.monotonicMs() });
    coordinator.isLive(request, (outcome) => {
      done(outcome);
      request.leave();
    });
  });
  return { intake, coordinator, replicaService, shortService, lister };
}

// The objects below are written field by field: every request reads them, and V8 reads an object slowly if a spread created it.

function coordinatorOf(parts: NodeParts, shortService: ShortService): Coordinator {
  const { environment, deadlines, peers, membership, placements, buckets, replica, states, actors } = parts;
  const { self, identity, settings, clock, rng, injectedBugs } = environment;
  const { reading, putting } = generalWayOf(parts);
  const shortWay = shortWayOf(parts, shortService);
  const shortWrites = new ShortWrites(shortWay);
  const shortBatches = new ShortBatches({ ...shortWay, environment, placements, shortWrites });
  const forwarding = { self, clock, rng, deadlines, peers, membership };
  const writing = {
    self,
    identity,
    settings,
    clock,
    injectedBugs,
    reading,
    putting,
    shortWrites,
    peers,
    membership,
    placements,
    buckets,
    replica,
    states,
    actors,
  };
  return new Coordinator({
    self,
    identity,
    settings,
    clock,
    injectedBugs,
    reading,
    writing,
    forwarding,
    shortWay,
    shortBatches,
    membership,
    deadlines,
    buckets,
    replica,
    states,
  });
}

function generalWayOf(parts: NodeParts): { readonly reading: ReadParts; readonly putting: PutParts } {
  const { self, identity, settings, clock, primitives, injectedBugs } = parts.environment;
  const { deadlines, epochs, peers, membership, placements, assignments, buckets } = parts;
  const { replica, states, hints, readRepair } = parts;
  const { assignmentSync } = parts.rebalancing;
  const repairWaits = new RepairWaits(limits.readRepairBytesMax);
  const calling = { clock, primitives, peers, placements, assignments, assignmentSync };
  return {
    reading: {
      self,
      identity,
      settings,
      clock,
      calling,
      deadlines,
      epochs,
      membership,
      placements,
      assignments,
      buckets,
      replica,
      states,
      deleted: parts.deleted,
      readRepair,
      repairWaits,
    },
    putting: {
      self,
      identity,
      settings,
      clock,
      injectedBugs,
      calling,
      deadlines,
      epochs,
      membership,
      placements,
      replica,
      hints,
    },
  };
}

function shortWayOf(parts: NodeParts, shortService: ShortService): ShortWritesOptions {
  const { environment, calls, deadlines, epochs, membership, placements, buckets } = parts;
  const { replica, states, hints, actors } = parts;
  const { self, clock } = environment;
  const ownersAtRest = new OwnersAtRest({ environment, membership, placements });
  return {
    self,
    clock,
    calls,
    deadlines,
    replica,
    ownersAtRest,
    shortService,
    states,
    hints,
    epochs,
    actors,
    membership,
    buckets,
  };
}
