/**
 * A write may get a second dot where its first is unknown. If a client has replaced the first, the second must go too (I13).
 * Every merge sees to that with the receipts in memory. This class merges a key again when further receipts turn up.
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

  /** For a merge, which cannot wait for the disk. */
  receiptsAtHand(key: KeyId, id: Uint8Array): readonly PastOperation[] {
    return this.#options.journal.dot.atHand(key, id, () => this.#later(key)).flatMap((receipt) => decodePast(receipt));
  }

  /** Removes the second dots of the keys with this hash. */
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
