/**
 * Stores this node's consensus promise for each partition: the highest term that it has seen, below which it rejects
 * all proposals. A promise never decreases, and may be reported to others only once it is on disk.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { noText } from "../../base/no-text.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import { compareTerms, NO_BALLOT, readTerm, writeTerm, type Term } from "../../consensus/ballot.js";
import type { MetaWrite, Storage, StorageError } from "../../ports/storage.js";
import { PROMISE_PREFIX } from "../replica/watched-storage.js";

const NO_META: readonly MetaWrite[] = [];

export class Promises {
  readonly #terms = new Map<number, Term>();
  /**
   * The partitions for which this node's latest consensus promise is not known to be on disk, so that it must not be
   * reported to other members yet.
   */
  readonly #unflushed = new Set<number>();
  /**
   * Partitions whose stored promise could not be read. This node must not vote in them until it has fetched them again
   * from the other owners.
   */
  readonly unreadable: number[] = [];

  private constructor(
    readonly primitives: Primitives,
    readonly storage: Storage,
  ) {}

  static load(primitives: Primitives, storage: Storage, done: (promises: Promises) => void): void {
    const promises = new Promises(primitives, storage);
    const visit = (name: string, value: Uint8Array): void => {
      const partition = Number(name.slice(PROMISE_PREFIX.length));
      const bytes = unseal(primitives, name, value);
      if (bytes === undefined) promises.unreadable.push(partition);
      else promises.#terms.set(partition, readTerm(new Reader(noText, bytes)));
    };
    storage.scanMeta(PROMISE_PREFIX, visit, () => done(promises));
  }

  of(partition: number): Term {
    return this.#terms.get(partition) ?? NO_BALLOT;
  }

  /** Whether this node's promise for the partition is at least `term`, and is fsynced. */
  isOnDisk(partition: number, term: Term): boolean {
    return compareTerms(term, this.of(partition)) <= 0 && !this.#unflushed.has(partition);
  }

  /** Raises the promise to `term` if it is lower. Calls `done` when the promise is on disk, or with the reason why it is not. */
  raise(partition: number, term: Term, done: (error: StorageError | undefined) => void): void {
    if (compareTerms(term, this.of(partition)) > 0) {
      this.#terms.set(partition, { epoch: term.epoch, round: term.round });
      this.#unflushed.add(partition);
    }
    if (!this.#unflushed.has(partition)) return done(undefined);
    const written = this.of(partition);
    this.storage.apply({ meta: this.#factsOf(partition) }, (error) => {
      if (error === undefined && this.of(partition) === written) this.#unflushed.delete(partition);
      done(error);
    });
  }

  /**
   * Raises the promise to `term`, because a state of that term is about to be stored. Returns the metadata writes that
   * the caller must put into the same batch as the state, so that the state is never on disk without the promise.
   */
  raiseWith(partition: number, term: Term): readonly MetaWrite[] {
    if (this.isOnDisk(partition, term)) return NO_META;
    this.raise(partition, term, () => {});
    return this.#factsOf(partition);
  }

  #factsOf(partition: number): readonly MetaWrite[] {
    const writer = new Writer(noText, 16);
    writeTerm(writer, this.of(partition));
    const name = `${PROMISE_PREFIX}${partition}`;
    return [{ name, value: seal(this.primitives, name, writer.view()) }];
  }
}
