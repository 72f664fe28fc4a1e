/** What a backup sends again, what is listed as whole, what is pruned, and what a restore takes. */
import { mkdtemp, readFile, rm, stat, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { drawKeys } from "../../../src/backups/cluster/age/age-keys.js";
import { listBackups, piecesOf } from "../../../src/backups/cluster/catalog.js";
import { findBackup, type Wish } from "../../../src/backups/cluster/choose.js";
import { partitionGroups } from "../../../src/backups/cluster/coverage.js";
import { FolderStore } from "../../../src/backups/cluster/folder-store.js";
import { Place } from "../../../src/backups/cluster/place.js";
import { pruneBackups } from "../../../src/backups/cluster/prune.js";
import type { BackupStore } from "../../../src/backups/cluster/store.js";
import type { BackupOptions, TakenBackup } from "../../../src/backups/cluster/take-backup.js";
import { runCli } from "../../cli/run-cli.js";
import { down, memberOf, MemoryStore, takeCutBackup, type Log } from "./memory-place.js";
import { NAMES, RING } from "./model.js";

const LOG = { "1.log": "closed segment", "2.log": "open" };
/** The open segment has grown by four bytes. */
const GROWN = { ...LOG, "2.log": "open now" };
const HOUR_MS = 3_600_000;
let store: MemoryStore;
beforeEach(() => {
  store = new MemoryStore();
  vi.useFakeTimers({ toFake: ["Date"] });
});
afterEach(() => void vi.useRealTimers());

type Options = Partial<BackupOptions> & { readonly without?: readonly string[]; readonly log?: Log };

/** A backup of four members, a minute after the last one. */
function take({ without = [], log = LOG, ...options }: Options = {}): Promise<TakenBackup> {
  vi.setSystemTime(Date.now() + 60_000);
  const members = NAMES.map((name) => (without.includes(name) ? down(name) : memberOf(name, log)));
  return takeCutBackup({
    store,
    cluster: "c1",
    members,
    recipients: [],
    partitions: partitionGroups(RING),
    ...options,
  });
}

const prune = async (keep: number, cluster = "c1"): Promise<number> =>
  pruneBackups(await Place.read(store), cluster, { keep });
const find = async (wish?: Wish): ReturnType<typeof findBackup> => findBackup(await Place.read(store), wish);
const stored = async (): Promise<number> => (await store.list("files/")).length;
const closedOf = ({ taken }: TakenBackup): string => piecesOf(taken.backup)[0]?.stored as string;
const pathOf = ({ taken }: TakenBackup): string => `backups/${taken.name}.json`;
const textOf = (name: string): string => store.files.get(name)?.contents.toString() ?? "";

async function states(of: BackupStore = store, verify = false): Promise<string[]> {
  const place = await Place.read(of, { verify });
  return await Promise.all(place.backups.map(async (each) => (await place.judge(each)).state));
}

/** Rewrites a catalog as format 1 has it. */
function asFormat1(taken: TakenBackup): void {
  const later = new Set(["order", "partitions", "check", "encrypted", "stamp", "paused"]);
  const members = taken.taken.backup.members.map(({ name, files }) => ({
    name,
    files: files.map(({ pieces, ...file }) => ({ ...file, ...pieces[0] })),
  }));
  const text = JSON.stringify({ ...taken.taken.backup, format: 1, members }, (key, value: unknown) =>
    later.has(key) ? undefined : value,
  );
  store.write(pathOf(taken), Buffer.from(text));
}

it("a file that never changes is stored once, is not read again, and stays until no backup needs it", async () => {
  const read: string[] = [];
  store = new MemoryStore(new Map(), (request, name) => void (request === "get" && read.push(name)));
  expect((await take()).newBytes).toBe(4 * 18);
  expect((await take({ log: { ...LOG, "2.log": "anew" } })).newBytes).toBe(4 * 4);
  expect([await stored(), await prune(1), await stored()]).toEqual([12, 1, 8]);
  await take({ log: { "3.log": "merged" } });
  expect([await prune(1), await stored()]).toEqual([1, 4]);
  expect(read.filter((name) => name.startsWith("files/"))).toEqual([]);
});

it("a member that was missing in the last backup does not send everything again", async () => {
  await take();
  await take({ without: ["n1"], log: GROWN });
  expect((await take({ log: GROWN })).newBytes).toBe(4);
});

const harms: Record<string, (name: string) => unknown> = {
  "is gone": (name) => store.files.delete(name),
  "is archived": (name) => Object.assign(store.files.get(name) ?? {}, { isArchived: true }),
  "is damaged: it has 1 bytes": (name) => store.write(name, Buffer.from("x")),
  "is damaged": (name) => store.write(name, Buffer.alloc(store.files.get(name)?.contents.length ?? 0)),
};
it.each(Object.keys(harms).flatMap((why) => [[why, 0] as const, [why, 2] as const]))(
  "a file that %s is stored again, with %i recipients",
  async (why, count) => {
    const recipients = Array.from({ length: count }, () => drawKeys().recipient);
    const name = closedOf(await take({ recipients }));
    harms[why]?.(name);
    const { newBytes, faults } = await take({ recipients });
    expect([newBytes, faults]).toEqual([14, [expect.stringContaining(`${name} ${why}`)]]);
    expect(await states()).toEqual(["partial", "whole"]);
  },
);

it("a folder shows a changed file that has its old size and time", async () => {
  const folder = new FolderStore(await mkdtemp(join(tmpdir(), "kvorum-backups-")));
  onTestFinished(() => rm(folder.place, { recursive: true }));
  const path = join(folder.place, closedOf(await take({ store: folder })));
  const { atime, mtime } = await stat(path);
  await writeFile(path, (await readFile(path, "utf8")).toUpperCase());
  await utimes(path, atime, mtime);
  await take({ store: folder });
  expect(await states(folder)).toEqual(["partial", "whole"]);
});

it("verifying finds a file that changed and kept its stamp; a copied place stays whole", async () => {
  const name = closedOf(await take());
  store.files.get(name)?.contents.fill(0);
  expect([await states(), await states(store, true)]).toEqual([["whole"], ["partial"]]);
  expect((await take({ verify: true })).newBytes).toBe(14);
  for (const [each, { contents }] of store.files) store.write(each, contents);
  expect(await states()).toEqual(["partial", "whole"]);
});

it("a place that drops what it is given yields no whole backup", async () => {
  const dropping = new MemoryStore(store.files, (request, name) => {
    if (request === "put" && name.startsWith("backups/")) store.files.delete([...store.files.keys()].at(-1) ?? "");
  });
  expect((await take({ store: dropping })).taken.state).toBe("partial");
});

it("another cluster sends everything, and prunes only its own backups", async () => {
  const old = await take();
  expect((await take({ cluster: "c2" })).newBytes).toBe(old.newBytes);
  for (let i = 0; i < 2; i++) await take({ cluster: "c2" });
  expect(await prune(2, "c2")).toBe(1);
  const { found, others } = await find();
  expect([found.backup.cluster, others.map(({ name }) => name)]).toEqual(["c2", [old.taken.name]]);
  expect((await find({ cluster: "c1" })).found.state).toBe("whole");
  await expect(find({ cluster: "c3" })).rejects.toThrow("no backup of cluster c3, only of c1, c2");
});

it("a worse backup never displaces a better one", async () => {
  for (const without of [[], ["n1"], ["n1", "n2"]]) for (let i = 0; i < 3; i++) await take({ without });
  await prune(2);
  expect(await states()).toEqual(["whole", "whole", "partial", "partial", "fragment", "fragment"]);
  for (let i = 0; i < 2; i++) await take();
  await prune(2);
  expect(await states()).toEqual(["whole", "whole"]);
});

it("a backup that has lost a file does not displace a whole one", async () => {
  await take({ log: { "0.log": "old" } });
  store.files.delete(closedOf(await take()));
  expect(await prune(1)).toBe(0);
});

it("a member whose stream is cut leaves no files, and without any member there is no backup", async () => {
  const cut = memberOf("n2", LOG, { isCut: true });
  const { taken } = await take({ members: [memberOf("n1", LOG), cut] });
  expect(taken.missing).toEqual([{ name: "n2", why: "the backup was cut off before its end" }]);
  await expect(take({ members: [cut] })).rejects.toThrow("n2: the backup was cut off");
  expect(store.files.size).toBe(3);
});

it("a fragment is taken only by its name, and says what it lacks", async () => {
  const first = (await take({ without: ["n2", "n3", "n4"] })).taken;
  await expect(find()).rejects.toThrow(
    `4 of 4 partitions, and has nothing of 1. To restore it anyway, give --at ${first.name}`,
  );
  const partial = (await take({ without: ["n4"] })).taken;
  const fragment = (await take({ without: ["n3", "n4"] })).taken;
  const { found, skipped } = await find();
  expect(found.name).toBe(partial.name);
  expect(skipped).toEqual([{ name: fragment.name, why: expect.stringContaining("2 of 4 partitions") }]);
  expect((await find({ at: fragment.backup.at })).found.state).toBe("fragment");
  expect((await find({ at: fragment.backup.at + 1 })).found.name).toBe(partial.name);
});

it("an owner that is still being filled does not count, and one replica can spare no member", async () => {
  const filling = partitionGroups(RING, (name) => name !== "n1");
  expect((await take({ without: ["n2"], partitions: filling })).taken.state).toBe("fragment");
  const single = partitionGroups(NAMES.map((name, partition) => ({ partition, owners: [name] })));
  expect((await take({ without: ["n2"], partitions: single })).taken.state).toBe("fragment");
});

it("finds the newest backup up to a time, and says what there is instead", async () => {
  await expect(find()).rejects.toThrow("there is no backup");
  const { at } = (await take()).taken.backup;
  await take();
  expect((await find({ at: at + 1 })).found.backup.at).toBe(at);
  await expect(find({ at: at + 1, isExact: true })).rejects.toThrow("there is no backup 2");
  await expect(find({ at: at - 1 })).rejects.toThrow("the oldest backup is from");
});

it("a backup from a clock that was ahead does not stay the newest", async () => {
  const now = Date.now();
  vi.setSystemTime(now + 1000 * HOUR_MS);
  await take();
  vi.setSystemTime(now);
  const { name } = (await take()).taken;
  expect((await find()).found.name).toBe(name);
  await prune(1);
  expect([await listBackups(store), await states()]).toEqual([[name], ["whole"]]);
});

it.each([
  ["", "is damaged", () => ""],
  ["its files", "is damaged", (text: string) => text.replace('"members":"H', '"members":"I')],
  ["its cluster", "is damaged", (text: string) => text.replace('"c1"', '"c2"')],
  ["its format", "use a newer Kvorum", (text: string) => text.replace('"format":3', '"format":4')],
])("only its own backup suffers from a changed catalog: %s", async (_, why, change) => {
  const first = await take();
  const second = await take();
  const text = textOf(pathOf(second));
  store.write(pathOf(second), Buffer.from(change(text)));
  expect(await find()).toMatchObject({ found: { name: first.taken.name }, skipped: [{ name: second.taken.name }] });
  await expect(find({ at: second.taken.backup.at })).rejects.toThrow(why);
  vi.setSystemTime(Date.now() + 48 * HOUR_MS);
  for (let i = 0; i < 2; i++) await take({ log: { "3.log": "merged" } });
  expect(await prune(1)).toBe(2);
  // Its files have stayed, so a copy of the catalog brings it back.
  store.write(pathOf(second), Buffer.from(text));
  expect(await states()).toEqual(["whole", "whole"]);
});

it("a run keeps the files that it counts on while another run prunes their backup", async () => {
  await take();
  const slow = new MemoryStore(store.files, async (request, name) => {
    if (request !== "put" || !name.startsWith("backups/")) return;
    await take({ log: { "3.log": "merged" } });
    expect(await prune(1)).toBe(1);
  });
  const { taken, newBytes } = await take({ store: slow });
  expect([taken.state, newBytes]).toEqual(["whole", 0]);
});

it("two runs of the same millisecond get different names", async () => {
  const options = { cluster: "c1", members: [memberOf("n1", LOG)], recipients: [], partitions: [] };
  const ticking = new MemoryStore(store.files, (request) => {
    if (request === "remove") vi.setSystemTime(Date.now() + 1);
  });
  await Promise.all([1, 2].map(() => takeCutBackup({ ...options, store: ticking })));
  expect(await states()).toEqual(["whole", "whole"]);
});

it("what a killed run left is pruned after a day", async () => {
  const killed = new MemoryStore(store.files, (request, name) => {
    if (request === "remove" || (request === "put" && name.startsWith("backups/"))) throw new Error("killed");
  });
  await expect(take({ store: killed })).rejects.toThrow("killed");
  await prune(1);
  expect(store.files.size).toBe(9);
  vi.setSystemTime(Date.now() + 25 * HOUR_MS);
  await prune(1);
  expect(store.files.size).toBe(0);
});

it.each([0, 1, 3])("catalogs of format 1 are judged, used and pruned, with %i recipients", async (count) => {
  const recipients = Array.from({ length: count }, () => drawKeys().recipient);
  const log = { ...LOG, one: "x".repeat(65_536), more: "x".repeat(65_537) };
  const old: TakenBackup[] = [];
  for (const without of [[], ["n1"], ["n1", "n2"]]) old.push(await take({ without, recipients, log }));
  old.forEach(asFormat1);
  expect(await states()).toEqual(["whole", "partial", "fragment"]);
  // Encrypted files have no checksum in format 1, so they are sent once more.
  expect((await take({ recipients })).newBytes).toBe(count === 0 ? 0 : 4 * 18);
  store.write(closedOf(old[0] as TakenBackup), Buffer.from("cut"));
  expect((await states())[0]).toBe("partial");
  await take({ recipients });
  expect([await prune(1), await states(), await stored()]).toEqual([4, ["whole"], 8]);
});

it.each([
  ["has left out a member", { members: NAMES.slice(1), missing: ["n1"] }, "partial"],
  ["has a member that has just joined", { members: [...NAMES, "n5"] }, "partial"],
  ["knows of a member that is joining", { missing: ["n5"] }, "partial"],
  ["is not consistent", { consistent: false }, "torn"],
])("a cut that %s is repeated, and is never whole (I501)", async (_, view, state) => {
  const cut = async () => ({ id: 1, members: NAMES, missing: [], consistent: true, ...view });
  await expect(take({ cut, canRepeat: true })).rejects.toMatchObject({ name: "MissedMomentError" });
  await take({ cut });
  expect(await states()).toEqual([state]);
});

describe("a torn backup (I500)", () => {
  const cut = () => Promise.reject(new Error("no cut"));

  it("leaves nothing if it can be repeated", async () => {
    await expect(take({ cut, canRepeat: true })).rejects.toThrow("took no snapshots together: no cut");
    expect(store.files.size).toBe(0);
  });

  it("displaces no good backup, and gives way to one", async () => {
    await take();
    const partial = await take({ without: ["n1"] });
    for (let i = 0; i < 2; i++) await take({ cut });
    await prune(1);
    expect(await states()).toEqual(["whole", "partial", "torn"]);
    expect((await find()).found.name).toBe(partial.taken.name);
    await take({ without: ["n1"] });
    await prune(1);
    expect(await states()).toEqual(["whole", "partial"]);
  });

  it("is restored only by its name, and is advised before a newer fragment", async () => {
    const { name, backup } = (await take({ cut })).taken;
    await take({ without: ["n1", "n2"] });
    await expect(find()).rejects.toThrow(`give --at ${name}`);
    expect((await find({ at: backup.at })).found.state).toBe("torn");
  });

  it("is named by the list and by a restore, and fails verification", async () => {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-torn-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const place = join(folder, "place");
    const { name } = (await take({ store: new FolderStore(place), cut })).taken;
    await take({ store: new FolderStore(place) });
    const warning = "its members' snapshots are not of one moment";
    expect((await runCli(["backups", place])).err).toContain(`${name}: ${warning}`);
    const { json, exit } = await runCli(["backups", place, "--json", "--verify"]);
    expect(json).toMatchObject({ backups: [{ state: "torn", paused: false }, { paused: true }] });
    expect(exit).toBe(1);
    const restore = (data: string, ...flags: string[]) =>
      runCli(["restore", "--from", place, "--data", join(folder, data), ...flags]);
    expect((await restore("first", "--at", name)).err).toContain(warning);
    expect((await restore("second")).err).toMatch(/^restoring the backup of .*\nfetching/);
  });
});
