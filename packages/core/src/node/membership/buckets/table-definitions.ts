/**
 * The definitions of DynamoDB tables that are in effect on this node. Each is stored as a setting of the table's
 * bucket, which clients do not see.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { DefinitionWatcher, TableBucket } from "../../api/table-buckets.js";
import { entryOf, type BucketEntry } from "../facts/bucket-entry.js";

const SETTING = "table";

/**
 * Converts a DynamoDB table's definition and settings into the form in which members gossip a bucket's settings, each
 * with a timestamp and an author. The timestamp is the definition's version number (`revision`), and the author is 0.
 * So every member that publishes this version creates exactly the same data.
 */
export function tableEntryOf({ settings, definition, revision }: TableBucket): BucketEntry {
  const entry = entryOf(settings, revision as Stamp, 0);
  const table = { stamp: revision as Stamp, by: 0, json: JSON.stringify(definition) };
  return { ...entry, settings: new Map(entry.settings).set(SETTING, table) };
}

export class TableDefinitions {
  readonly #byBucket = new Map<string, string>();
  readonly #revisions = new Map<string, number>();
  readonly #watchers: DefinitionWatcher[] = [];

  get isEmpty(): boolean {
    return this.#byBucket.size === 0;
  }

  has(bucket: string): boolean {
    return this.#byBucket.has(bucket);
  }

  /** The revision of the table definition that this node has for the bucket, or 0 if it has none. */
  revisionOf(bucket: string): number {
    return this.#revisions.get(bucket) ?? 0;
  }

  follow(watcher: DefinitionWatcher): void {
    this.#watchers.push(watcher);
    for (const [bucket, definition] of this.#byBucket) watcher(bucket, definition);
  }

  /**
   * Updates the bucket's table definition. If it has changed, this calls the listeners in this process that have
   * registered with `follow`. `entry` is the merge of the settings that all members publish for the bucket.
   */
  apply(bucket: string, entry: BucketEntry): void {
    const setting = entry.settings.get(SETTING);
    if (setting === undefined) this.#revisions.delete(bucket);
    else this.#revisions.set(bucket, setting.stamp);
    // The table's definition is stored as a JSON string. It is Base64 and so has no escapes, and removing the quotes is
    // enough to decode that string.
    const definition = setting?.json.slice(1, -1);
    if (definition === this.#byBucket.get(bucket)) return;
    if (definition === undefined) this.#byBucket.delete(bucket);
    else this.#byBucket.set(bucket, definition);
    for (const watcher of this.#watchers) watcher(bucket, definition);
  }
}
