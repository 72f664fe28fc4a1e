/**
 * Computes which entries a write of a record adds to and removes from the sorted index. Repair, transfers and the
 * removal of tombstones write records in the same way as requests, so they need no code for the index.
 */
import { equalBytes } from "../../base/bytes.js";
import { BucketNames, type KeyId } from "../../base/key-id.js";
import { spaces, without } from "../../ordering/spaces.js";
import type { EntryChanges } from "../../ports/storage.js";
import type { IndexedValue } from "../api/ranges.js";
import type { EnteredRecord, EntriesToKeep } from "../replica/entries-to-keep.js";
import type { States } from "../replica/states.js";
import { encodeMark } from "./build-marks.js";
import type { BucketIndexes, Build, Builds } from "./builds.js";
import { indexEntries, valuesToIndex } from "./index-entries.js";
import { entriesOf, feedEntries } from "./record-entries.js";

/**
 * The partitions, from `first` to `last`, that the index builder is reading right now. `written` collects the keys in
 * them that are written meanwhile, because what the builder has read of those may be out of date.
 */
export interface BuildWindow {
  readonly first: number;
  last: number;
  readonly written: Map<bigint, Uint8Array[]>;
}

export class EntryWriter implements EntriesToKeep {
  readonly #names: BucketNames;
  window: BuildWindow | undefined;
  /**
   * Callbacks for each entry that is added to or removed from the index's spaces `due` (expiry times) and `open`
   * (conflicts, intents and outboxes). They are called just before the change is applied.
   */
  readonly listeners = new Set<(entry: Uint8Array, isAdded: boolean) => void>();
  /**
   * Callbacks that get a bucket's name whenever a write or a repair adds entries to its secondary indexes. They are not
   * called for the entries that the background build of an index adds.
   */
  readonly indexListeners = new Set<(bucket: string) => void>();
  /**
   * For a metric: how often a document's array had larger entries than a secondary index accepts, so that only
   * some were indexed. It is counted for each index, whenever a write or an index build computes the document's
   * entries.
   */
  listsCut = 0;
  readonly #onCut = (): void => void this.listsCut++;

  constructor(
    readonly states: States,
    readonly builds: Builds,
  ) {
    this.#names = new BucketNames(states.primitives);
  }

  changes(
    key: KeyId,
    before: EnteredRecord | undefined,
    after: EnteredRecord | undefined,
    isAlike = false,
  ): EntryChanges | undefined {
    const { states, window } = this;
    const indexes = this.builds.of(this.#names.of(key.id));
    // If the index builder is reading this key's partition right now, it will skip the key, because what it reads may
    // be outdated by this write. So the write must add all of the key's index entries itself, and not only those that
    // change.
    const isWhole = window !== undefined && key.partition >= window.first && key.partition <= window.last;
    if (isWhole) window.written.set(key.hash, [...(window.written.get(key.hash) ?? []), key.id.slice()]);
    const isSame = isAlike && !isWhole;
    if (isSame && indexes.builds.length === 0 && before?.number === after?.number) return undefined;
    let old = before === undefined ? [] : isSame ? feedEntries(states, key, before) : entriesOf(states, key, before);
    let now = after === undefined ? [] : isSame ? feedEntries(states, key, after) : entriesOf(states, key, after);
    if (indexes.builds.length > 0) {
      const kept = this.#keptFor(key, indexes);
      const oldValues = valuesToIndex(states, kept, before);
      const values = valuesToIndex(states, kept, after);
      // Skip the secondary indexes if the write does not change the key's values, as when it only removes published
      // changes from a register's outbox. Computing the index keys of a large value is slow.
      if (isWhole || !areEqual(oldValues, values)) {
        old = old.concat(indexEntries(states, kept, key.id, oldValues));
        const indexed = indexEntries(states, kept, key.id, values, this.#onCut);
        if (indexed.length > 0) this.announce(key);
        now = now.concat(indexed, this.#firstMarks(kept));
      }
      for (const build of indexes.builds)
        if (build.retired === "unsaved") now.push(encodeMark(states.primitives.text, build.mark("retired")));
    }
    const removed = without(old, now);
    const added = isWhole ? now : without(now, old);
    this.#tell(removed, false);
    this.#tell(isWhole ? without(now, old) : added, true);
    return removed.length + added.length === 0 ? undefined : { removed, added };
  }

  /**
   * The entries that a record should have in the sorted index. If `only` is given, the result is restricted to the
   * indexes that those builds stand for: particular secondary indexes, or (for `builds.base`) the entries that belong
   * to no secondary index.
   */
  entriesIn(key: KeyId, record: EnteredRecord, only?: readonly Build[]): Uint8Array[] {
    const { states, builds } = this;
    const kept = this.#keptFor(key, builds.of(this.#names.of(key.id))).filter(
      ({ build }) => only?.includes(build) ?? true,
    );
    const indexed = indexEntries(states, kept, key.id, valuesToIndex(states, kept, record), this.#onCut);
    if (only === undefined) indexed.push(...this.#firstMarks(kept));
    return (only?.includes(builds.base) ?? true) ? entriesOf(states, key, record).concat(indexed) : indexed;
  }

  /**
   * Tells the callbacks in `indexListeners` that entries for this key are about to be added to its bucket's secondary
   * indexes, for example so that background work which waits for such entries can run.
   */
  announce({ id }: KeyId): void {
    for (const hear of this.indexListeners) hear(this.#names.of(id));
  }

  /**
   * Returns a record that says "this index has entries on disk" (a `BuildMark` of the kind `begun`) for each secondary
   * index whose build has saved no progress yet. The records are encoded for the sorted index, and are stored in the
   * same batch as the index entries of the current write.
   *
   * If an index is dropped while this node is down, the node must remove its entries after the restart. The bucket's
   * settings then no longer name the index, so the node learns of it only from such a record, or from saved progress.
   * Without either, the entries would stay forever.
   */
  #firstMarks(kept: BucketIndexes["kept"]): Uint8Array[] {
    const unmarked = kept.filter(({ build }) => build.progress === undefined);
    return unmarked.map(({ build }) => encodeMark(this.states.primitives.text, build.mark("begun")));
  }

  #tell(entries: readonly Uint8Array[], isAdded: boolean): void {
    for (const entry of entries)
      if (entry[0] === spaces.due || entry[0] === spaces.open) for (const hear of this.listeners) hear(entry, isAdded);
  }

  #keptFor({ id }: KeyId, { counted, kept }: BucketIndexes): BucketIndexes["kept"] {
    return this.#names.countedAs(id) === counted ? kept : [];
  }
}

function areEqual(some: readonly IndexedValue[], others: readonly IndexedValue[]): boolean {
  const isSame = (a: IndexedValue, b: IndexedValue): boolean =>
    a.contentType === b.contentType && equalBytes(a.value, b.value);
  return some.length === others.length && some.every((value, at) => isSame(value, others[at] as IndexedValue));
}
