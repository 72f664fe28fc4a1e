/**
 * Serves this member's change feed to the member that holds a link's connection, and records what the other site has
 * confirmed.
 */
import { Reader, Writer } from "../../base/bytes.js";
import type { Scope } from "../../base/scope.js";
import { seal, unseal } from "../../base/sealed.js";
import { wait, type Task } from "../../base/task.js";
import { bootOf } from "../../feeds/feed.js";
import { afterShowing, hasShown, readHistory, writeHistory, type FeedHistory } from "../../links/feed-history.js";
import { isBehind } from "../../links/release.js";
import type { MetaWrite, ReadOutcome, Storage } from "../../ports/storage.js";
import type { AskFeed, FeedSaid } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import { refusal } from "../feeds/member-calls.js";
import type { OwnFeed } from "../feeds/own-feed.js";
import type { SiteNames } from "../membership/site-names.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";
import type { LinkHolds } from "../tombstones/link-holds.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { LinkReports } from "./reports.js";

export interface FeedServiceOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly storage: Storage;
  readonly feedNumbers: FeedNumbers;
  readonly ownFeed: OwnFeed;
  readonly linked: LinkedBuckets;
  readonly linkHolds: LinkHolds;
  readonly reports: Pick<LinkReports, "syncedAtMs">;
  readonly siteNames: Pick<SiteNames, "hasSitesBehind">;
  readonly boot: { readonly isInQuestion: boolean };
  /**
   * A random number that this member drew when its process started. It is part of the cursors in this member's change
   * feed. If the other site later presents a cursor with a number that the member does not remember, the member runs on
   * an old copy of its data directory.
   */
  readonly mark: number;
}

const HISTORY = "feed-history";
/**
 * A member records how far it has served its change feed. A cursor from the other site beyond that point normally
 * proves that this whole site was restored to an earlier state. This write erases that record. It is for a member that
 * alone has lost data, which the other members still have, so that the link does not draw that conclusion.
 */
export const FORGET_FEED_HISTORY: MetaWrite = { name: HISTORY, value: Uint8Array.of(0) };

/**
 * After the first change, a request waits this long for further changes, so that a busy feed is not read one write at a
 * time.
 */
const GATHER_MS = 10;

export const NOT_AGREED = refusal("has other settings of the link or its buckets");

export class FeedService {
  readonly #options: FeedServiceOptions;
  #history: FeedHistory | undefined;

  constructor(options: FeedServiceOptions) {
    this.#options = options;
  }

  /**
   * Loads from disk how far this member has served its change feed in earlier starts, and up to which feed number each
   * link allows tombstones to be reaped. Until that is done, the member refuses to serve its change feed.
   */
  *load(): Task {
    const { environment, storage, linkHolds, feedNumbers } = this.#options;
    const { primitives } = environment;
    yield* wait<void>((done) => linkHolds.load(done));
    const outcome = yield* wait<ReadOutcome>((done) => storage.getMeta(HISTORY, done));
    const bytes = outcome.kind === "found" ? unseal(primitives, HISTORY, outcome.value) : undefined;
    const fromBoot = outcome.kind === "absent" ? 0 : bootOf(feedNumbers.end);
    this.#history = bytes === undefined ? { fromBoot, starts: [] } : readHistory(new Reader(primitives.text, bytes));
    // This member stores how far it has served its change feed in each of its starts, to check other sites' cursors
    // against that. The stored record is damaged, so overwrite it at once with an empty one that begins at the current
    // start. Otherwise the next start would find the damage again and begin anew, and cursors from the current start
    // could not be checked either.
    if (bytes === undefined && fromBoot > 0) storage.apply({ meta: this.#keep(this.#history) }, () => {});
  }

  handle(ask: AskFeed, answer: (message: Message) => void): void {
    const { scope } = this.#options;
    if (scope.isStopped) answer(refusal("is stopping"));
    else scope.start(this.#serve(ask), answer);
  }

  *#serve(ask: AskFeed): Task<Message> {
    const { linked, linkHolds, boot, ownFeed, reports, siteNames, mark } = this.#options;
    const link = linked.agreedOn(ask);
    const history = this.#history;
    if (link === undefined) return NOT_AGREED;
    if (history === undefined || boot.isInQuestion) return refusal("is starting");
    const saved = ask.feeds.map((feed) => feed.saved);
    if (!saved.every((cursor) => hasShown(history, cursor))) return this.#said("ahead");
    const hasForgotten = saved.some((cursor) => isBehind(linkHolds.releaseOf(link, cursor.bucket), cursor));
    if (hasForgotten) return this.#said("behind");
    if (ask.limit === 0) return this.#said("fits");

    for (const cursor of saved) linkHolds.confirm(link, cursor, ask.otherMs, ask.keepDeletesMs);
    // An expired document may be garbage collected only when the other site's edits from before its expiry have
    // arrived, because a concurrent edit can extend its life. So tell the garbage collector the time up to which both
    // sites have all of each other's writes (`syncedAtMs`). If the other site relays the writes of further sites, that
    // time says nothing about those. Then report 0, and leave it to that site to remove the expired documents.
    linkHolds.noteEdits(link, siteNames.hasSitesBehind(link) ? 0 : reports.syncedAtMs(link));
    const polled = yield* ownFeed.poll({
      feeds: ask.feeds.map(({ saved: { bucket }, after }) => ({ bucket, after })),
      limit: ask.limit,
      gatherMs: GATHER_MS,
      meta: (end) => this.#keep(afterShowing(this.#history as FeedHistory, { end, mark })),
    });
    if (polled.kind !== "polled") return polled;
    return { ...this.#said("fits"), pages: polled.pages, end: polled.end, waitedMs: polled.waitedMs };
  }

  /** Records how far the feed was served. Returns the write that the caller must make. */
  #keep(history: FeedHistory): MetaWrite[] {
    const { primitives } = this.#options.environment;
    const writer = new Writer(primitives.text);
    this.#history = history;
    writeHistory(writer, history);
    return [{ name: HISTORY, value: seal(primitives, HISTORY, writer.view()) }];
  }

  #said(verdict: FeedSaid["verdict"]): FeedSaid {
    const { environment, feedNumbers, mark } = this.#options;
    const steadyMs = Math.floor(environment.clock.monotonicMs() - feedNumbers.gaveUpAtMs);
    return { kind: "link-feed-said", verdict, pages: [], end: feedNumbers.end, mark, waitedMs: 0, steadyMs };
  }
}
