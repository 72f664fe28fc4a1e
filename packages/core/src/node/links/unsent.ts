/**
 * Counts this member's keys that the other site lacks, while a link has no connection. That works without the other
 * site, because the member that held the connection has stored a local copy of that site's position (I1064).
 */
import { IDLE, Signal, sleep, type Task } from "../../base/task.js";
import { feedName } from "../../feeds/feed.js";
import { isReadOnlyCaller, type SiteLink } from "../../links/link.js";
import type { Environment } from "../environment.js";
import { Tally, type OwnFeed } from "../feeds/own-feed.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { LinkReports } from "./reports.js";
import type { SavedPositions } from "./saved-positions.js";

export interface UnsentOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly linkFacts: LinkFacts;
  readonly linked: LinkedBuckets;
  readonly feedNumbers: FeedNumbers;
  readonly ownFeed: OwnFeed;
  readonly positions: SavedPositions;
  readonly reports: LinkReports;
}

const LOOK_MS = 500;
/**
 * While a link has no connection, this member repeatedly counts its keys that wait to be sent. The pause between two
 * counts is at least `factor` times as long as the last count took, plus `linkMs` for each link of this site.
 */
const REST = { factor: 10, linkMs: 50 };
/**
 * A member counts a disconnected link's unsent keys again even if nothing seems to have changed, at intervals that
 * double from `first` to `last`. The link may have been connected briefly without this member noticing, or that
 * connection's progress may have been saved only after the last count.
 */
const REPEAT_MS = { first: 1_000, last: 600_000 };

interface Counted {
  /**
   * A summary of what the last count of a link's unsent keys depended on: the end of this member's change feed, the
   * last contact with the other site, and the members that are up. When it changes, the keys are counted again.
   */
  readonly basis: string;
  readonly restUntilMs: number;
  readonly repeatMs: number;
  readonly repeatAtMs: number;
}

export class UnsentKeys {
  readonly #counted = new WeakMap<SiteLink, Counted>();

  constructor(readonly options: UnsentOptions) {}

  *run(canServe: () => boolean): Task {
    const { environment, linkFacts } = this.options;
    const changed = new Signal();
    linkFacts.listeners.add(() => changed.wake());
    for (;;) {
      yield* changed.until(IDLE, () => !linkFacts.isEmpty);
      yield* sleep(environment.clock, LOOK_MS, IDLE);
      const links = linkFacts.all();
      for (const link of links) if (canServe()) yield* this.#look(link, links.length);
    }
  }

  *#look(link: SiteLink, links: number): Task {
    const { environment, feedNumbers, membership, reports } = this.options;
    const { via, lastContactAtMs } = reports.view(link);
    if (via !== "") {
      this.#counted.delete(link);
      return reports.publishUnsent(link, undefined);
    }
    const up = membership.memberTable.members().filter(({ name }) => reports.isUp(name));
    const basis = `${feedNumbers.end} ${lastContactAtMs} ${up.map(({ name }) => name).join()}`;
    const known = this.#counted.get(link);
    const beganMs = environment.clock.monotonicMs();
    if (known !== undefined && beganMs < (known.basis === basis ? known.repeatAtMs : known.restUntilMs)) return;
    const keys = yield* this.#count(link);
    const nowMs = environment.clock.monotonicMs();
    const restUntilMs = nowMs + REST.factor * (nowMs - beganMs) + REST.linkMs * links;
    const repeatMs = known?.basis === basis ? Math.min(REPEAT_MS.last, 2 * known.repeatMs) : REPEAT_MS.first;
    this.#counted.set(link, { basis, restUntilMs, repeatMs, repeatAtMs: restUntilMs + repeatMs });
    if (keys !== undefined) reports.publishUnsent(link, keys);
  }

  /**
   * Counts this member's part of the keys that the link has not sent to the other site yet. Returns undefined if
   * counting is not possible now.
   */
  *#count(link: SiteLink): Task<number | undefined> {
    const { environment, ownFeed, linked, positions } = this.options;
    if (isReadOnlyCaller(link)) return 0;
    const sent = link.pairing && (yield* positions.read(link, "sent"));
    if (sent?.ok === false) return undefined;
    const cursors = new Map(sent?.value.cursors.map((cursor) => [feedName(cursor), cursor]));
    let keys = 0;
    for (const bucket of link.terms.buckets) {
      const cursor = cursors.get(feedName({ instance: environment.identity.instance, bucket }));
      const tally = new Tally(cursor, ({ id }) => linked.mayOffer(link, id));
      if ((yield* ownFeed.count(bucket, [tally])) === undefined) return undefined;
      keys += tally.keys;
    }
    return keys;
  }
}
