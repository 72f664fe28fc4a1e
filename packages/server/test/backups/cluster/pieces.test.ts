/** What a backup each minute does over time: how many pieces it makes, which backups stay, and what they restore. */
import { Rng } from "@kvorum/core";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { drawKeys, parseIdentities } from "../../../src/backups/cluster/age/age-keys.js";
import { filesOf, listBackups, piecesOf } from "../../../src/backups/cluster/catalog.js";
import { findBackup } from "../../../src/backups/cluster/choose.js";
import { PIECES_MAX, piecesToKeep, SPARE_BYTES, SPARE_PIECES } from "../../../src/backups/cluster/pieces.js";
import { Place, type Judged } from "../../../src/backups/cluster/place.js";
import { pruneBackups, type Retention } from "../../../src/backups/cluster/prune.js";
import { contentsOf } from "../../../src/backups/cluster/restore-backup.js";
import type { BackupOptions, TakenBackup } from "../../../src/backups/cluster/take-backup.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import { down, memberOf, MemoryStore, takeCutBackup, type Log } from "./memory-place.js";

const MINUTE_MS = 60_000;
const MIB = 1024 * 1024;
const { recipient, identity } = drawKeys();
const identities = parseIdentities(identity);
const partitions = [{ count: 1, holders: ["n1", "n2"], needed: 1 }];

let store: MemoryStore;
beforeEach(() => {
  store = new MemoryStore();
  vi.useFakeTimers({ toFake: ["Date"], now: Date.UTC(2026, 0, 1) });
});
afterEach(() => void vi.useRealTimers());

function take(log: Log, options: Partial<BackupOptions> = {}, afterMs = MINUTE_MS): Promise<TakenBackup> {
  vi.setSystemTime(Date.now() + afterMs);
  return takeCutBackup({ store, cluster: "c", members: [memberOf("n1", log)], recipients: [], partitions, ...options });
}

async function restored(found: Judged): Promise<Log> {
  const log: Record<string, string> = {};
  for (const file of filesOf(found.backup))
    log[file.name.slice("log/".length)] = (await wholeOf(contentsOf({ store, found, identities }, file))).toString();
  return log;
}

it.each([
  // Bytes a minute, and how often each may be stored.
  [100, 3.5],
  [10_000, 4],
  [500_000, 3],
  [2_000_000, 2],
  [20_000_000, 1.01],
])("a log that gains about %i bytes a minute for days has few pieces (I961)", (rate, copiesMax) => {
  const rng = new Rng(rate);
  const files: { bytes: number; id?: string; pieces: { bytes: number }[] }[] = [{ bytes: 0, pieces: [] }];
  const total = { gained: 0, stored: 0, joins: 0 };
  const minutes = Math.min(count(7, 30) * 24 * 60, (count(5, 30) * 1024 * MIB) / rate);
  for (let minute = 0; minute < minutes; minute++) {
    const kept = piecesToKeep(files);
    const gained = 1 + rng.below(2 * rate);
    const before = total.stored;
    const open = files.at(-1) as (typeof files)[number];
    open.bytes += gained;
    for (const file of files) {
      file.pieces.length = kept.get(file) as number;
      const bytes = file.pieces.reduce((rest, piece) => rest - piece.bytes, file.bytes);
      if (bytes > 0) file.pieces.push({ bytes });
      total.stored += bytes;
    }
    total.gained += gained;
    if (total.stored - before > gained) total.joins++;
    const extra = files.slice(0, -1).reduce((sum, { pieces }) => sum + pieces.length - 1, 0);
    if (open.pieces.length > PIECES_MAX || extra > SPARE_PIECES + total.gained / SPARE_BYTES)
      throw new Error(`${open.pieces.length} open and ${extra} extra pieces after ${minute} minutes`);
    if (open.bytes < 64 * MIB) continue;
    open.id = "closed";
    files.push({ bytes: 0, pieces: [] });
  }
  expect(total.stored / total.gained).toBeLessThan(copiesMax);
  expect(total.joins / minutes).toBeLessThan(1 / 20);
});

it("a file grows past the most pieces, is closed, and restores; pruning frees the pieces that were joined", async () => {
  let text = "";
  let earlier = undefined as Place | undefined;
  const sent: number[] = [];
  for (let minute = 0; minute < PIECES_MAX + 2; minute++) {
    text += String(minute).padEnd(10);
    const { place, newBytes } = await take({ "1.log": text }, { earlier });
    await pruneBackups((earlier = place), "c", { keep: 2 });
    sent.push(newBytes);
  }
  expect(sent).toEqual([...Array<number>(PIECES_MAX).fill(10), 10 * (PIECES_MAX + 1), 10]);
  expect(await store.list("files/")).toHaveLength(2);
  const log = { "1.log": `${text}closed` };
  expect([(await take(log)).newBytes, (await take(log)).newBytes]).toEqual([6, 0]);
  expect(await restored((await take(log)).taken)).toEqual(log);
});

it("a lost piece spoils the backups that need it, and the next one sends the file from there on", async () => {
  for (const text of ["a", "ab", "abc"]) await take({ "1.log": text });
  store.files.delete((await store.list("files/"))[1]?.name as string);
  const { found, skipped } = await findBackup(await Place.read(store));
  expect([await restored(found), skipped.length]).toEqual([{ "1.log": "a" }, 2]);
  const { taken, newBytes, faults } = await take({ "1.log": "abcd" });
  expect([await restored(taken), newBytes, faults.length]).toEqual([{ "1.log": "abcd" }, 3, 1]);
});

