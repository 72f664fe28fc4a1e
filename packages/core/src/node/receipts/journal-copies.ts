/** Moves receipts with their data (I590): a new owner pulls them from every source, and a fallback sends them ahead of its states. */
import { MalformedError } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import { entriesIn } from "../../receipts/entries.js";
import { addExcerpt, readExcerpt } from "../../receipts/excerpts.js";
import type { Journal } from "../../receipts/journal.js";
import type { Message } from "../../wire/messages.js";
import type { Excerpt, PullExcerpt, StoreExcerpt } from "../../wire/receipt-messages.js";
import type { Environment } from "../environment.js";
import type { MemberTable } from "../membership/member-table.js";
import type { Budget } from "../rpc/budget.js";
import type { Peers } from "../rpc/peers.js";
import { isReceipt } from "./receipt-service.js";
import type { SecondDots } from "./second-dots.js";

export interface JournalCopiesOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly budget: Budget;
  readonly memberTable: Pick<MemberTable, "instanceOf">;
  readonly journal: Journal;
  readonly secondDots: SecondDots;
}

type Done = (isCopied: boolean) => void;

/** How far one member has got a partition's receipts. */
interface Sent {
  /** The last page, and the partition's count of changes when the last excerpt was read. */
  after: number;
  changes: number;
  /** Set while excerpts are on their way: the calls that came meanwhile. */
  waiting: Done[] | undefined;
}

const TIMEOUT_MS = 5_000;

export class JournalCopies {
  readonly #options: JournalCopiesOptions;
  readonly #sent = new Map<string, Sent>();

  constructor(options: JournalCopiesOptions) {
    this.#options = options;
  }

  handle(request: PullExcerpt | StoreExcerpt, answer: (reply: Message) => void): void {
    const { partition } = request;
    if (request.kind === "store-excerpt")
      this.add(partition, request, (isKept) => answer({ kind: "stored", status: isKept ? "durable" : "refused" }));
    else
      readExcerpt(this.#options.journal, partition, request.after, (excerpt) =>
        answer({ kind: "excerpt-reply", ...excerpt }),
      );
  }

  /** Call it after the states are merged: until a state is read, its receipts may move to the source's journal. */
  pull(from: string, partition: number, done: Done, after = 0): void {
    const { environment, peers, budget } = this.#options;
    if (environment.injectedBugs.has("operations-stay-behind")) return done(true);
    peers.askWithin(from, { kind: "pull-excerpt", partition, after }, TIMEOUT_MS, (reply) => {
      if (reply.kind !== "excerpt-reply" || (reply.more && reply.last <= after)) return done(false);
      const horizons = environment.injectedBugs.has("refill-leaves-horizon") ? [] : reply.horizons;
      budget.spend("transfers", bytesOf(reply), () =>
        this.add(partition, { ...reply, horizons }, (isKept) =>
          isKept && reply.more ? this.pull(from, partition, done, reply.last) : done(isKept),
        ),
      );
    });
  }

  /** Brings the partition's receipts to the member's disk. Call it after a state is read, and before it is sent. */
  send(to: string, partition: number, done: Done): void {
    const { environment, memberTable, journal } = this.#options;
    const changes = journal.dot.changesIn(partition);
    if (changes === 0 || environment.injectedBugs.has("fallback-keeps-what-it-knows")) return done(true);
    const name = `${memberTable.instanceOf(to)} ${partition}`;
    const sent = this.#sent.get(name) ?? { after: 0, changes: 0, waiting: undefined };
    this.#sent.set(name, sent);
    if (sent.changes === changes) done(true);
    else if (sent.waiting === undefined) this.#sendFor([done], to, partition, sent);
    else sent.waiting.push(done);
  }

  /** An excerpt that cannot be read is not kept. */
  add(partition: number, excerpt: Excerpt, done: Done): void {
    const { journal, secondDots } = this.#options;
    if (!this.#isSound(partition, excerpt)) return done(false);
    addExcerpt(journal, partition, excerpt, (dots) => {
      const hashes = [...new Set(dots?.map(({ keyHash }) => keyHash))];
      inSeries(
        hashes,
        (hash, next) => secondDots.recheck({ partition, hash }, next),
        () => done(dots !== undefined),
      );
    });
  }

  #sendFor(callers: readonly Done[], to: string, partition: number, sent: Sent): void {
    const { peers, budget, journal } = this.#options;
    const waiting = (sent.waiting ??= []);
    const changes = journal.dot.changesIn(partition);
    const take = (isKept: boolean, { last, more }: Excerpt): void => {
      if (isKept) sent.after = last;
      if (isKept && more) return this.#sendFor(callers, to, partition, sent);
      if (isKept) sent.changes = changes;
      sent.waiting = undefined;
      const isBehind = isKept && waiting.length > 0 && journal.dot.changesIn(partition) !== changes;
      if (isBehind) this.#sendFor(waiting, to, partition, sent);
      for (const done of isBehind ? callers : [...callers, ...waiting]) done(isKept);
    };
    readExcerpt(journal, partition, sent.after, (excerpt) => {
      // A fallback has no part in registers, so the owner's horizons for them stay as they are.
      const horizons = excerpt.horizons.filter(({ of }) => of === "dot");
      budget.spend("hints", bytesOf(excerpt), () =>
        peers.askWithin(to, { kind: "store-excerpt", partition, ...excerpt, horizons }, TIMEOUT_MS, (reply) =>
          take(reply.kind === "stored" && reply.status === "durable", excerpt),
        ),
      );
    });
  }

  #isSound(partition: number, { pages }: Excerpt): boolean {
    const { partitions } = this.#options.environment.identity;
    try {
      return pages.every(({ of, entries }) =>
        entriesIn(of, entries).every(
          ({ keyHash, receipt }) => partitionOf(keyHash, partitions) === partition && isReceipt(of, receipt),
        ),
      );
    } catch (error) {
      if (error instanceof MalformedError) return false;
      throw error;
    }
  }
}

function bytesOf({ pages }: Excerpt): number {
  return pages.reduce((sum, { entries }) => sum + entries.length, 0);
}
