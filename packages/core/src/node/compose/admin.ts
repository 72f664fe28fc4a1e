/** Creates the parts of a node that serve operators: settings, changes of the membership, and reports about the whole cluster. */
import { AdminQuorum } from "../admin/admin-quorum.js";
import { BucketAdmin } from "../admin/bucket-admin.js";
import { Collections } from "../admin/collections.js";
import { Confirmations } from "../admin/confirmations.js";
import { DoorReports } from "../admin/door-reports.js";
import { Explainer } from "../admin/explainer.js";
import { MembershipAdmin } from "../admin/membership-admin.js";
import { Overview } from "../admin/overview.js";
import { RepairAdmin } from "../admin/repair-admin.js";
import { RiskReport } from "../admin/risk-report.js";
import { RoomWatch } from "../admin/room-watch.js";
import { Strays } from "../admin/strays.js";
import { TableAdmin } from "../admin/table-admin.js";
import { MembersHistory } from "../admin/value-history.js";
import { healthyFallbacks } from "../requests/fallbacks.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export interface AdminParts {
  readonly quorum: AdminQuorum;
  readonly confirmations: Confirmations;
  readonly bucketAdmin: BucketAdmin;
  readonly tableBuckets: TableAdmin;
  readonly explainer: Explainer;
  readonly overview: Overview;
  readonly membershipAdmin: MembershipAdmin;
  readonly repairAdmin: RepairAdmin;
  readonly doorReports: DoorReports;
  readonly valueHistory: MembersHistory;
  readonly riskReport: RiskReport;
  readonly roomWatch: RoomWatch;
}

interface OfNode {
  /** Runs before the deletion of a bucket is answered. */
  readonly afterDeletion: (bucket: string, done: () => void) => void;
  readonly lister: KeyLister;
  readonly hasEnded: () => boolean;
}

export function composeAdmin(
  parts: NodeParts,
  { intake, replicaService }: RequestParts,
  { afterDeletion, hasEnded, lister }: OfNode,
): AdminParts {
  const { environment, storage, peers, membership, placements, buckets, states, stats } = parts;
  const { rebalancing, reaper, handoff } = parts;
  const { antiEntropy, recordRepair } = parts.repair;
  const { facts, bucketSweeper: sweeper } = parts;
  const quorum = new AdminQuorum({ environment, facts, peers, membership, storage });
  environment.access.onQuorum = (make, reply, isUrgent) => {
    const refusal = intake.refusal();
    if (refusal === undefined) quorum.change(make, reply, { isUrgent });
    else reply(refusal);
  };
  const { self, clock } = environment;
  const confirmations = new Confirmations({ self, clock, catchUp: parts.catchUp, membership, quorum });
  intake.confirm = (timeoutMs, reply) => confirmations.confirm(timeoutMs, reply);
  environment.access.seemsCutOff = () => confirmations.seemsCutOff();
  const bucketAdmin = new BucketAdmin({
    environment,
    facts,
    peers,
    membership,
    buckets,
    linkFacts: parts.linkFacts,
    sweeper,
    quorum,
    lister,
  });
  const tableBuckets = new TableAdmin({
    ...{ facts, membership, buckets, quorum, intake, bucketAdmin },
    afterDeletion,
  });
  const explainer = new Explainer({
    environment,
    fence: parts.fence,
    peers,
    membership,
    placements,
    states,
    replicaService,
    fallbacksOf: (partition) => healthyFallbacks({ ...environment, membership, placements }, partition),
  });
  const overview = new Overview({
    environment,
    peers,
    membership,
    placements,
    replicaService,
    configured: () => buckets.configured(),
  });
  const repairAdmin = new RepairAdmin({ environment, peers, membership, antiEntropy });
  const linkedWithDead = (): string[] =>
    stats.bucketsWithDead(placements.owned).filter((bucket) => parts.linkFacts.of(bucket).length > 0);
  const doorReports = new DoorReports({ environment, peers, membership, order: parts.order, linkedWithDead });
  const valueHistory = new MembersHistory({ environment, peers, membership, placements, states, replicaService });
  const riskReport = new RiskReport({
    boot: parts.boot,
    order: parts.order,
    buckets,
    doorReports,
    strays: new Strays(parts),
    collections: new Collections(parts),
    rebalancing,
    environment,
    peers,
    membership,
    placements,
    handoff,
    reaper,
    antiEntropy,
    recordRepair,
    countConflicts: (timeoutMs, done) => overview.countConflicts(timeoutMs, done),
  });
  const membershipAdmin = new MembershipAdmin({
    environment,
    peers,
    membership,
    placements,
    transferService: rebalancing.transferService,
    buckets,
    quorum,
    rebalancing,
    riskReport,
  });
  const roomWatch = new RoomWatch({ environment, peers, membership, storage, hasEnded });
  return {
    ...{ bucketAdmin, tableBuckets, explainer, overview, membershipAdmin },
    ...{ repairAdmin, doorReports, valueHistory, riskReport, roomWatch, confirmations, quorum },
  };
}
