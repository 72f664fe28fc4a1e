/**
 * The tables that this node knows, in memory. Each definition is a setting of its table's bucket. So it spreads to
 * every member by gossip, and a member that restarts has it on its disk, without needing a quorum (I445).
 */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { Log, TableBuckets } from "@kvorum/core";
import type { Table } from "../model/table.js";

/**
 * A callback for a change of a table's definition. `before` is undefined for a new table, and `now` for one that was
 * deleted.
 */
export type TableWatcher = (now: Table | undefined, before: Table | undefined) => void;

/**
 * The limit for a table's definition after decompression, which bounds the memory that decoding a malformed one can
 * take. Definitions are gossiped in compressed form, in facts of at most 4 KiB, and no real one that fits there comes
 * near this size.
 */
const DEFINITION_BYTES_MAX = 256 * 1024;

export class Catalog {
  readonly #byBucket = new Map<string, Table>();
  /**
   * The tables of each name, newest first. A name has several only while this node has not yet heard that the older
   * ones were deleted.
   */
  readonly #byName = new Map<string, readonly Table[]>();
  readonly #watchers = new Set<TableWatcher>();

  /**
   * Keeps the catalog up to date with the node's bucket settings. Each table's definition is a setting of its bucket.
   * Call this as soon as the node object has been built, because the catalog is empty until then, and the node asks it
   * for each table's indexes and stream.
   */
  follow(buckets: Pick<TableBuckets, "follow">, log: Log): void {
    buckets.follow((bucket, definition) => {
      const table = definition === undefined ? undefined : decodeTable(definition);
      if (definition !== undefined && table?.bucket !== bucket)
        return log("error", "the definition of a table can't be read", { bucket });
      this.#replace(bucket, table);
    });
  }

  get size(): number {
    return this.#byName.size;
  }

  find(name: string): Table | undefined {
    return this.#byName.get(name)?.[0];
  }

  /**
   * All tables of this name that this node knows, newest first. There are several only if the table was deleted and
   * created again, and this node has not yet heard of the deletion.
   */
  allNamed(name: string): readonly Table[] {
    return this.#byName.get(name) ?? [];
  }

  ofBucket(bucket: string): Table | undefined {
    return this.#byBucket.get(bucket);
  }

  /** All tables, sorted by name. If this node still knows several of one name, only the newest is included. */
  all(): Table[] {
    return [...this.#byName.keys()].sort().map((name) => this.find(name) as Table);
  }

  /**
   * Calls `watcher` for each creation, change or deletion of a table from now on, as soon as this node learns of it.
   * The call is synchronous, and the catalog already shows the change. Returns the function that stops this.
   */
  watch(watcher: TableWatcher): () => void {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  #replace(bucket: string, now: Table | undefined): void {
    const before = this.#byBucket.get(bucket);
    const name = (now ?? before)?.name;
    if (name === undefined) return;
    if (now === undefined) this.#byBucket.delete(bucket);
    else this.#byBucket.set(bucket, now);
    const named = [...this.allNamed(name).filter((each) => each !== before), ...(now === undefined ? [] : [now])];
    named.sort((a, b) => b.revision - a.revision);
    if (named.length === 0) this.#byName.delete(name);
    else this.#byName.set(name, named);
    for (const watcher of this.#watchers) watcher(now, before);
  }
}

/**
 * Encodes a table's definition as the text that is stored, and gossiped, in the settings of its bucket. It is
 * compressed, because a fact has room for only 4 KiB, and the JSON of a table with many indexes can be longer.
 */
export function encodeTable(table: Table): string {
  return deflateRawSync(JSON.stringify(table), { level: 9 }).toString("base64");
}

export function decodeTable(definition: string): Table | undefined {
  try {
    const json = inflateRawSync(Buffer.from(definition, "base64"), { maxOutputLength: DEFINITION_BYTES_MAX });
    return JSON.parse(json.toString()) as Table;
  } catch {
    return undefined;
  }
}
