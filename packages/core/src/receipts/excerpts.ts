/** Copies a partition's receipts from one node's journal to another's, in batches called *excerpts*. */
import { equalBytes } from "../base/bytes.js";
import { inSeries, together } from "../base/repeat.js";
import type { Aged, Excerpt, ExcerptPage } from "../wire/receipt-messages.js";
import { entriesIn, type JournalEntry } from "./entries.js";
import type { Journal } from "./journal.js";
import type { MadeBy } from "./pages.js";
import { ONLY_INDEXED } from "./volume.js";

const EXCERPT_BYTES = 256 * 1024;
const EXCERPT_PAGES = 1_024;

/**
 * Converts the time of some receipts for sending to another node. The monotonic clocks of two nodes are not comparable,
 * so that time is sent as an age.
 */
export function aged({ clock }: Journal, { atMs, madeByMs }: MadeBy): Aged {
  return { atMs: Math.floor(atMs), ageMs: Math.floor(clock.monotonicMs() - madeByMs) };
}

export function madeBy({ clock }: Journal, { atMs, ageMs }: Aged): MadeBy {
  return { atMs, madeByMs: clock.monotonicMs() - ageMs };
}

/**
 * Reads the next batch of a partition's receipts, for sending to another node. It has the journal's pages with numbers
 * above `after`, up to a size limit. The last batch also has the newest receipts, which do not fill a page yet.
 */
export function readExcerpt(
  journal: Journal,
  partition: number,
  after: number,
  done: (excerpt: Excerpt) => void,
): void {
  const { volumes } = journal;
  const left = volumes
    .flatMap((volume) =>
      volume
        .pagesOf(partition)
        .filter((page) => page.number > after)
        .map((page) => ({ volume, page })),
    )
    .sort((a, b) => a.page.number - b.page.number);
  let bytes = 0;
  const taken = left.slice(0, EXCERPT_PAGES).filter(({ page }) => (bytes += page.bytes) - page.bytes < EXCERPT_BYTES);
  const more = taken.length < left.length;
  const pages: ExcerptPage[] = (more ? [] : volumes).flatMap((volume) =>
    volume
      .chunksOf(partition)
      .map((chunk) => ({ of: volume.kind, ...aged(journal, chunk), entries: new Uint8Array(chunk.entries) })),
  );
  let hasMoved = false;
  together(
    taken,
    ({ volume, page }, next) =>
      volume.read(page, (entries) => {
        if (entries === undefined) hasMoved = true;
        else pages.push({ of: volume.kind, ...aged(journal, page), entries });
        next();
      }),
    () => {
      if (hasMoved) return readExcerpt(journal, partition, after, done);
      const horizons = volumes.flatMap(({ kind, horizon }) =>
        horizon ? [{ of: kind, ...aged(journal, horizon) }] : [],
      );
      done({ pages, horizons, last: taken.at(-1)?.page.number ?? after, more });
    },
  );
}

/**
 * Adds a batch of another node's receipts to this node's journal. It skips those that the journal's index in memory
 * already has.
 *
 * Once the added receipts are durable, `done` gets those of them that belong to eventually consistent keys. Only such a
 * key can hold a duplicate version from a retried write, which a new receipt may reveal, and which the caller then
 * removes. `done` gets undefined if a write to the disk has failed.
 */
export function addExcerpt(
  journal: Journal,
  partition: number,
  { pages, horizons }: Pick<Excerpt, "pages" | "horizons">,
  done: (dots: readonly JournalEntry[] | undefined) => void,
): void {
  const { storage } = journal.records;
  const dots: JournalEntry[] = [];
  let hasFailed = false;
  const addPage = (page: ExcerptPage, nextPage: () => void): void => {
    const volume = journal[page.of];
    const news: JournalEntry[] = [];
    const lookUp = (entry: JournalEntry, next: () => void): void =>
      volume.find(
        { partition, hash: entry.keyHash },
        entry.receipt,
        (known) => {
          if (!known.some((receipt) => equalBytes(receipt, entry.receipt))) news.push(entry);
          next();
        },
        ONLY_INDEXED,
      );
    inSeries(entriesIn(page.of, page.entries), lookUp, () => {
      if (news.length === 0) return nextPage();
      if (page.of === "dot") for (const entry of news) dots.push(entry);
      const added = volume.add(partition, news, madeBy(journal, page));
      // This write only copies receipts, so it must not use the space that a full disk reserves for deletes.
      storage.apply({ records: [{ ...added.write, reserve: undefined }] }, (error) => {
        hasFailed ||= error !== undefined;
        added.settle(error);
      });
      nextPage();
    });
  };
  if (pages.length + horizons.length === 0) return done(dots);
  inSeries(pages, addPage, () => {
    for (const horizon of horizons) journal[horizon.of].lose(madeBy(journal, horizon));
    storage.apply({}, (error) => done(hasFailed || error !== undefined ? undefined : dots));
  });
}
