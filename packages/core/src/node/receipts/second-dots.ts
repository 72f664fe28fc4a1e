/**
 * Removes the duplicate versions of retried writes. A retry that reaches a node that does not know the first attempt
 * creates the same version again, with a second dot. If a client has since replaced the first version, the duplicate
 * must be removed too (I13).
 *
 * Every merge of two states removes such duplicates, but recognizes them only by the deduplication records that are in
 * memory. This class checks a key again when further deduplication records are read from disk or arrive from another
 * node.
 */
import type { KeyId } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import type { StoredRecord } from "../../ports/storage.js";
import type { Journal } from "../../receipts/journal.js";
import { bodyIn } from "../../replication/record.js";
import { normalize } from "../../versions/merge.js";
import { decodePast, type PastOperation } from "../../versions/past-operation.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { Sibling } from "../../versions/sibling.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

export interface SecondDotsOptions {
  readonly replica: Pick<Replica, "scan" | "hold" | "modify">;
  readonly states: States;
  readonly journal: Journal;
}

export class SecondDots {
  readonly #options: SecondDotsOptions;
  readonly #plain = new PlainState();
  readonly #due = new Set<bigint>();

  constructor(options: SecondDotsOptions) {
    this.#options = options;
  }

  /**
   * Returns those deduplication records of a write that are in memory. A merge of two states of the key uses them to
   * drop the duplicate version that a retry has created, and cannot wait for the disk. If there may be more records on
   * disk, they are read afterwards, and the key is checked for duplicate versions again.
   */
  receiptsAtHand(key: KeyId, id: Uint8Array): readonly PastOperation[] {
    return this.#options.journal.dot.atHand(key, id, () => this.#later(key)).flatMap((receipt) => decodePast(receipt));
  }

  /**
   * Checks the keys with this hash against the journal, and removes the duplicate versions that retried writes have
   * left.
   */
  recheck({ partition, hash }: Pick<KeyId, "partition" | "hash">, done: () => void): void {
    const { replica } = this.#options;
    const keys: KeyId[] = [];
    const visit = ({ key, value }: StoredRecord): boolean => {
      if (!this.#plain.readToReplace(bodyIn(value))) keys.push({ partition, hash, id: new Uint8Array(key) });
      return true;
    };
    replica.scan(partition, hash, hash, visit, () => inSeries(keys, (key, next) => this.#remove(key, next), done));
  }

  #later({ partition, hash, id }: KeyId): void {
    if (this.#due.has(hash)) return;
    this.#due.add(hash);
    const key = { partition, hash, id: new Uint8Array(id) };
    this.#options.journal.clock.after(0, () => {
      this.#due.delete(hash);
      this.#remove(key, () => {});
    });
  }

  #remove(key: KeyId, done: () => void): void {
    const { replica, states, journal } = this.#options;
    const receipts: PastOperation[] = [];
    const search = ({ operation }: Sibling, next: () => void): void => {
      if (operation === undefined) return next();
      journal.dot.find(key, operation.id, (found) => {
        receipts.push(...found.flatMap((receipt) => decodePast(receipt)));
        next();
      });
    };
    const decide = (held: Held): Decided => {
      const record = recordOf(held);
      const before = states.stateOf(record);
      const state = normalize(before, "siblings", () => receipts);
      if (record === undefined || state === before) {
        done();
        return undefined;
      }
      return { body: states.encode(state), state, incomplete: record.incomplete, lifetime: record.lifetime };
    };
    replica.hold(key, (held, release) => inSeries(states.stateOf(recordOf(held)).siblings, search, release));
    replica.modify(key, decide, done);
  }
}
