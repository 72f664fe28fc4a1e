/** Creates the parts of a node that exchange states with other sites. */
import { ArrivalRules } from "../../links/arrival.js";
import { Room } from "../../links/room.js";
import { LinkAdmin } from "../admin/link-admin.js";
import { LinkAdoption } from "../admin/link-adoption.js";
import type { NodeApi } from "../api/api.js";
import { CopyService } from "../links/copy-service.js";
import { FeedService } from "../links/feed-service.js";
import { LinkedBuckets } from "../links/linked-buckets.js";
import { Links } from "../links/links.js";
import { Majorities } from "../links/majorities.js";
import { MemberCalls } from "../links/member-calls.js";
import { Numbering } from "../links/numbering.js";
import { LinkReports } from "../links/reports.js";
import { SavedPositions } from "../links/saved-positions.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { AdminParts } from "./admin.js";
import type { NodeOptions } from "./node-options.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export interface LinkingParts {
  readonly links: Links;
  readonly linkAdmin: LinkAdmin;
  readonly memberCalls: MemberCalls;
  readonly memoryBytes: () => number;
  readonly start: () => void;
}

export function composeLinks(
  parts: NodeParts,
  {
    quorum,
    bucketAdmin,
    riskReport,
    lister,
    overview,
    intake,
  }: AdminParts & RequestParts & { readonly lister: KeyLister },
  { tags, start: mark }: NodeOptions,
  node: NodeApi & { canCoordinate(): boolean },
): LinkingParts {
  const { environment, storage, facts, peers, membership, placements, buckets, replica, states, stats, linkFacts } =
    parts;
  const { order, feedNumbers, linkHolds, boot, fence, epochs, releases } = parts;
  const linked = new LinkedBuckets(environment, buckets, linkFacts);
  const shared = { environment, storage, membership, placements, buckets, replica, states, stats, linkFacts, linked };
  const numbering = new Numbering({ ...shared, tags });
  const feedService = new FeedService({ ...shared, order, feedNumbers, linkHolds, boot, numbering, mark });
  const arrivalRules = new ArrivalRules(environment.primitives.text, environment.settings.siblingsMax);
  const memberCalls = new MemberCalls({
    ...shared,
    peers,
    feedService,
    copyService: new CopyService({ ...shared, fence, arrivalRules }),
  });
  const [reports, positions] = [
    new LinkReports({ ...shared, facts }),
    new SavedPositions(environment, states, node, placements),
  ];
  const half = environment.settings.linkBytesMax / 2;
  const [sendingRoom, receivingRoom] = [new Room(half), new Room(half)];
  const adoption = new LinkAdoption({ ...shared, bucketAdmin, overview, lister });
  const links = new Links({
    ...{ ...shared, epochs, memberCalls, reports, positions, sendingRoom, receivingRoom, arrivalRules },
    majorities: new Majorities({ ...shared, memberCalls }),
    losses: parts.linkLosses,
    siteNames: parts.siteNames,
    canServe: () => node.canCoordinate(),
    onQuorum: (make, reply) => quorum.change(make, reply),
    adopt: (link, greeting, reply) => adoption.adopt(link, greeting, reply),
  });
  riskReport.links = () => links.list();
  parts.linkLosses.canServe = () => node.canCoordinate();
  const jobs = [parts.linkLosses, numbering, feedService, links];
  parts.laterJobs.push(...jobs);
  return {
    links,
    memberCalls,
    linkAdmin: new LinkAdmin({
      ...shared,
      releases,
      quorum,
      lister,
      links,
      reports,
      positions,
      facts,
      intake,
      adoption,
    }),
    memoryBytes: () => sendingRoom.bytes + receivingRoom.bytes,
    start: () => jobs.forEach((job) => job.start()),
  };
}
