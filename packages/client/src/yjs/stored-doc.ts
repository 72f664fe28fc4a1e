/**
 * Reads and writes the updates of one Yjs document, and merges them into one from time to time (*compaction*). They are
 * the items of a collection: values under one key, each with its own sort key (design/decisions/0095-yjs.md).
 */
// The client is imported by its package name, so that errors are instances of the classes that the program itself
// imports.
import { KvorumError, ValidationError, type Collection, type Kvorum, type PutOptions } from "@kvorum/client";
import * as Y from "yjs";
import { codeOf, isTemporary } from "./chore.js";
import { Entries, putsOf, startOf, UPDATES, type Entry, type Item } from "./items.js";
import { PRESENCE } from "./presence.js";
import { includes, spansOf, type Spans } from "./spans.js";
import { applyAll, covers, isYjsTooOld, missingIn } from "./updates.js";

/**
 * The size in bytes above which a Yjs update is split into pieces, each stored by a put of its own. It is well below
 * the default size limit of a value, so that one put does not occupy a slow connection for long. Smaller pieces are
 * used after a put was rejected as too large.
 */
const PIECE_BYTES_MAX = 256 * 1024;
const PIECE_BYTES_MIN = 256;
/**
 * How many deletes of a Yjs document's items run concurrently, as when old updates are removed after they were merged
 * into one. The limit keeps the writes of the user's keystrokes from queuing behind thousands of deletes.
 */
const DELETES_AT_ONCE = 32;

/** The puts that store one Yjs update. There are several if the update is split into pieces. */
export interface Writing {
  /** Stores the update. After a failure, the next call continues with the piece that failed. */
  readonly write: () => Promise<void>;
  /**
   * The sort keys of this update's puts that have started, and that the document's watch has not reported yet. `Saver`
   * removes each when the watch reports it, and counts the written update as stored once none is left.
   */
  readonly unseen: Set<string>;
}

export class StoredDoc {
  /**
   * The values that are stored under the document's key, each with its own sort key (a collection). Each value is read
   * as the list of its siblings' bytes, even if the client has a default resolver, because every sibling that is a
   * valid update is part of the document.
   */
  readonly items: Collection<readonly Uint8Array[]>;
  /** The bucket and the key, for error messages. */
  readonly name: string;
  #pieceBytes = PIECE_BYTES_MAX;
  readonly #reported = new Set<string>();

  constructor(
    readonly kv: Kvorum<boolean>,
    readonly bucket: string,
    key: string,
    readonly report: (error: Error) => void,
  ) {
    this.items = kv
      .bucket<readonly Uint8Array[]>(bucket, {
        codec: {
          contentType: "application/octet-stream",
          encode: ([bytes]) => bytes as Uint8Array,
          decode: (bytes) => [bytes],
        },
        resolve: (siblings) => siblings.flatMap(({ value }) => value),
      })
      .collection(key);
    this.name = `${bucket}/${key}`;
    // Let the client refuse to delete a key of this bucket with `delete` instead of `deleteDoc`. `kv` may be
    // a program's own wrapper, which lacks this internal method.
    (kv as Partial<Kvorum<boolean>>).noteYjsBucket?.(bucket);
  }

  /**
   * Throws unless the bucket can hold Yjs documents: it must be eventually consistent and ordered, and have no TTL.
   * With `mayCreate`, an empty bucket that is not ordered (does not support range queries) is made ordered, if the
   * token may configure it. With `mayExpire`, a TTL is allowed.
   */
  async check(use: { mayCreate: boolean; mayExpire: boolean; signal: AbortSignal | undefined }): Promise<void> {
    const { kv, bucket } = this;
    const { signal } = use;
    const unfit = (why: string, cause?: unknown): Error =>
      new ValidationError("bad-parameter", `the bucket ${bucket} cannot hold Yjs documents: ${why}`, { cause });
    const { consistency, ordered, ttl = 0 } = await kv.configuration(bucket, { signal });
    if (consistency === "consistent") throw unfit("it is strongly consistent; use an ordered bucket that is not");
    if (ttl > 0 && !use.mayExpire)
      throw unfit(`it has a TTL of ${ttl} s, and a text cannot expire in parts; remove the TTL, or use another bucket`);
    if (ordered === true) return;
    const advice = `it is not ordered; while it is empty, run \`kvorum bucket ${bucket} --ordered\``;
    if (!use.mayCreate) throw unfit(advice);
    await kv.configure(bucket, { ordered: true }, { signal }).catch((error: unknown) => {
      throw isTemporary(error) || !(error instanceof KvorumError) ? error : unfit(advice, error);
    });
  }

