/**
 * Creates the parts of a node that serve clients' reads and writes. Each part is given the dependencies that are
 * declared in the file collaborators.ts of its folder.
 */
import type { Outcome } from "../../base/failure.js";
import type { PutParts, ReadParts } from "../quorums/collaborators.js";
import { Coordinator } from "../requests/coordinator.js";
import { ConfirmedStates } from "../updates/functions/confirmed-states.js";
import { MergedUpdates } from "../updates/functions/merged-updates.js";
import { Intake } from "../requests/intake.js";
import { ReplicaService } from "../requests/replica-service.js";
import { RequestLog } from "../requests/request-log.js";
import { StableOwners } from "../fast-path/stable-owners.js";
import { FastWrites } from "../fast-path/fast-writes.js";
import { sharedStores } from "../fast-path/shared-stores.js";
import { SharedService } from "../fast-path/shared-service.js";
import type { NodeParts } from "./parts.js";

export interface RequestParts {
  readonly intake: Intake;
  readonly coordinator: Coordinator;
  readonly replicaService: ReplicaService;
  readonly sharedService: SharedService;
}

/**
 * Creates the parts that serve reads and writes. `refusal` returns the error with which all requests fail while this
 * node cannot serve any, and otherwise undefined.
 */
export function composeRequests(parts: NodeParts, refusal: () => Outcome<never> | undefined): RequestParts {
  const { self, settings, primitives, log, faults } = parts.environment;
  const { clock, storage, deadlines, budget, placements, fence } = parts;
  const { replica, states, stats, hints, overwritten, purges } = parts;
  const serving = {
    releases: parts.releases,
    journalCopies: parts.receipts.journalCopies,
    order: parts.order,
    entryCheck: parts.entryCheck,
    buckets: parts.buckets,
    settings,
    clock,
    primitives,
    placements,
    fence,
    replica,
    states,
    stats,
    hints,
    overwritten,
    purges,
  };
  const replicaService = new ReplicaService(serving, parts.jobs.scope("conflict lists"));
  const sharedService = new SharedService({ placements, fence, replica, states });
  const coordinator = coordinatorOf(parts, sharedService, replicaService, (timeoutMs, reply) =>
    intake.confirm(timeoutMs, reply),
  );
  parts.slowMembers.onSlow = (name) => coordinator.permits.collectFrom(name);
  const requestLog = new RequestLog({ self, clock, log, primitives, deadlines });
  const intake: Intake = new Intake({
    boot: parts.boot,
    clock,
    catchUp: parts.catchUp,
    settings,
    placements,
    budget,
    storage,
    requestLog,
    faults,
    refusal,
    hasLeft: () => parts.rebalancing.departure.isRemoved,
    portQueue: parts.network.portQueue,
  });
  return { intake, coordinator, replicaService, sharedService };
}

// The functions below build the objects through which the code for requests reaches its dependencies. They write out
// every field, instead of using a spread (`...parts`). Every request reads those objects, and V8 reads an object slowly
// if a spread created it.

function coordinatorOf(
  parts: NodeParts,
  sharedService: SharedService,
  replicaService: ReplicaService,
  confirm: Intake["confirm"],
): Coordinator {
  const { environment, deadlines, peers, membership, placements, buckets, replica, states, actors, attempts } = parts;
  const { self, identity, settings, clock, rng } = environment;
  const stableOwners = new StableOwners({ environment, membership, slowMembers: parts.slowMembers, placements });
  const { reading, putting } = driversOf(parts, stableOwners);
  const fastPath = { self, clock, calls: parts.calls, deadlines, replica, stableOwners, sharedService };
  const isFast = settings.fastPath;
  const fastWrites = isFast
    ? new FastWrites({
        self,
        actors,
        membership,
        buckets,
        replica,
        states,
        attempts,
        dotSearch: parts.receipts.dotSearch,
      })
    : undefined;
  const { fence, releases, slowMembers } = parts;
  const forwarding = {
    self,
    identity,
    clock,
    rng,
    deadlines,
    peers,
    membership,
    placements,
    fence,
    slowMembers,
  };
  const mergedUpdates = new MergedUpdates();
  replica.onJoined = (key, state) => mergedUpdates.met(key, state);
  const writing = {
    linkHolds: parts.linkHolds,
    self,
    identity,
    settings,
    clock,
    putting,
    fastWrites,
    attempts,
    dotSearch: parts.receipts.dotSearch,
    noEffect: parts.receipts.noEffect,
    releases,
    peers,
    membership,
    placements,
    buckets,
    replica,
    states,
    actors,
  };
  const { primitives } = environment;
  const running = {
    self,
    releases,
    settings,
    clock,
    primitives,
    putting,
    deadlines,
    peers,
    membership,
    placements,
    buckets,
    replica,
    replicaService,
    slowMembers,
    mergedUpdates,
    confirmedStates: new ConfirmedStates(),
    linkFacts: parts.linkFacts,
    dotSearch: parts.receipts.dotSearch,
    noEffect: parts.receipts.noEffect,
    states,
  };
  return new Coordinator({
    self,
    identity,
    settings,
    clock,
    reading,
    writing,
    running,
    consistent: {
      settings,
      clock,
      primitives,
      rng,
      membership,
      states,
      buckets: parts.buckets,
      registers: parts.registers,
    },
    forwarding,
    permitting: forwarding,
    fastPath,
    knownBuckets: parts.knownBuckets,
    confirm,
    siteNames: parts.siteNames,
    linkFacts: parts.linkFacts,
    releases,
    primitives,
    placements,
    membership,
    deadlines,
    buckets,
    replica,
    states,
  });
}

function driversOf(
  parts: NodeParts,
  stableOwners: StableOwners,
): { readonly reading: ReadParts; readonly putting: PutParts } {
  const { self, identity, settings, clock } = parts.environment;
  const { deadlines, epochs, peers, membership, placements, fence, buckets } = parts;
  const { replica, states, hints, readRepair, repairWaits } = parts;
  const calling = { clock, peers, placements, fence };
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
      fence,
      buckets,
      replica,
      states,
      deleted: parts.deleted,
      slowMembers: parts.slowMembers,
      readRepair,
      repairWaits,
    },
    putting: {
      self,
      identity,
      settings,
      clock,
      calling,
      deadlines,
      epochs,
      membership,
      placements,
      replica,
      hints,
      fence,
      stableOwners,
      notes: parts.tombstones.notes,
      stores: sharedStores(clock, parts.calls),
    },
  };
}
