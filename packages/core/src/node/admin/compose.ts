/** Creates the parts of a node that serve operators: settings, changes of the membership, and reports about the whole cluster. */
import { waitFor } from "../../base/task.js";
import type { Reply } from "../api/api.js";
import type { LinkingParts } from "../links/compose.js";
import type { KeyLister } from "../lists/key-lister.js";
import { healthyFallbacks } from "../quorums/fallbacks.js";
import { AdminQuorum, type ChangeRules, type AdminQuorumOptions } from "./admin-quorum.js";
import { Admission, type AdmissionOptions } from "./admission.js";
import { BucketAdmin, type BucketAdminOptions } from "./bucket-admin.js";
import { Collections, type CollectionsOptions } from "./collections.js";
import { Confirmations, type ConfirmationsOptions } from "./confirmations.js";
import { DeletionExpiry } from "./deletion-expiry.js";
import { ApiReports, type ApiReportsOptions } from "./api-reports.js";
import { Explainer, type ExplainerOptions } from "./explainer.js";
import { LinkAdmin, type LinkAdminOptions } from "./link-admin.js";
import { LinkAdoption } from "./link-adoption.js";
import { MembershipAdmin, type MembershipAdminOptions } from "./membership-admin.js";
import { Overview, type OverviewOptions } from "./overview.js";
import { RepairAdmin } from "./repair-admin.js";
import { AdminRequests } from "./requests.js";
import { RiskReport, type RiskReportOptions } from "./risk-report.js";
import { RoomWatch, type RoomWatchOptions } from "./room-watch.js";
import { Strays, type StraysOptions } from "./strays.js";
import { TableAdmin } from "./table-admin.js";
import { PurgeSpread, type PurgeSpreadOptions } from "./purge-spread.js";
import { MembersHistory, type MembersHistoryOptions } from "./value-history.js";

type Options = AdminQuorumOptions &
  AdmissionOptions &
  BucketAdminOptions &
  CollectionsOptions &
  ConfirmationsOptions &
  ApiReportsOptions &
  ExplainerOptions &
  LinkAdminOptions &
  MembershipAdminOptions &
  OverviewOptions &
  RiskReportOptions &
  RoomWatchOptions &
  StraysOptions &
  PurgeSpreadOptions &
  MembersHistoryOptions;
type MadeHere =
  | "scope"
  | "requests"
  | "quorum"
  | "linkedWithDead"
  | "hasDead"
  | "fallbacksOf"
  | "overview"
  | "apiReports"
  | "strays"
  | "collections"
  | "riskReport"
  | "purgeSpread"
  | "adoption";
type OfLinks = "links" | "reports" | "positions";
type OfRequests = Pick<Options, "intake" | "replicaService">;
type OfRepair = Pick<Options, "antiEntropy" | "recordRepair">;

/** What administration needs of the node's other parts. */
type Parts = Omit<Options, MadeHere | OfLinks | keyof (OfRequests & OfRepair & OfNode)> & { readonly repair: OfRepair };

interface OfNode {
  /** Lets the APIs remove their own data about a deleted bucket, before the deletion is acknowledged. */
  readonly afterDeletion: (bucket: string, done: () => void) => void;
  readonly lister: KeyLister;
}

export type AdminParts = ReturnType<typeof composeAdmin>;

export function composeAdmin(parts: Parts, { intake, replicaService }: OfRequests, ofNode: OfNode) {
  const { environment, jobs, membership, placements, linkFacts, stats } = parts;
  const requests = new AdminRequests(jobs.scope("administrative requests"), intake);
  const { scope } = requests;
  const { antiEntropy, recordRepair } = parts.repair;
  const node = { ...parts, ...ofNode, antiEntropy, recordRepair, intake, replicaService, requests, scope };

  const quorum = new AdminQuorum(node);
  const confirmations = new Confirmations({ ...node, quorum });
  const bucketAdmin = new BucketAdmin({ ...node, quorum });
  const changing = { ...node, quorum, bucketAdmin };
  intake.confirm = (timeoutMs, reply) => requests.run(confirmations.confirm(timeoutMs), reply);
  environment.access.seemsCutOff = () => confirmations.seemsCutOff();
  environment.access.onQuorum = <T>(make: (done: Reply<T>) => void, reply: Reply<T>, rules: ChangeRules) =>
    requests.change(quorum.change<T>(waitFor("the disk", make), rules), reply);

  const overview = new Overview(node);
  const linkedWithDead = (): string[] =>
    stats.bucketsWithDead(placements.owned).filter((bucket) => linkFacts.of(bucket).length > 0);
  const hasDead = (bucket: string): boolean | undefined =>
    replicaService.isCounting() ? undefined : stats.bucketsWithDead(placements.owned).includes(bucket);
  const apiReports = new ApiReports({ ...node, linkedWithDead, hasDead });
  const strays = new Strays(node);
  const collections = new Collections(node);
  const riskReport = new RiskReport({ ...node, apiReports, overview, strays, collections });
  const fallbacksOf = (partition: number): readonly string[] =>
    healthyFallbacks({ ...environment, membership, placements }, partition);
  const roomWatch = new RoomWatch(node);
  const purgeSpread = new PurgeSpread(node);

  return {
    requests,
    quorum,
    confirmations,
    bucketAdmin,
    overview,
    apiReports,
    riskReport,
    roomWatch,
    admission: new Admission(node),
    tableBuckets: new TableAdmin(changing),
    membershipAdmin: new MembershipAdmin({ ...changing, riskReport }),
    repairAdmin: new RepairAdmin(node),
    explainer: new Explainer({ ...node, fallbacksOf }),
    valueHistory: new MembersHistory({ ...node, purgeSpread }),
    /**
     * Runs `make`, which publishes facts, as an administrative change: `reply` is called once a majority of the members
     * has those facts, or that has failed. A link to another site uses this to change its own facts while the two sites
     * connect.
     */
    onQuorum<T>(make: (done: Reply<T>) => void, reply: Reply<T>): void {
      requests.run(quorum.change<T>(waitFor("the change of a link", make)), reply, "unknown");
    },
    /**
     * Creates the operator's functions for links to other sites. This is a separate step because of a circular
     * dependency: those functions need the objects that run the links, which in turn need `onQuorum` from here.
     */
    administerLinks({ links, linked, reports, positions }: LinkingParts): LinkAdmin {
      riskReport.links = () => links.list();
      const adoption = new LinkAdoption({ ...changing, overview, linked });
      return new LinkAdmin({ ...changing, adoption, apiReports, links, reports, positions });
    },
    start(): void {
      new DeletionExpiry(changing).start(jobs.scope("expiry of bucket deletions"));
      jobs.add("full disk watch", roomWatch.run());
      jobs.add("purges", purgeSpread.run());
    },
  };
}
