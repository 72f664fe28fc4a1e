/** Creates the parts of a node that exchange states with other sites. */
import { ArrivalRules } from "../../links/arrival.js";
import { Room } from "../../links/room.js";
import type { NodeApi } from "../api/api.js";
import { CopyService, type CopyServiceOptions } from "./copy-service.js";
import { FeedService, type FeedServiceOptions } from "./feed-service.js";
import { LinkedBuckets } from "./linked-buckets.js";
import { Links, type LinksOptions } from "./links.js";
import { Majorities } from "./majorities.js";
import { MemberCalls, type MemberCallsOptions } from "./member-calls.js";
import { Numbering, type NumberingOptions } from "./numbering.js";
import { OwnFeed, type OwnFeedOptions } from "./own-feed.js";
import { LinkReports, type ReportsOptions } from "./reports.js";
import { SavedPositions } from "./saved-positions.js";
import { UnsentKeys } from "./unsent.js";

/** What links need of the node's other parts. */
interface Parts
  extends
    Omit<NumberingOptions, "tags">,
    ReportsOptions,
    Pick<OwnFeedOptions, "order">,
    Pick<FeedServiceOptions, "feedNumbers" | "linkHolds" | "boot">,
    Pick<CopyServiceOptions, "placements" | "fence" | "states">,
    Pick<MemberCallsOptions, "peers">,
    Pick<LinksOptions, "jobs" | "epochs" | "siteNames" | "feedLosses" | "linkFacts"> {
  readonly storage: NumberingOptions["storage"] & MemberCallsOptions["storage"];
}

interface OfNode
  extends Pick<NumberingOptions, "tags">, Pick<FeedServiceOptions, "mark">, Pick<LinksOptions, "onQuorum" | "adopt"> {
  readonly node: Pick<NodeApi, "request" | "get" | "put"> & { canCoordinate(): boolean };
}

export interface LinkingParts extends Pick<LinksOptions, "memberCalls" | "linked" | "reports" | "positions"> {
  readonly links: Links;
  readonly ownFeed: OwnFeed;
  readonly majorities: Majorities;
  /** Whether this member has caught up with the others, and its start is on its disk. */
  readonly canServe: () => boolean;
  readonly memoryBytes: () => number;
  readonly start: () => void;
  /**
   * Ends this member's connections to other sites. At shutdown it is called before the other jobs stop, so that another
   * member takes the links over while this one finishes its requests.
   */
  readonly disconnect: () => void;
}

export function composeLinks(parts: Parts, { node, ...ofNode }: OfNode): LinkingParts {
  const { environment, jobs, feedLosses } = parts;
  const scope = jobs.scope("links");
  const feedScope = jobs.scope("feeds for links");
  let hasStarted = false;
  const canServe = (): boolean => hasStarted && !parts.storage.isStartUnrecorded && node.canCoordinate();
  const linked = new LinkedBuckets(environment, parts.buckets, parts.linkFacts);
  const arrivalRules = new ArrivalRules(environment.primitives.text, environment.settings.siblingsMax);
  const shared = { ...parts, ...ofNode, linked, arrivalRules };
  const numbering = new Numbering(shared);
  const reports = new LinkReports(shared);
  const ownFeed = new OwnFeed({ ...shared, numbering });
  const feedService = new FeedService({ ...shared, scope: feedScope, ownFeed, reports });
  const memberCalls = new MemberCalls({
    ...shared,
    scope: feedScope,
    feedService,
    copyService: new CopyService(shared),
  });
  const majorities = new Majorities({ ...shared, memberCalls });
  const positions = new SavedPositions(environment, feedScope, parts.states, node, parts.placements);
  const half = environment.settings.linkBytesMax / 2;
  const sendingRoom = new Room(half, environment.clock);
  const receivingRoom = new Room(half, environment.clock);
  const links = new Links({
    ...shared,
    scope,
    canServe,
    memberCalls,
    majorities,
    reports,
    positions,
    sendingRoom,
    receivingRoom,
  });
  return {
    links,
    ownFeed,
    majorities,
    canServe,
    memberCalls,
    linked,
    reports,
    positions,
    memoryBytes: () => sendingRoom.bytes + receivingRoom.bytes,
    start: () => {
      hasStarted = true;
      links.start();
      jobs.add("losses for links", feedLosses.run(canServe));
      jobs.add("numbering for links", numbering.run());
      jobs.add("feeds for links", feedService.load());
      jobs.add("unsent keys of links", new UnsentKeys({ ...shared, ownFeed, positions, reports }).run(canServe));
    },
    disconnect: () => scope.stop(),
  };
}
