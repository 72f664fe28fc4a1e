/** The thread that appends and flushes the log's groups: what it writes, how it reports errors, and what it leaves to the thread pool. */
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { COMMIT_BYTES_MAX, CommitThread, type CommitFailure } from "../../src/storage/commit-thread.js";

let folder: string;
let descriptor: number;
let thread: CommitThread;

/** Resolves with "refused" if the thread does not take the commit. */
function commit(to: number, position: number, bytes: Uint8Array): Promise<CommitFailure | null | "refused"> {
  return new Promise((resolve) => {
    if (!thread.tryCommit(to, position, bytes, resolve)) resolve("refused");
  });
}

function opened(path: string): number {
  const other = openSync(path, "w");
  onTestFinished(() => closeSync(other));
  return other;
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "kvorum-commit-"));
  descriptor = openSync(join(folder, "f"), "w");
  thread = new CommitThread();
  const isRunning = async (): Promise<void> => expect(await commit(descriptor, 0, new Uint8Array())).toBe(null);
  await vi.waitFor(isRunning, { timeout: 60_000, interval: 1 });
});

afterEach(async () => {
  await thread.stop();
  closeSync(descriptor);
  rmSync(folder, { recursive: true });
});

it("writes each commit at its position, and nothing of a longer one before it", async () => {
  expect(await commit(descriptor, 0, Buffer.from("a longer one, "))).toBe(null);
  expect(await commit(descriptor, 14, Buffer.from("short"))).toBe(null);
  expect(readFileSync(join(folder, "f"), "utf8")).toBe("a longer one, short");
});

it("takes one commit at a time, and none that is too large", async () => {
  const largest = new Uint8Array(COMMIT_BYTES_MAX).fill(7);
  const both = [commit(descriptor, 0, largest), commit(descriptor, 0, Buffer.from("second"))];
  expect(await Promise.all(both)).toEqual([null, "refused"]);
  expect(await commit(descriptor, 0, new Uint8Array(COMMIT_BYTES_MAX + 1))).toBe("refused");
  expect(readFileSync(join(folder, "f")).equals(largest)).toBe(true);
});

it("fails a commit to a deleted file if it is asked to check", async () => {
  rmSync(join(folder, "f"));
  const ended = new Promise((resolve) => thread.tryCommit(descriptor, 0, Buffer.from("x"), resolve, true));
  expect(await ended).toEqual({});
});

it.runIf(process.platform === "linux")(
  "tells a failed append from a failed flush, and goes on after both",
  async () => {
    expect(await commit(opened("/dev/full"), 0, Buffer.from("x"))).toEqual({ code: "ENOSPC" });
    // This device takes all bytes, and cannot be flushed.
    expect(await commit(opened("/dev/null"), 0, Buffer.from("x"))).toEqual({});
    expect(await commit(descriptor, 0, Buffer.from("x"))).toBe(null);
  },
);

it.each(["node", "deno", "bun"])("starts a thread only on Node.js: here %s", async (runtime) => {
  const { versions } = process;
  vi.spyOn(process, "versions", "get").mockReturnValue({ ...versions, [runtime]: versions.node });
  let started = 0;
  const count = (): void => void started++;
  process.on("worker", count);
  onTestFinished(() => {
    vi.restoreAllMocks();
    process.off("worker", count);
  });
  await thread.stop();
  thread = new CommitThread();
  for (let i = 0; i < 100; i++) await commit(descriptor, 0, new Uint8Array());
  await new Promise(setImmediate);
  expect(started).toBe(runtime === "node" ? 1 : 0);
});

it("ends a running commit when it is stopped, and takes no more", async () => {
  const running = commit(descriptor, 0, Buffer.from("x"));
  await thread.stop();
  expect([null, {}]).toContainEqual(await running);
  expect(await commit(descriptor, 0, Buffer.from("x"))).toBe("refused");
});
