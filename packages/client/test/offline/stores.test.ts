/** The offline stores that need no browser. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { RELEASE, type OwnStore } from "../../src/base/offline-store.js";
import { storeInDirectory } from "../../src/base/platform/file-store.js";
import { prefixed } from "../../src/editing/offline/user-stores.js";
import { MemoryStore } from "./device.js";
import { STORE_CASES } from "./store-suite.js";

function onFiles(): OwnStore {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-offline-"));
  const store: OwnStore = storeInDirectory(directory);
  onTestFinished(async () => {
    await store[RELEASE]?.();
    rmSync(directory, { recursive: true });
  });
  return store;
}

describe.each<[string, () => OwnStore]>([
  ["the store on files", onFiles],
  ["one user's part of a store", () => prefixed(onFiles(), "kvorum-users/0a/")],
  ["the tests' store in memory", () => new MemoryStore()],
])("%s", (_name, open) => {
  test.each(Object.entries(STORE_CASES))("%s", async (_case, { run, expected }) => {
    expect(await run(open())).toEqual(expected);
  });
});
