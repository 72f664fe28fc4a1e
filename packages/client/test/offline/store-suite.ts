/** What every offline store must do. The cases use no test library, so that they also run in a page (test/pages/offline.test.ts). */
import { ENTRIES, RELEASE, type OwnStore } from "../../src/base/offline-store.js";

interface StoreCase {
  /** Gets an empty store. */
  readonly run: (store: OwnStore) => Promise<unknown>;
  readonly expected: unknown;
}

const read = async (store: OwnStore, key: string) => {
  const bytes = await store.get(key);
  return bytes ? [...bytes] : null;
};
const keys = async (store: OwnStore, prefix: string) => [...(await store.keys(prefix))].sort();

export const STORE_CASES: Record<string, StoreCase> = {
  "has the last value of a key, also an empty one, and none after a delete": {
    async run(store) {
      const seen = [await read(store, "kvorum/a")];
      for (const bytes of [[0, 255, 10], [7], []]) {
        await store.put("kvorum/a", Uint8Array.from(bytes));
        seen.push(await read(store, "kvorum/a"));
      }
      await store.delete("kvorum/a");
      await store.delete("kvorum/a");
      return [...seen, await read(store, "kvorum/a"), await keys(store, "")];
    },
    expected: [null, [0, 255, 10], [7], [], null, []],
  },
  "stores only the bytes of a view": {
    async run(store) {
      await store.put("kvorum/a", Uint8Array.of(1, 2, 3).subarray(1, 2));
      return read(store, "kvorum/a");
    },
    expected: [2],
  },
  "lists exactly the keys with a prefix, and the same entries": {
    async run(store) {
      for (const key of ["kvorum/a", "kvorum/a/z", "kvorum/a/9-0", "kvorum/ab", "kvorum-users/a/z"])
        await store.put(key, Uint8Array.of(key.length));
      const listed = await keys(store, "kvorum/a/");
      const entries =
        (await store[ENTRIES]?.("kvorum/a/")) ??
        (await Promise.all(listed.map(async (key) => [key, await store.get(key)] as const)));
      return [listed, entries.map(([, bytes]) => bytes?.[0]), await keys(store, "kvorum/b")];
    },
    expected: [["kvorum/a/9-0", "kvorum/a/z"], [12, 10], []],
  },
  "keeps one whole value of concurrent writes": {
    async run(store) {
      await Promise.all([1, 2, 3, 4].map((byte) => store.put("kvorum/a", new Uint8Array(100_000).fill(byte))));
      const bytes = (await read(store, "kvorum/a")) ?? [];
      return [bytes.length, new Set(bytes).size, await keys(store, "")];
    },
    expected: [100_000, 1, ["kvorum/a"]],
  },
  "opens again after its last client has released it": {
    async run(store) {
      await store.put("kvorum/a", Uint8Array.of(1));
      await store[RELEASE]?.();
      return read(store, "kvorum/a");
    },
    expected: [1],
  },
};