  /**
   * Reports a stored item that is skipped because it is not a valid Yjs update or awareness state (a user's cursor),
   * once for each sort key.
   */
  readonly invalid = (sort: string): void => {
    if (this.#reported.size === this.#reported.add(sort).size) return;
    const item = `the item ${JSON.stringify(sort)} of ${this.name}`;
    this.report(
      new KvorumError("bad-value", `${item} is skipped: it is no Yjs update in a format that this release reads`),
    );
  };

  /**
   * Reads all stored updates. A range query is not a snapshot, so a concurrent compaction, which merges the updates
   * into one and deletes the old ones, may delete items before the query reaches them. But the compaction's result
   * sorts after the items that it replaces, so the query still finds that result. One exception is a result that was
   * written after some replicas had served the query's last page. So this then queries the sort keys of any newer
   * compaction's result, and repeats that until it finds none.
   */
  async read(signal: AbortSignal | undefined, onPresence?: (item: Item) => void): Promise<Entries> {
    const entries = new Entries(this.invalid);
    for await (const item of this.items.range({ signal }))
      if (item.sort.startsWith(PRESENCE)) onPresence?.(item);
      else entries.add(item);
    for (let start = ""; start !== (start = startOf(nextGeneration(entries)));)
      await this.readFrom(start, entries, signal);
    return entries;
  }

  async readFrom(start: string, entries: Entries, signal: AbortSignal | undefined): Promise<void> {
    for await (const item of this.items.range({ prefix: UPDATES, start, signal })) entries.add(item);
  }

  writing(update: Uint8Array, generation: number, options: PutOptions): Writing {
    const unseen = new Set<string>();
    let puts = putsOf(update, generation, this.#pieceBytes);
    const write = async (): Promise<void> => {
      for (let put = puts[0]; put !== undefined; put = puts[0]) {
        const [sort, value] = put;
        unseen.add(sort);
        try {
          // Set `ttl: 0`, so that the item never expires. The bucket may have been given a default TTL since it was
          // checked.
          await this.items.put(sort, [value], { ...options, ttl: 0 });
          puts.shift();
        } catch (error) {
          // If the cluster or the user's grant has a lower size limit, start again with smaller pieces.
          if (codeOf(error) !== "too-large" || value.length <= PIECE_BYTES_MIN) throw error;
          unseen.clear();
          this.#pieceBytes = Math.ceil(value.length / 2);
          puts = putsOf(update, generation, this.#pieceBytes);
        }
      }
    };
    return { write, unseen };
  }

  /**
   * Replaces the stored updates with a single one, and returns whether it did. It does not if they are still few and
   * small, or if a concurrent delete or restore has removed some of their content. The new update is built only from
   * the items that were read. Only those are deleted, and only after it is stored. So any number of clients may compact
   * concurrently, or stop at any point (I1306). `gc` says whether deleted content is dropped.
   */
  async compact(gc: boolean, signal: AbortSignal): Promise<boolean> {
    const entries = await this.read(signal);
    return entries.needCompaction && this.#replace(entries, undefined, gc, signal);
  }

  /**
   * Compacts the document if its stored updates have content that was deleted, which any reader could recover (I2903).
   * The largest update stays if it has none, so that correcting a typo does not write the whole document again.
   */
  async dropDeleted(signal: AbortSignal): Promise<void> {
    const entries = await this.read(signal);
    const { withDeletedContent } = entries;
    if (withDeletedContent.length === 0) return;
    const largest = entries.all.reduce((a, b) => ((b.update?.length ?? 0) > (a.update?.length ?? 0) ? b : a));
    const base = withDeletedContent.includes(largest) ? undefined : largest.update;
    await this.#replace(entries, base, true, signal);
  }

  /** Replaces the updates that were read with one, which leaves out what the update `base` has. */
  async #replace(entries: Entries, base: Uint8Array | undefined, gc: boolean, signal: AbortSignal): Promise<boolean> {
    const doc = new Y.Doc({ gc });
    const failure = applyAll(doc, entries.updates);
    if (failure !== undefined) throw failure;
    // The encoded state also includes changes whose dependencies are still missing, so none is lost. The write needs a
    // strict quorum, because range queries do not read from fallbacks. If only fallbacks had the result, readers would
    // find nothing once the old updates are deleted.
    const options = { signal, w: "quorum", sloppy: false } as const;
    let state = Y.encodeStateAsUpdate(doc, base && Y.encodeStateVectorFromUpdate(base));
    // Without the base's content, the result may replace only the updates that it includes. Two clients may have chosen
    // different bases, and must not delete each other's.
    const spans = base && spansOf(state);
    const isIncluded = ({ update }: Entry): boolean =>
      update !== undefined && includes(spans as Spans, spansOf(update));
    const isWhole = base === undefined || !entries.withDeletedContent.every(isIncluded);
    if (base !== undefined && isWhole) state = Y.encodeStateAsUpdate(doc);
    const { write, unseen: result } = this.writing(state, nextGeneration(entries), options);
    await write();
    if (await this.#withdrawIfOutdated(result, entries, doc, signal)) return false;

    // An update with missing pieces may still be in the middle of being written. So it is deleted only if its summary
    // (item 0, which lists its insertions and deletions) shows that the compacted document has all its content (I1308).
    const replaced = entries.all.filter(
      ({ update, isInvalid, items }) =>
        !isInvalid && (update !== undefined || items.get(0)?.value.every((summary) => covers(doc, summary))),
    );
    await this.#deleteEntries(isWhole ? replaced : replaced.filter(isIncluded), signal);
    return true;
  }

  /**
   * Deletes every item of the collection. Another client may meanwhile merge the stored updates into a new one (a
   * compaction), so this then deletes such merged updates too, until it finds none. It does not look for a user's
   * updates that are written after it has listed the items.
   */
  async deleteAll(signal: AbortSignal | undefined): Promise<void> {
    const all = await this.items.range({ signal }).toArray();
    const isOwn = ({ sort }: Item): boolean => sort.startsWith(UPDATES) || sort.startsWith(PRESENCE);
    if (all.length > 0 && !all.some(isOwn))
      throw new ValidationError("bad-parameter", `${this.name} is not deleted: none of its items is of a Yjs document`);
    // First delete the items that do not belong to the Yjs document. If only those were left after a failure, the check
    // above would make a retry refuse to delete them.
    await this.#delete(
      all.filter((item) => !isOwn(item)),
      signal,
    );
    for (let items = all.filter(isOwn); items.length > 0;) {
      await this.#delete(items, signal);
      items = await this.items.range({ prefix: UPDATES, start: startOf(1), signal }).toArray();
    }
  }

  /**
   * A compaction merges the stored updates that it has `read` into one, whose content is `doc` and whose sort keys are
   * `result`. This deletes that result again if it would bring back content that a delete or a restore has removed
   * since the read. Returns whether it did. Deleting the result loses nothing that should stay, because the compaction
   * has not yet deleted the updates that it replaces.
   */
  async #withdrawIfOutdated(result: Set<string>, read: Entries, doc: Y.Doc, signal: AbortSignal): Promise<boolean> {
    const { all } = await this.read(signal);
    const sortsOf = ({ items }: Entry): string[] => [...items.values()].map(({ sort }) => sort);
    const left = new Set(all.flatMap(sortsOf));
    if (read.all.flatMap(sortsOf).every((sort) => left.has(sort))) return false;
    const own = all.filter((entry) => sortsOf(entry).some((sort) => result.has(sort)));
    const others = all.flatMap((entry) => (own.includes(entry) ? [] : (entry.update ?? [])));
    if (missingIn(others, doc).length === 0) return false;
    await this.#deleteEntries(own, signal);
    return true;
  }

  /**
   * Deletes the items of these updates. The summary of a split update (its item 0, which lists what the update
   * contains) goes last. If this is interrupted, the next client that merges the stored updates needs the summary to
   * see that the remaining pieces may be removed.
   */
  async #deleteEntries(entries: readonly Entry[], signal: AbortSignal): Promise<void> {
    await this.#delete(
      entries.flatMap(({ items }) => [...items].flatMap(([number, item]) => (number > 0 ? item : []))),
      signal,
    );
    await this.#delete(
      entries.flatMap(({ items }) => items.get(0) ?? []),
      signal,
    );
  }

  async #delete(items: Item[], signal: AbortSignal | undefined): Promise<void> {
    while (items.length > 0)
      await Promise.all(
        items.splice(0, DELETES_AT_ONCE).map(({ sort, context }) => this.items.delete(sort, { context, signal })),
      );
  }
}

function nextGeneration(entries: Entries): number {
  return 1 + entries.all.reduce((highest, { generation }) => Math.max(highest, generation), 0);
}

/**
 * Reports a version of Yjs that is too old. It does not throw, because documents can still be read and written with it.
 */
export function checkYjs(report: (error: Error) => void): void {
  if (!isYjsTooOld()) return;
  const why = "with the installed version, a compaction never removes the pieces of an interrupted write";
  report(new ValidationError("bad-parameter", `Kvorum needs yjs 13.6.16 or a later 13.x: ${why}; upgrade yjs`));
}

export function checkDoc(doc: Y.Doc): void {
  if (doc instanceof Y.Doc) return;
  const advice = "if it is one, the program has loaded two copies of yjs, such as by both import and require";
  throw new ValidationError("bad-parameter", `the fourth argument must be a Y.Doc; ${advice}`);
}
