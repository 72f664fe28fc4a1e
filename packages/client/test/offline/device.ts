/** For the tests of the option `offline`: a store in memory, and pages that use it. */
import { onTestFinished, vi } from "vitest";
import { Kvorum } from "../../src/handles/kvorum.js";
import { LocalData } from "../../src/editing/offline/local-data.js";
import type { OfflineStore } from "../../src/base/offline-store.js";
import type { Transport } from "../../src/port/transport.js";
import { Line } from "../typed/line.js";

export class MemoryStore implements OfflineStore {
  /** The methods that fail. */
  refuses: readonly string[] = [];
  readonly puts: string[] = [];

  constructor(readonly data = new Map<string, Uint8Array>()) {}

  async get(key: string) {
    this.#check("get");
    return this.data.get(key);
  }
  async put(key: string, bytes: Uint8Array) {
    this.#check("put");
    this.puts.push(key);
    this.data.set(key, bytes);
  }
  async delete(key: string) {
    this.#check("delete");
    this.data.delete(key);
  }
  async keys(prefix: string) {
    this.#check("keys");
    return this.keysOf(prefix).filter((key) => key.startsWith(prefix));
  }

  keysOf(part: string): string[] {
    return [...this.data.keys()].filter((key) => key.includes(part));
  }

  #check(method: string): void {
    if (this.refuses.includes(method)) throw new DOMException("", "QuotaExceededError");
  }
}

export const until = (check: () => unknown) => vi.waitFor(check, { timeout: 30_000, interval: 2 });

export interface PageOptions {
  readonly isOffline?: boolean;
  readonly user?: string;
}

export async function pageOn(node: Transport, store: MemoryStore | undefined, { isOffline, user }: PageOptions = {}) {
  const line = new Line(node);
  line.grantUser = user;
  // An outage would be retried until each call's timeout.
  if (isOffline) line.down = "protocol";
  if (store !== undefined) await LocalData.open(store, line);
  const kv = Kvorum.over(line, { timeout: 60_000 });
  onTestFinished(() => line.close());
  return {
    kv,
    line,
    /** Ends the page without warning. Returns what its store has at that moment. */
    crash(): MemoryStore {
      const left = new MemoryStore(new Map(store?.data));
      line.down = "protocol";
      void line.close();
      return left;
    },
  };
}
