/**
 * Copies deduplication records (receipts) between journals when their data moves, so that retries are still recognized
 * afterwards (I590). A new owner pulls them from every node from which it receives the partition. A fallback sends them
 * to an owner before it hands off its states. They travel in *excerpts*, each a few pages of the journal.
 */
import { MalformedError } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import type { Scope } from "../../base/scope.js";
import { wait, waitFor, type Task } from "../../base/task.js";
import { entriesIn } from "../../receipts/entries.js";
import { addExcerpt, readExcerpt } from "../../receipts/excerpts.js";
import type { Journal } from "../../receipts/journal.js";
import type { Message } from "../../wire/messages.js";
import type { Excerpt, PullExcerpt, StoreExcerpt } from "../../wire/receipt-messages.js";
import type { Environment } from "../environment.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { Budget } from "../rpc/budget.js";
import type { Peers } from "../rpc/peers.js";
import { ask, spend } from "../rpc/waits.js";
import { isReceipt } from "./receipt-service.js";
import type { SecondDots } from "./second-dots.js";

export interface JournalCopiesOptions {
  readonly environment: Environment;
  readonly scope: Scope;
  readonly peers: Peers;
  readonly budget: Budget;
  readonly memberTable: Pick<MemberTable, "instanceOf">;
  readonly journal: Journal;
  readonly secondDots: SecondDots;
}

type Done = (isCopied: boolean) => void;

/** How much of a partition's deduplication records this node has sent to one member. */
interface Sent {
  /**
   * `after` is the number of the last page of the journal that was sent to the member. `changes` is how often the
   * partition's deduplication records had changed when the final pages were read. If that count has risen since, there
   * is more to send.
   */
  after: number;
  changes: number;
  /**
   * Set while this node is sending the partition's deduplication records to the member. It collects the callbacks of
   * further `send` calls for the same partition and member that arrive meanwhile.
   */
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

  /**
   * Copies a partition's deduplication records from the member `from`, and returns whether that succeeded. Call it
   * after the partition's states have been transferred: until a state is read, records can still move from it to the
   * source's journal, and an earlier copy would miss them. The copy runs as a separate task, and continues if the
   * transfer is cancelled.
   */
  pull(from: string, partition: number): Task<boolean> {
    const { scope } = this.#options;
    return waitFor(`${from}'s deduplication records`, (done) => void scope.start(this.#pull(from, partition), done));
  }

  *#pull(from: string, partition: number): Task<boolean> {
    const { peers, budget } = this.#options;
    for (let after = 0; ;) {
      const reply = yield* ask(peers, from, { kind: "pull-excerpt", partition, after }, TIMEOUT_MS);
      if (reply.kind !== "excerpt-reply" || (reply.more && reply.last <= after)) return false;
      yield* spend(budget, "transfers", bytesOf(reply));
      const isKept = yield* wait<boolean>((done) => this.add(partition, reply, done));
      if (!isKept || !reply.more) return isKept;
      after = reply.last;
    }
  }

  /**
   * Sends a partition's deduplication records to the member `to`, and returns whether they are on its disk. Call it
   * after reading a state and before sending it, so that the member also has every record that has moved from that
   * state to the journal.
   */
  *send(to: string, partition: number): Task<boolean> {
    const { scope, memberTable, journal } = this.#options;
    const changes = journal.dot.changesIn(partition);
    if (changes === 0) return true;
    const name = `${memberTable.instanceOf(to)} ${partition}`;
    const sent = this.#sent.getOrInsertComputed(name, () => ({ after: 0, changes: 0, waiting: undefined }));
    if (sent.changes === changes) return true;
    return yield* waitFor<boolean>(`${to} to store the deduplication records`, (done) => {
      if (sent.waiting === undefined) scope.start(this.#sendFor([done], to, partition, sent));
      else sent.waiting.push(done);
    });
  }

  /**
   * Adds deduplication records from another node's journal (an *excerpt*) to this node's journal. `done` gets false if
   * the excerpt is malformed or could not be stored.
   *
   * A retry that did not find its first attempt has created a second version of the same write. A new record may show
   * that a key here has such a duplicate, so the keys of the new records are checked, and their duplicates removed.
   */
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

  /**
   * Sends the partition's deduplication records to the member, once for all `callers`. Callers that arrive meanwhile
   * get the same result, unless records were added to the journal in that time. In that case a further copy is started
   * for them.
   */
  *#sendFor(callers: readonly Done[], to: string, partition: number, sent: Sent): Task {
    const { scope, journal } = this.#options;
    const waiting: Done[] = (sent.waiting = []);
    const isKept = yield* this.#sendExcerpts(to, partition, sent);
    sent.waiting = undefined;
    const isBehind = isKept && waiting.length > 0 && journal.dot.changesIn(partition) !== sent.changes;
    if (isBehind) scope.start(this.#sendFor(waiting, to, partition, sent));
    for (const done of isBehind ? callers : [...callers, ...waiting]) done(isKept);
  }

  *#sendExcerpts(to: string, partition: number, sent: Sent): Task<boolean> {
    const { peers, budget, journal } = this.#options;
    for (;;) {
      const changes = journal.dot.changesIn(partition);
      const excerpt = yield* wait<Excerpt>((done) => readExcerpt(journal, partition, sent.after, done));
      // This node is a fallback, and sends its deduplication records to the owner `to`. The message includes this
      // node's *horizon*, the time up to which it may have lost such records, and the owner adopts that time. A
      // fallback never stores registers, so it sends only its horizon for eventually consistent keys (`dot`).
      const horizons = excerpt.horizons.filter(({ of }) => of === "dot");
      yield* spend(budget, "hints", bytesOf(excerpt));
      const reply = yield* ask(peers, to, { kind: "store-excerpt", partition, ...excerpt, horizons }, TIMEOUT_MS);
      if (reply.kind !== "stored" || reply.status !== "durable") return false;
      sent.after = excerpt.last;
      if (excerpt.more) continue;
      sent.changes = changes;
      return true;
    }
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
