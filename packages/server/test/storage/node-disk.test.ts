/** The disk port on real files passes the tests for disks, and limits its reads (I1391). */
import fs from "node:fs";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { diskContract } from "../../../store/test/disk-contract.js";
import { NodeDisk } from "../../src/storage/node-disk.js";
import { READING_BYTES_MAX } from "../../src/storage/read-queue.js";

async function place(): Promise<{ disk: NodeDisk; other: string; namesInOther: () => Promise<string[]> }> {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-disk-"));
  const other = join(folder, "other");
  await mkdir(join(folder, "log"));
  await mkdir(other);
  return { disk: new NodeDisk(join(folder, "log")), other, namesInOther: () => readdir(other) };
}

diskContract("a folder of real files", place);

const CALLS = [
  "open",
  "close",
  "read",
  "write",
  "fstat",
  "statfs",
  "fsync",
  "fdatasync",
  "ftruncate",
  "readdir",
] as const;
const NAME_CALLS = ["rename", "link", "copyFile", "rm"] as const;

/** Makes `node:fs` behave as on Deno, where callbacks get undefined instead of null if there was no error. */
function callBackWithUndefined(): void {
  const own = fs as unknown as Record<string, (...given: unknown[]) => unknown>;
  const originals = [...CALLS, ...NAME_CALLS].map((name) => [name, own[name]] as const);
  for (const [name, call] of originals) {
    own[name] = (...given) => {
      const done = given.pop() as (...results: unknown[]) => void;
      return call?.(...given, (error: unknown, ...results: unknown[]) => done(error ?? undefined, ...results));
    };
  }
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const [name, call] of originals) if (call !== undefined) own[name] = call;
    syncBuiltinESMExports();
  });
}

diskContract("a folder of real files on Deno", async () => {
  const made = await place();
  callBackWithUndefined();
  return made;
});

test("reads wait without a buffer while many bytes are being read, and one above the limit runs alone", async () => {
  const { disk } = await place();
  onTestFinished(() => rm(disk.folder, { recursive: true }));
  const MIB = 1024 * 1024;
  const content = Buffer.alloc(READING_BYTES_MAX + MIB, "0123456");
  await writeFile(join(disk.folder, "file"), content);
  const file = await new Promise((resolve) => disk.open("file", resolve));
  if (typeof file === "string") throw new Error(file);
  const spy = vi.spyOn(fs, "read");
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const read = async (at: number, length: number): Promise<void> => {
    const bytes = await new Promise<Uint8Array>((resolve) => file.read(at, length, resolve));
    expect(content.subarray(at, at + length).equals(bytes)).toBe(true);
  };

  const many = Array.from({ length: 100 }, (_, at) => read(at, MIB));
  expect(spy).toHaveBeenCalledTimes(READING_BYTES_MAX / MIB);
  await Promise.all(many);

  spy.mockClear();
  const mixed = [read(0, content.length), read(1, 0), read(2, 10)];
  expect(spy).toHaveBeenCalledTimes(1);
  await Promise.all(mixed);
  await new Promise((resolve) => file.close(resolve));
});
