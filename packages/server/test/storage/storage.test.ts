// tier: more
/** All storage engines pass the tests for storage engines. */
import { cp, mkdir, mkdtemp, readdir, rename, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Image } from "../../../core/src/ports/image.js";
import { MemoryStorage } from "../../../core/src/ports/memory-storage.js";
import { expect, it } from "vitest";
import { createPrimitives } from "@kvorum/client/internal";
import { openLogStorage } from "../../src/storage/open-log-storage.js";
import { openLmdb } from "../../src/storage/lmdb-storage.js";
import { close, put, record } from "./asking.js";
import { storageContract } from "./contract.js";

storageContract("memory", async () => {
  const disk = new Image();
  return { open: async () => new MemoryStorage(setImmediate, disk), remove: async () => undefined };
});

for (const sizes of [{}, { segmentBytes: 8192, cacheBytes: 4096, reserveBytes: 0 }]) {
  const name = "segmentBytes" in sizes ? "the log, turning and merging all the time" : "the log";
  storageContract(name, async () => {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-storage-"));
    return {
      open: async () => openLogStorage({ path: join(folder, "log"), primitives: await createPrimitives(), sizes }),
      remove: () => rm(folder, { recursive: true }),
    };
  });
}

storageContract("LMDB", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-storage-"));
  return {
    // A path with a dot, which lmdb would take for a file without the right option.
    open: () => openLmdb({ path: join(folder, "lmdb.d") }),
    remove: () => rm(folder, { recursive: true }),
  };
});

it.each([
  ["the log", async (path: string) => openLogStorage({ path, primitives: await createPrimitives() })],
  ["LMDB", (path: string) => openLmdb({ path })],
])("%s acknowledges no write 100 ms after its files were deleted", async (_name, open) => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-storage-"));
  const storage = await open(join(folder, "files"));
  expect(await put(storage, record(1, 1n, "k", "v"))).toBeUndefined();
  await rm(folder, { recursive: true });
  // The log checks its files ten times a second.
  await new Promise((resolve) => setTimeout(resolve, 110));
  expect(await put(storage, record(1, 2n, "l", "v"))).toBe("failed");
  await close(storage);
});

it.each([
  ["the log", 1, async (path: string) => openLogStorage({ path, primitives: await createPrimitives() })],
  ["the busy log", 300, async (path: string) => openLogStorage({ path, primitives: await createPrimitives() })],
  ["LMDB", 1, (path: string) => openLmdb({ path })],
])("%s acknowledges no write after its folder was swapped, and leaves the other alone", async (_name, writes, open) => {
  for (const swapped of ["real", "real/files", "link"]) {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-storage-"));
    const at = (name: string): string => join(folder, name);
    await mkdir(at("real"));
    await symlink("real", at("link"));
    const storage = await open(at("link/files"));
    for (let i = 0; i < writes; i++) expect(await put(storage, record(1, 1n, "k", "v"))).toBeUndefined();
    await cp(at("real"), at("copy"), { recursive: true });
    const names = await readdir(at("copy/files"));
    await rename(at(swapped), at("old"));
    if (swapped === "link") await symlink("copy", at("link"));
    else await rename(at(swapped.replace("real", "copy")), at(swapped));
    expect(await put(storage, record(1, 2n, "l", "v")), swapped).toBe("failed");
    await close(storage);
    expect(await readdir(at("link/files"))).toEqual(names);
    await rm(folder, { recursive: true });
  }
});

it("a start that has no memory for the lists of its index files finds every key", async () => {
  const path = await mkdtemp(join(tmpdir(), "kvorum-storage-"));
  const options = { path, primitives: await createPrimitives(), sizes: { segmentBytes: 8192, cacheBytes: 512 } };
  const first = await openLogStorage(options);
  for (let i = 0; i < 60; i++) await put(first, record(1, BigInt(i), `k${i}`, "v".repeat(1000)));
  await close(first);
  const second = await openLogStorage(options);
  expect(second.stats().segments).toBeGreaterThan(4);
  expect(second.stats().keys).toBe(60);
  await close(second);
  await rm(path, { recursive: true });
});
