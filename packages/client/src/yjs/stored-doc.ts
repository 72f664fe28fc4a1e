/** Reads, writes and compacts the collection that holds one Yjs document (docs/decisions/0095-yjs.md). */
// By the package's name, so that the errors have the classes of the copy of the client that the program uses.
import { KvorumError, ValidationError, type Collection, type Kvorum, type PutOptions } from "@kvorum/client";
import * as Y from "yjs";
import { codeOf, isTemporary } from "./chore.js";
import { Entries, putsOf, startOf, UPDATES, type Item } from "./items.js";
import { PRESENCE } from "./presence.js";
import { applyAll, covers } from "./updates.js";

/** Well below the default limit of a value, so that one piece does not occupy a slow connection for long. */
const PIECE_BYTES_MAX = 256 * 1024;
const PIECE_BYTES_MIN = 256;
/** Few enough that the user's keystrokes do not queue behind them. */
const DELETES_AT_ONCE = 32;

export class StoredDoc {
  /** A value is the list of its siblings' bytes. The client's default resolver does not apply. */
  readonly items: Collection<readonly Uint8Array[]>;
  /** The sort key of the last put, until the provider's watch has reported it. */
  unseen: string | undefined;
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
  }

  /** `mayCreate`: an empty bucket is made ordered, as by the option `ordered`. `mayExpire`: a TTL is no error. */
  async check(use: { mayCreate: boolean; mayExpire: boolean; signal: AbortSignal | undefined }): Promise<void> {
    const [{ kv, bucket }, { signal }] = [this, use];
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
    const item = `the item ${JSON.stringify(sort)} of ${this.bucket}/${this.items.key}`;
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

  /** Returns a function that stores the update. After a failure, the next call continues with the piece that failed. */
  writing(update: Uint8Array, generation: number, options: PutOptions): () => Promise<void> {
    let puts = putsOf(update, generation, this.#pieceBytes);
    return async () => {
      for (let put = puts[0]; put !== undefined; put = puts[0]) {
        const [sort, value] = put;
        this.unseen = sort;
        try {
          // The bucket may have got a TTL since it was checked.
          await this.items.put(sort, [value], { ...options, ttl: 0 });
          puts.shift();
        } catch (error) {
          // The cluster or the user's grant has a lower limit.
          if (codeOf(error) !== "too-large" || value.length <= PIECE_BYTES_MIN) throw error;
          this.#pieceBytes = Math.ceil(value.length / 2);
          puts = putsOf(update, generation, this.#pieceBytes);
        }
      }
    };
  }

  /**
   * Replaces the stored updates with one. It is made only from the items that were read, and only those are deleted, after it is stored.
   * So any number of clients may compact at once, or stop at any point (I1306). `gc`: whether deleted content is dropped.
   * Returns false if no compaction was needed.
   */
  async compact(gc: boolean, signal: AbortSignal): Promise<boolean> {
    const entries = await this.read(signal);
    if (!entries.needCompaction) return false;
    const doc = new Y.Doc({ gc });
    const failure = applyAll(doc, entries.updates);
    if (failure !== undefined) throw failure;
    // Yjs includes the changes that still wait for others. A fallback must not count, because ranges do not ask it.
    await this.writing(Y.encodeStateAsUpdate(doc), nextGeneration(entries), { signal, w: "quorum", sloppy: false })();

    // The missing pieces of a set may still be on their way, so only its summary can show that it is not needed (I1308).
    const replaced = entries.all.filter(
      ({ update, isInvalid, items }) =>
        !isInvalid && (update !== undefined || items.get(0)?.value.every((summary) => covers(doc, summary))),
    );
    await this.#delete(
      replaced.flatMap(({ items }) => [...items].flatMap(([number, item]) => (number > 0 ? item : []))),
      signal,
    );
    await this.#delete(
      replaced.flatMap(({ items }) => items.get(0) ?? []),
      signal,
    );
    return true;
  }

  async #delete(items: Item[], signal: AbortSignal): Promise<void> {
    while (items.length > 0)
      await Promise.all(
        items.splice(0, DELETES_AT_ONCE).map(({ sort, context }) => this.items.delete(sort, { context, signal })),
      );
  }
}

function nextGeneration(entries: Entries): number {
  return 1 + entries.all.reduce((highest, { generation }) => Math.max(highest, generation), 0);
}

export function checkDoc(doc: Y.Doc): void {
  if (doc instanceof Y.Doc) return;
  const advice = "if it is one, the program has loaded two copies of yjs, such as by both import and require";
  throw new ValidationError("bad-parameter", `the fourth argument must be a Y.Doc; ${advice}`);
}
