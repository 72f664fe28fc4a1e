/** Creates the parts of a node that exchange states with other sites. */
import { Room } from "../../links/room.js";
import type { NodeApi } from "../api/api.js";
import type { FeedParts } from "../feeds/compose.js";
import { Majorities, type MajoritiesOptions } from "../feeds/majorities.js";
import { MemberCalls, type MemberCallsOptions } from "../feeds/member-calls.js";
import { CopyService, type CopyServiceOptions } from "./copy-service.js";
import { FeedService, type FeedServiceOptions } from "./feed-service.js";
import { LinkedBuckets } from "./linked-buckets.js";
import { Links, type LinksOptions } from "./links.js";
import { LinkReports, type ReportsOptions } from "./reports.js";
import { SavedPositions } from "./saved-positions.js";
import type { LinkRequest } from "./site-feeds.js";
import { UnsentKeys } from "./unsent.js";

/** What links need of the node's other parts. */
interface Parts
  extends
    ReportsOptions,
    Omit<MajoritiesOptions, "memberCalls">,
    Pick<FeedServiceOptions, "feedNumbers" | "linkHolds" | "boot">,
    Pick<CopyServiceOptions, "replica">,
    Pick<MemberCallsOptions, "peers">,
    Pick<LinksOptions, "jobs" | "siteNames" | "feedLosses" | "linkFacts" | "arrivalRules"> {
  readonly storage: FeedServiceOptions["storage"] & MemberCallsOptions["storage"];
}

interface OfNode extends Pick<FeedServiceOptions, "mark">, Pick<LinksOptions, "onQuorum" | "adopt"> {
  readonly node: Pick<NodeApi, "request" | "get" | "put">;
  readonly feeds: FeedParts;
}

export interface LinkingParts extends Pick<LinksOptions, "memberCalls" | "linked" | "reports" | "positions"> {
  readonly links: Links;
  readonly memoryBytes: () => number;
  readonly start: () => void;
  /**
   * Ends this member's connections to other sites. At shutdown it is called before the other jobs stop, so that another
   * member takes the links over while this one finishes its requests.
   */
  readonly disconnect: () => void;
}

export function composeLinks(parts: Parts, { node, feeds, ...ofNode }: OfNode): LinkingParts {
  const { environment, jobs } = parts;
  const { scope: feedScope, ownFeed, ownCopies, canServe } = feeds;
  const scope = jobs.scope("links");
  const linked = new LinkedBuckets(environment, parts.buckets, parts.linkFacts);
  const shared = { ...parts, ...ofNode, linked };
  const reports = new LinkReports(shared);
  const feedService = new FeedService({ ...shared, scope: feedScope, ownFeed, reports });
  const copyService = new CopyService({ ...shared, ownCopies });
  const memberCalls = new MemberCalls<LinkRequest>(parts, (request, from, answer) =>
    request.kind === "link-feed" ? feedService.handle(request, answer) : copyService.handle(request, from, answer),
  );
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
    memberCalls,
    linked,
    reports,
    positions,
    memoryBytes: () => sendingRoom.bytes + receivingRoom.bytes,
    start: () => {
      links.start();
      feedScope.start(feedService.load());
      jobs.add("unsent keys of links", new UnsentKeys({ ...shared, ownFeed, positions, reports }).run(canServe));
    },
    disconnect: () => scope.stop(),
  };
}
