/** Computes what a write changes in the order. Repair, transfers and reaping write records like any request, so they know nothing of it. */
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

/** The partitions that the builder is reading. What it gets of a key that is written meanwhile may be out of date. */
export interface BuildWindow {
  readonly first: number;
  last: number;
  readonly written: Map<bigint, Uint8Array[]>;
}

export class EntryWriter implements EntriesToKeep {
  readonly #names: BucketNames;
  window: BuildWindow | undefined;
  /** They hear of each change in `due` and `open`, just before it is applied. */
  readonly listeners = new Set<(entry: Uint8Array, isAdded: boolean) => void>();
  /** They hear of each bucket whose indexes gain entries, except by a build. */
  readonly indexListeners = new Set<(bucket: string) => void>();
  /** For the metric. Each index counts a list that it cuts, at each write and build. */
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
    // The builder leaves such a key out, so the write adds all its entries.
    const isWhole = window !== undefined && key.partition >= window.first && key.partition <= window.last;
    if (isWhole) window.written.set(key.hash, [...(window.written.get(key.hash) ?? []), key.id.slice()]);
    const isSame = isAlike && !isWhole;
    if (isSame && indexes.builds.length === 0 && before?.number === after?.number) return undefined;
    let old = before === undefined ? [] : isSame ? feedEntries(key, before) : entriesOf(states, key, before);
    let now = after === undefined ? [] : isSame ? feedEntries(key, after) : entriesOf(states, key, after);
    if (indexes.builds.length > 0) {
      const kept = this.#keptFor(key, indexes);
      const oldValues = valuesToIndex(states, kept, before);
      const values = valuesToIndex(states, kept, after);
      // A register is also written to empty its outbox, and finding the keys in a large value takes long.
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

  /** The entries that the record has in these builds; by default in all. */
  entriesIn(key: KeyId, record: EnteredRecord, only?: readonly Build[]): Uint8Array[] {
    const { states, builds } = this;
    const kept = this.#keptFor(key, builds.of(this.#names.of(key.id))).filter(
      ({ build }) => only?.includes(build) ?? true,
    );
    const indexed = indexEntries(states, kept, key.id, valuesToIndex(states, kept, record), this.#onCut);
    if (only === undefined) indexed.push(...this.#firstMarks(kept));
    return (only?.includes(builds.base) ?? true) ? entriesOf(states, key, record).concat(indexed) : indexed;
  }

  /** The indexes of the key's bucket are about to gain entries. */
  announce({ id }: KeyId): void {
    for (const hear of this.indexListeners) hear(this.#names.of(id));
  }

  /** A start knows an index only by its marks. Without one, its entries would stay if it is dropped while the node is down. */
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
