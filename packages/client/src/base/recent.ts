/**
 * A map of bounded size that forgets its older entries. It holds at most `most` entries, and keeps at least the `most /
 * 2` that were set last, unless they are deleted. It has two generations: when the younger one is full, it replaces the
 * older one, which is dropped as a whole. It does not count bytes, so large values belong in values/merging/memory.ts.
 */
export class Recent<V> {
  #young = new Map<string, V>();
  #old = new Map<string, V>();

  constructor(readonly most: number) {}

  get(name: string): V | undefined {
    return this.#young.get(name) ?? this.#old.get(name);
  }

  delete(name: string): void {
    this.#young.delete(name);
    this.#old.delete(name);
  }

  set(name: string, value: V): void {
    if (this.#young.size * 2 >= this.most && !this.#young.has(name)) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(name, value);
  }
}