it("each piece has a key and a nonce of its own, and two that are swapped are refused", async () => {
  await take({ "1.log": "x" }, { recipients: [recipient] });
  const { taken } = await take({ "1.log": "xx" }, { recipients: [recipient] });
  expect(await restored(taken)).toEqual({ "1.log": "xx" });
  const [a, b] = piecesOf(taken.backup).map(({ stored }) => store.files.get(stored)?.contents as Buffer) as Buffer[];
  // The nonce, and the one byte with its tag.
  for (const [from, to] of [[-33, -17], [-17]]) expect(a?.subarray(from, to)).not.toEqual(b?.subarray(from, to));
  const { taken: next } = await take({ "1.log": "xxy" }, { recipients: [recipient] });
  const [first, , third] = piecesOf(next.backup).map(({ stored }) => stored) as [string, string, string];
  store.write(third, store.files.get(first)?.contents as Buffer);
  await expect(restored(next)).rejects.toThrow(`${third} of the backup (log/1.log) is damaged`);
});

it("a process that goes on fetches only its new catalog, however many backups there are", async () => {
  const requests: string[] = [];
  store = new MemoryStore(store.files, (request) => void requests.push(request));
  let text = "";
  let earlier = undefined as Place | undefined;
  for (let minute = 0; minute < 20; minute++) {
    requests.length = 0;
    ({ place: earlier } = await take({ "1.log": (text += "x") }, { earlier }));
    await pruneBackups(earlier, "c", { keep: 15 });
  }
  expect(requests.filter((request) => request === "get")).toHaveLength(1);
  expect(requests.length).toBeLessThan(20);
  // It still notices a catalog that has changed.
  store.write(`backups/${earlier?.backups.at(-1)?.name}.json`, Buffer.from("{}"));
  expect((await Place.read(store, { earlier })).unreadable).toHaveLength(1);
});

it("a backup that is pruned while the place is read does not look damaged", async () => {
  await take({ "1.log": "old" });
  const { place } = await take({ "2.log": "new" });
  const slow = new MemoryStore(store.files, async (_, name) => {
    if (name === "files/") await pruneBackups(place, "c", { keep: 1 });
  });
  expect((await Place.read(slow)).backups).toHaveLength(1);
});

it("a place does not look empty if its only backup is replaced while it is read", async () => {
  await take({ "1.log": "old" });
  let replacing: Promise<unknown> | undefined;
  const slow = new MemoryStore(store.files, async (_, name) => {
    if (name !== "files/") return;
    await (replacing ??= take({ "2.log": "new" }).then(({ place }) => pruneBackups(place, "c", { keep: 1 })));
  });
  expect(await restored((await findBackup(await Place.read(slow))).found)).toEqual({ "2.log": "new" });
});

describe("thinning (I962)", () => {
  async function after(minutes: readonly number[], retention: Retention, downAfter = Infinity) {
    for (const minute of minutes) {
      const members = [memberOf("n1", {}), minute > downAfter ? down("n2") : memberOf("n2", {})];
      const { place } = await take({}, { members }, Date.UTC(2026, 0, 1, 0, minute) - Date.now());
      await pruneBackups(place, "c", retention);
    }
    return (await listBackups(store)).map((name) => name.slice(8, 16));
  }
  const every = (step: number, end: number): number[] => Array.from({ length: end / step }, (_, at) => at * step);

  it("keeps the newest, the last of each hour, and the last of each day", async () => {
    expect(await after(every(20, 4 * 24 * 60), { keep: 4, keepHourly: 4, keepDaily: 3 })).toEqual([
      "02T23-40",
      "03T23-40",
      "04T20-40",
      "04T21-40",
      "04T22-40",
      "04T23-00",
      "04T23-20",
      "04T23-40",
    ]);
  });

  it("counts only hours that have a backup, and works without --keep", async () => {
    expect(await after([0, 1, 600, 601, 6000, 6001], { keepHourly: 3 })).toEqual(["01T00-01", "01T10-01", "05T04-01"]);
  });

  it("keeps the whole backups of earlier hours while a member is down", async () => {
    const kept = await after(every(30, 600), { keep: 1, keepHourly: 2 }, 120);
    expect(kept).toEqual(["01T01-30", "01T02-00", "01T08-30", "01T09-30"]);
  });

  it.each(Array.from({ length: count(3, 100) }, (_, at) => at + 1))(
    "leaves each kept backup restorable, and no piece that none needs, with seed %i",
    async (seed) => {
      const rng = new Rng(seed);
      const retention = { keep: 1 + rng.below(5), keepHourly: 1 + rng.below(4), keepDaily: 1 + rng.below(3) };
      const recipients = seed % 3 === 0 ? [recipient] : [];
      const logs = new Map<string, Log>();
      let closed = {} as Log;
      let segment = 1;
      let text = "";
      for (let step = 0; step < 60; step++) {
        // A crash cuts off the end, which is then written anew.
        if (rng.below(8) === 0) text = text.slice(0, rng.below(text.length + 1));
        text += String(step).repeat(rng.below(4));
        if (rng.below(10) === 0) {
          closed = { ...closed, [`${segment}.log`]: `${text} closed ${segment++}` };
          text = "";
        }
        if (rng.below(15) === 0) closed = Object.fromEntries(Object.entries(closed).slice(1));
        const log = { ...closed, [`${segment}.log`]: text };
        const { place, taken } = await take(log, { recipients }, rng.pick([1, 1, 1, 25, 400]) * MINUTE_MS);
        logs.set(taken.name, log);
        await pruneBackups(place, "c", retention);
        const left = await Place.read(store);
        const needed = left.backups.flatMap(({ backup }) => piecesOf(backup).map(({ stored }) => stored));
        expect(new Set(left.files.keys())).toEqual(new Set(needed));
        if (step % 10 < 9) continue;
        for (const each of left.backups) expect(await restored(await left.judge(each))).toEqual(logs.get(each.name));
      }
    },
  );
});
