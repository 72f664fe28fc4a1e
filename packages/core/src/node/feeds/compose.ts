/** Creates the parts of a node that links and subscriptions share: its change feeds, and access to their keys. */
import type { Scope } from "../../base/scope.js";
import type { Jobs } from "../jobs.js";
import type { FeedLosses } from "./feed-losses.js";
import { Majorities, type MajoritiesOptions } from "./majorities.js";
import { MemberCalls, type MemberCallsOptions } from "./member-calls.js";
import { Numbering, type NumberingOptions } from "./numbering.js";
import { OwnCopies, type CopyRequest, type OwnCopiesOptions } from "./own-copies.js";
import { OwnFeed, type OwnFeedOptions } from "./own-feed.js";

type Needed = NumberingOptions & OwnFeedOptions & OwnCopiesOptions & MemberCallsOptions & MajoritiesOptions;

interface Parts extends Omit<Needed, "tags" | "numbering" | "scope" | "memberCalls"> {
  readonly jobs: Jobs;
  readonly feedLosses: FeedLosses;
  readonly storage: Needed["storage"] & { readonly isStartUnrecorded: boolean };
}

interface OfNode extends Pick<NumberingOptions, "tags"> {
  readonly node: { canCoordinate(): boolean };
}

export interface FeedParts {
  /** The tasks that serve the followers' requests. */
  readonly scope: Scope;
  readonly ownFeed: OwnFeed;
  readonly ownCopies: OwnCopies;
  /** For a follower within this cluster. A link has its own, because its members must agree on its terms. */
  readonly majorities: Majorities;
  /** Whether this member has caught up with the others, and its start is on its disk. */
  readonly canServe: () => boolean;
  readonly start: () => void;
}

export function composeFeeds(parts: Parts, { node, tags }: OfNode): FeedParts {
  const { jobs, feedLosses } = parts;
  const scope = jobs.scope("feeds for links");
  let hasStarted = false;
  const canServe = (): boolean => hasStarted && !parts.storage.isStartUnrecorded && node.canCoordinate();
  const numbering = new Numbering({ ...parts, tags });
  const ownCopies = new OwnCopies({ ...parts, scope });
  const memberCalls = new MemberCalls<CopyRequest>(parts, (request, from, answer) =>
    ownCopies.handle(request, from, answer),
  );
  return {
    scope,
    ownFeed: new OwnFeed({ ...parts, numbering }),
    ownCopies,
    majorities: new Majorities({ ...parts, memberCalls }),
    canServe,
    start: () => {
      hasStarted = true;
      jobs.add("losses for links", feedLosses.run(canServe));
      jobs.add("numbering for links", numbering.run());
    },
  };
}
