/**
 * A map that remembers only the entries that were set last. It has two generations: when the younger one is full, it
 * replaces the older one, which is forgotten as a whole.
 */
export class Recent<V> {
  #young = new Map<string, V>();
  #old = new Map<string, V>();
  #weight = 0;

  /** The entries that are remembered weigh at least half of `most`, and no more than `most` and two entries. Each weighs 1 by default. */
  constructor(readonly most: number) {}

  get(name: string): V | undefined {
    return this.#young.get(name) ?? this.#old.get(name);
  }

  /** Finds only an entry that would not gain by being set again. */
  getYoung(name: string): V | undefined {
    return this.#young.get(name);
  }

  /** Its weight counts until its generation is forgotten. */
  delete(name: string): void {
    this.#young.delete(name);
    this.#old.delete(name);
  }

  set(name: string, value: V, weight = 1): void {
    if (this.#weight * 2 >= this.most && !this.#young.has(name)) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#weight = 0;
    }
    const { size } = this.#young;
    if (this.#young.set(name, value).size > size) this.#weight += weight;
  }
}
