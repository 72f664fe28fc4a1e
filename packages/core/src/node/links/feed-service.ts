/** Shows this member's feed to the member that holds a link's connection, and notes what the other site has confirmed. */
import { Reader, Writer } from "../../base/bytes.js";
import { fail } from "../../base/failure.js";
import { countedAs, idPrefixOf } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import { seal, unseal } from "../../base/sealed.js";
import { afterShowing, hasShown, readHistory, writeHistory, type FeedHistory } from "../../links/feed-history.js";
import { bootOf, type FeedEntry, type FeedNumber } from "../../links/feed.js";
import { isBehind } from "../../links/release.js";
import { feedIn, feedSpan } from "../../ordering/feed-entries.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import type { AskFeed, FeedPage, FeedSaid } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { OwnOrder } from "../order/own-order.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { LinkHolds } from "../tombstones/link-holds.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import type { Numbering } from "./numbering.js";

export interface FeedServiceOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  readonly order: OwnOrder;
  readonly stats: PartitionStats;
  readonly buckets: Buckets;
  readonly feedNumbers: FeedNumbers;
  readonly numbering: Numbering;
  readonly linked: LinkedBuckets;
  readonly linkHolds: LinkHolds;
  readonly boot: { readonly isInQuestion: boolean };
  /** The random number of this start. */
  readonly mark: number;
}

type Answer = (message: Message) => void;

const HISTORY = "feed-history";
/** For a member that has lost data which the other members still have. Its site is not rolled back by that. */
export const FORGET_FEED_HISTORY: MetaWrite = { name: HISTORY, value: Uint8Array.of(0) };

/** How long a question waits for a change. */
export const FEED_WAIT_MS = 1_000;
/** And then for further ones, so that a busy feed is not read write by write. */
const GATHER_MS = 10;

export const NOT_AGREED = refusal("has other settings of the link or its buckets");

export class FeedService {
  readonly #options: FeedServiceOptions;
  #history: FeedHistory | undefined;
  #isStopped = false;

  constructor(options: FeedServiceOptions) {
    this.#options = options;
  }

