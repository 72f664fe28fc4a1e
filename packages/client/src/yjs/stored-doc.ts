/** Reads, writes and compacts the collection that holds one Yjs document (docs/decisions/0095-yjs.md). */
// By the package's name, so that the errors have the classes of the copy of the client that the program uses.
import { KvorumError, ValidationError, type Collection, type Kvorum, type PutOptions } from "@kvorum/client";
import * as Y from "yjs";
import { codeOf, isTemporary } from "./chore.js";
import { Entries, putsOf, startOf, UPDATES, type Entry, type Item } from "./items.js";
import { PRESENCE } from "./presence.js";
import { applyAll, covers, isYjsTooOld, missingIn } from "./updates.js";

/** Well below the default limit of a value, so that one piece does not occupy a slow connection for long. */
const PIECE_BYTES_MAX = 256 * 1024;
const PIECE_BYTES_MIN = 256;
/** Few enough that the user's keystrokes do not queue behind them. */
const DELETES_AT_ONCE = 32;

/** The puts of one update. */
export interface Writing {
  /** Stores the update. After a failure, the next call continues with the piece that failed. */
  readonly write: () => Promise<void>;
  /** The sort keys of the puts that have begun. A watcher removes those that it has seen. */
  readonly unseen: Set<string>;
}

export class StoredDoc {
  /** A value is the list of its siblings' bytes. The client's default resolver does not apply. */
  readonly items: Collection<readonly Uint8Array[]>;
  /** For messages. */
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
    // A program's own wrapper may have only the public methods.
    (kv as Partial<Kvorum<boolean>>).noteYjsBucket?.(bucket);
  }

  /** `mayCreate`: an empty bucket is made ordered, as by the option `ordered`. `mayExpire`: a TTL is no error. */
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

  /** Reports each item once. */
  readonly invalid = (sort: string): void => {
    if (this.#reported.size === this.#reported.add(sort).size) return;
    const item = `the item ${JSON.stringify(sort)} of ${this.name}`;
    this.report(
      new KvorumError("bad-value", `${item} is skipped: it is no Yjs update in a format that this release reads`),
    );
  };

  /**
   * A range is no snapshot. But a compacted update sorts behind those that it replaces, so a reader that comes too late for these
   * still has it ahead. The replicas of the last page may have answered before it was written, so the end is read again.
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
          // The bucket may have got a TTL since it was checked.
          await this.items.put(sort, [value], { ...options, ttl: 0 });
          puts.shift();
        } catch (error) {
          // The cluster or the user's grant has a lower limit.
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
   * Replaces the stored updates with one. It is made only from the items that were read, and only those are deleted, after it is stored.
   * So any number of clients may compact at once, or stop at any point (I1306). `gc`: whether deleted content is dropped.
   * Returns whether it has replaced them.
   */
  async compact(gc: boolean, signal: AbortSignal): Promise<boolean> {
    const entries = await this.read(signal);
    if (!entries.needCompaction) return false;
    const doc = new Y.Doc({ gc });
    const failure = applyAll(doc, entries.updates);
    if (failure !== undefined) throw failure;
    // Yjs includes the changes that still wait for others. A fallback must not count, because ranges do not ask it.
    const options = { signal, w: "quorum", sloppy: false } as const;
    const { write, unseen: result } = this.writing(Y.encodeStateAsUpdate(doc), nextGeneration(entries), options);
    await write();
    if (await this.#withdrawIfOutdated(result, entries, doc, signal)) return false;

    // The missing pieces of a set may still be on their way, so only its summary can show that it is not needed (I1308).
    const replaced = entries.all.filter(
      ({ update, isInvalid, items }) =>
        !isInvalid && (update !== undefined || items.get(0)?.value.every((summary) => covers(doc, summary))),
    );
    await this.#deleteEntries(replaced, signal);
    return true;
  }

  /** Deletes each item of the collection, and what a compaction makes of them in the meantime. Later changes of a user stay. */
  async deleteAll(signal: AbortSignal | undefined): Promise<void> {
    const all = await this.items.range({ signal }).toArray();
    const isOwn = ({ sort }: Item): boolean => sort.startsWith(UPDATES) || sort.startsWith(PRESENCE);
    if (all.length > 0 && !all.some(isOwn))
      throw new ValidationError("bad-parameter", `${this.name} is not deleted: none of its items is of a Yjs document`);
    // Foreign items go first, so that the call can be repeated after a failure.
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
   * A compaction must not bring back what a delete or a restore has removed since its read. Its result, whose sort keys are `result`, is then
   * deleted. That is always safe, because the compaction has deleted nothing yet.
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

  /** The summaries go last. */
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

/** Reports a version of Yjs that is too old. It does not throw, because documents can still be read and written with it. */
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
