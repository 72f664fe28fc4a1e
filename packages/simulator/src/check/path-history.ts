/**
 * Every change of every path of one key, with the writes that its writer had seen. It knows nothing of dots, clocks and
 * records. The *heads* of a path are its changes that no other change of it has seen.
 */

/** Sets of writes are bits. */
export type Writes = bigint;

export interface Change {
  readonly write: number;
  readonly seen: Writes;
  readonly value: unknown;
}

export const has = (writes: Writes, write: number): boolean => ((writes >> BigInt(write)) & 1n) === 1n;
export const valuesOf = (changes: readonly Change[]): Set<unknown> => new Set(changes.map(({ value }) => value));
export const isWithin = (path: string, outer: string): boolean =>
  path.startsWith(outer) && (path.length === outer.length || path[outer.length] === "/");

export class PathHistory {
  readonly #changes = new Map<string, Change[]>();

  get paths(): string[] {
    return [...this.#changes.keys()];
  }

  add(path: string, change: Change): void {
    this.#changes.set(path, [change, ...this.of(path)]);
  }

  /** The newest first. */
  of(path: string): readonly Change[] {
    return this.#changes.get(path) ?? [];
  }

  heads(path: string, past: Writes): Change[] {
    const heads: Change[] = [];
    let unseen = past;
    for (const change of this.of(path)) {
      if (!has(unseen, change.write)) continue;
      heads.push(change);
      unseen &= ~change.seen;
    }
    return heads;
  }

  /** The heads of a path differ, or one removed what another has changed below it. */
  isConflict(outer: string, past: Writes): boolean {
    const heads = this.heads(outer, past);
    const removals = heads.filter(({ value }) => value === undefined);
    const isUnseen = ({ write }: Change): boolean =>
      removals.some((removal) => removal.write !== write && !has(removal.seen, write));
    const isChangedBelow = (path: string): boolean =>
      path !== outer && isWithin(path, outer) && this.heads(path, past).some(isUnseen);
    return valuesOf(heads).size > 1 || (removals.length > 0 && this.paths.some(isChangedBelow));
  }
}