  start(): void {
    const { environment, storage, linkHolds, feedNumbers } = this.#options;
    const { primitives } = environment;
    linkHolds.load(() =>
      storage.getMeta(HISTORY, (outcome) => {
        const bytes = outcome.kind === "found" ? unseal(primitives, HISTORY, outcome.value) : undefined;
        const fromBoot = outcome.kind === "absent" ? 0 : bootOf(feedNumbers.end);
        this.#history =
          bytes === undefined ? { fromBoot, starts: [] } : readHistory(new Reader(primitives.text, bytes));
        // Otherwise each further start would forget its predecessors too.
        if (bytes === undefined && fromBoot > 0) this.#keep(this.#history, () => {});
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
  }

  handle(ask: AskFeed, answer: Answer): void {
    const { environment, linked, linkHolds, boot } = this.#options;
    const [link, history] = [linked.agreedOn(ask), this.#history];
    if (link === undefined) return answer(NOT_AGREED);
    if (history === undefined || boot.isInQuestion) return answer(refusal("is starting"));
    const saved = ask.feeds.map((feed) => feed.saved);
    const { injectedBugs } = environment;
    if (!saved.every((cursor) => hasShown(history, cursor)) && !injectedBugs.has("position-ahead-accepted"))
      return answer(this.#said("ahead"));
    const hasForgotten = saved.some((cursor) => isBehind(linkHolds.releaseOf(link, cursor.bucket), cursor));
    if (hasForgotten && !injectedBugs.has("position-behind-accepted")) return answer(this.#said("behind"));
    if (ask.limit === 0) return answer(this.#said("fits"));

    for (const cursor of saved) linkHolds.confirm(link, cursor, ask.otherMs, ask.keepDeletesMs);
    const askedMs = environment.clock.monotonicMs();
    const { end } = this.#options.feedNumbers;
    this.#read(ask, askedMs, (said) => {
      if (said.kind !== "link-feed-said" || said.pages.some(({ entries }) => entries.length > 0)) answer(said);
      else this.#wait(ask, end, () => this.#read(ask, askedMs, answer));
    });
  }

  #wait({ feeds }: AskFeed, end: FeedNumber, run: () => void): void {
    const { environment, feedNumbers } = this.#options;
    const wake = (): void => {
      cancel();
      feedNumbers.listeners.delete(hear);
      environment.clock.after(GATHER_MS, run);
    };
    const hear = (bucket: string): unknown => feeds.some(({ saved }) => saved.bucket === bucket) && wake();
    const cancel = environment.clock.after(FEED_WAIT_MS, wake);
    if (feedNumbers.end === end) feedNumbers.listeners.add(hear);
    else wake();
  }

  #read({ feeds, limit }: AskFeed, askedMs: number, answer: Answer): void {
    const { environment, replica } = this.#options;
    if (this.#isStopped) return answer(refusal("is stopping"));
    const [{ setbacks }, waitedMs] = [replica.writer, Math.floor(environment.clock.monotonicMs() - askedMs)];
    const pages: FeedPage[] = [];
    let left = limit;
    const work = ({ saved, after }: AskFeed["feeds"][number], next: () => void): void =>
      // Each later bucket keeps a share, so that a busy one cannot hold it up.
      this.#page(saved.bucket, after, Math.max(1, left >> (pages.length + 1 < feeds.length ? 1 : 0)), (page) => {
        if (page === undefined) return answer(refusal("is building its order"));
        pages.push(page);
        left -= page.entries.length;
        next();
      });
    inSeries(feeds, work, () => {
      const said = { ...this.#said("fits"), pages, waitedMs };
      if (replica.writer.setbacks !== setbacks) answer(DISK_FULL);
      else if (left === limit) answer(said);
      else this.#afterFlush(said, answer);
    });
  }

  /** A key that changes during the read moves behind its end, so such changes are added. */
  #page(bucket: string, after: FeedNumber, limit: number, done: (page: FeedPage | undefined) => void): void {
    const { environment, order, stats, buckets, feedNumbers, numbering } = this.#options;
    const [kind, isNumbered] = [buckets.kindOf(bucket), numbering.isDone(bucket)];
    const prefix = idPrefixOf(environment.primitives, bucket, "", kind);
    const meanwhile: FeedEntry[] = [];
    const hear = (changed: string, entry: FeedEntry): void => {
      if (changed === bucket && meanwhile.length < limit && !buckets.isStray(entry.id))
        meanwhile.push({ ...entry, id: entry.id.slice() });
    };
    feedNumbers.listeners.add(hear);
    order.read(order.base, feedSpan(prefix, after, feedNumbers.end), limit, (found) => {
      feedNumbers.listeners.delete(hear);
      const entries = found && [...found.map(feedIn), ...meanwhile].slice(0, limit);
      const hasMore = entries?.length === limit || !isNumbered;
      const keys = hasMore ? stats.liveByBucket(() => true).get(countedAs(bucket, kind)) : 0;
      done(entries && { entries, hasMore, keys: Math.max(0, keys ?? 0) });
    });
  }

  /** A crash would bring back the entries that these have replaced, behind the reader's cursor (I645). */
  #afterFlush(said: FeedSaid, answer: Answer): void {
    const history = afterShowing(this.#history as FeedHistory, { end: said.end, mark: said.mark });
    const isEarly = this.#options.environment.injectedBugs.has("page-before-flush");
    this.#keep(history, (error) => isEarly || answer(error === undefined ? said : DISK_FULL));
    if (isEarly) answer(said);
  }

  #keep(history: FeedHistory, done: (error: unknown) => void): void {
    const { environment, storage } = this.#options;
    const writer = new Writer(environment.primitives.text);
    this.#history = history;
    writeHistory(writer, history);
    storage.apply({ meta: [{ name: HISTORY, value: seal(environment.primitives, HISTORY, writer.view()) }] }, done);
  }

  #said(verdict: FeedSaid["verdict"]): FeedSaid {
    const { environment, feedNumbers, mark } = this.#options;
    const steadyMs = Math.floor(environment.clock.monotonicMs() - feedNumbers.gaveUpAtMs);
    return { kind: "link-feed-said", verdict, pages: [], end: feedNumbers.end, mark, waitedMs: 0, steadyMs };
  }
}

export const DISK_FULL = refusal("can't write to its disk");

/** The text follows the member's name. */
function refusal(why: string): Message {
  return { kind: "failed", failure: fail("overloaded", why).failure };
}
