/** A snapshot arrives whole although its connection ends early, and a slow reader is no silent member. */
import { once } from "node:events";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { HttpClient } from "../../../src/rest-client/http-client.js";
import type { Snapshot } from "../../../src/backups/node/snapshot-port.js";
import { open } from "../../../src/runtime/open.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import type { FolderSnapshots } from "../../../src/backups/node/snapshots.js";
import { snapshotsOfStopped } from "./stopped-log.js";

let data: string;
let snapshots: FolderSnapshots;
beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "kvorum-resume-"));
  await (await open({ data, name: "n1" })).close();
  snapshots = await snapshotsOfStopped(data);
});
afterEach(() => vi.useRealTimers());
afterAll(() => rm(data, { recursive: true, force: true }));

async function part(name: string, offset: number): Promise<Snapshot> {
  const taken = await snapshots.take({ have: [] }, { name, offset });
  if (taken.kind !== "snapshot") throw new Error(taken.kind);
  return taken;
}

it("a named snapshot is sent from any offset, and is deleted when its end is asked for", async () => {
  const first = await part("a", 0);
  const whole = await wholeOf(first.stream);
  await first.discard();
  for (const offset of [1, 9, 10, 40, whole.length >> 1, whole.length - 50, whole.length - 33, whole.length - 1])
    expect((await wholeOf((await part("a", offset)).stream)).equals(whole.subarray(offset)), `${offset}`).toBe(true);
  expect(await snapshots.take()).toEqual({ kind: "busy" });
  await (await part("a", whole.length)).discard();
  expect(await readdir(data)).not.toContain("backup.tmp");
  await expect(part("a", 1)).rejects.toThrow("gone");
});

it("it is kept briefly after a cut, long for a slow reader, and gives way to another", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const slow = await part("slow", 0);
  vi.advanceTimersByTime(120_000);
  await slow.discard();
  vi.advanceTimersByTime(1_800_000);
  await (await part("slow", 1)).discard();
  await (await part("cut", 0)).discard();
  await expect(part("slow", 1)).rejects.toThrow("gone");
  vi.advanceTimersByTime(60_000);
  await expect(part("cut", 1)).rejects.toThrow("gone");
});

it("a download counts silence only while its reader waits", async () => {
  const server = createServer((_, response) => response.write("x"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const http = new HttpClient(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const { body } = await http.download({ method: "GET", path: "/" });
  await once(body, "readable");
  vi.advanceTimersByTime(600_000);
  expect(String(body.read())).toBe("x");
  const rest = wholeOf(body);
  vi.advanceTimersByTime(40_000);
  await expect(rest).rejects.toThrow("silent for 30 seconds");
  server.close();
});
