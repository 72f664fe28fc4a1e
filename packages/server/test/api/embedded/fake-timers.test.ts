/** An embedded node in a test that has faked the timers (I1032). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "kvorum";
import { expect, onTestFinished, test, vi } from "vitest";

test("it opens, writes and closes while time stands still, and its values expire by the fake date", async () => {
  const data = await mkdtemp(join(tmpdir(), "kvorum-fake-timers-"));
  vi.useFakeTimers();
  onTestFinished(async () => {
    vi.useRealTimers();
    await rm(data, { recursive: true });
  });
  const kv = await open({ data, timeout: 120_000 });
  const notes = kv.documents<number>("notes");
  // Twice so many writers that the log waits for a group.
  for (const _ of [1, 2]) await Promise.all(Array.from({ length: 30 }, (_, n) => notes.put(`${n}`, n, { ttl: 60 })));
  await notes.put("0", 1, { ttl: 60 });
  await (await kv.lock("report")).release();
  vi.advanceTimersByTime(60_000);
  expect(await notes.get("0")).toBeUndefined();
  await kv.close();
});
