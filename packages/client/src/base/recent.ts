/**
 * A map for caches, which limits its size by forgetting older entries. It holds about `most` entries at most. New
 * entries go into `#young`. When that has `most / 2` of them, it replaces `#old`, whose entries are all dropped. It
 * does not count bytes, so large values belong in values/merging/memory.ts.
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
