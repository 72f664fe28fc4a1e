/** A member leaves out only bytes that the reader really has (I960), and a restore holds on to its pieces (I963). */
import { appendFile, chown, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "kvorum";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Snapshot } from "../../../src/backups/node/snapshot-port.js";
import { NodeDisk } from "../../../src/storage/node-disk.js";
import { filesOf } from "../../../src/backups/cluster/catalog.js";
import { FolderStore } from "../../../src/backups/cluster/folder-store.js";
import { pruneBackups } from "../../../src/backups/cluster/prune.js";
import { contentsOf, restoreBackup } from "../../../src/backups/cluster/restore-backup.js";
import { writeNote } from "../../../src/backups/cluster/running.js";
import type { BackupStore } from "../../../src/backups/cluster/store.js";
import type { BackupSource, TakenBackup } from "../../../src/backups/cluster/take-backup.js";
import { createPrimitives, ownerOf } from "../../../src/storage/offline/log-folder.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import type { FolderSnapshots } from "../../../src/backups/node/snapshots.js";
import { snapshotsOfStopped } from "./stopped-log.js";
import { memberOf, MemoryStore, takeCutBackup } from "../cluster/memory-place.js";

/** The manifest does not name it, so its bytes may be anything. */
const SEGMENT = "log/00000099.log";
let folder: string;
let data: string;
let store: MemoryStore;
let snapshots: FolderSnapshots;
let cluster: string;
let truncations: number;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-pieces-"));
  data = join(folder, "data");
  await (await open({ data, name: "n1" })).close();
  cluster = (await ownerOf(join(data, "log"), await createPrimitives()))?.cluster as string;
  store = new MemoryStore();
  truncations = 0;
  snapshots = await snapshotsOfStopped(data, () => truncations);
});
afterEach(() => rm(folder, { recursive: true, force: true }));

const member: BackupSource = {
  ...memberOf("n1", {}),
  async snapshot(held) {
    const taken = (await snapshots.take(held)) as Snapshot;
    const whole = await wholeOf(taken.stream);
    await taken.discard();
    expect(whole).toHaveLength(taken.bytes);
    return (async function* () {
      yield whole;
    })();
  },
};

const take = (source = member, to: BackupStore = store): Promise<TakenBackup> =>
  takeCutBackup({ store: to, cluster, members: [source], recipients: [], partitions: [] });

/** How many bytes a backup stores, and what it has of the segment. */
async function backUp(): Promise<[number, string]> {
  const { taken: found, newBytes } = await take();
  const [file] = filesOf(found.backup).filter(({ name }) => name === SEGMENT);
  return [newBytes, String(file && (await wholeOf(contentsOf({ store, found, identities: [] }, file))))];
}

const write = (text: string): Promise<void> => writeFile(join(data, SEGMENT), text);
const append = (text: string): Promise<void> => appendFile(join(data, SEGMENT), text);

it.each([
  ["a shorter end", "aaab", 1],
  ["another end of the same length", "aaabbX", 3],
  ["a longer end", "aaabXYZZ", 5],
  ["another start", "Xaabbbcc", 8],
  ["nothing", "", 0],
])("after a restart with %s, a file is sent from its first piece that differs", async (_, text, sent) => {
  await write("aaa");
  await backUp();
  await append("bbb");
  expect([await backUp(), await backUp()]).toEqual([3, 0].map((bytes) => [bytes, "aaabbb"]));
  await write(text);
  snapshots = await snapshotsOfStopped(data);
  expect(await backUp()).toEqual([sent, text]);
});

it("a process reads a piece only once, until its log cuts a file", async () => {
  await write("aaa");
  await backUp();
  await backUp();
  await write("XXXb");
  expect(await backUp()).toEqual([1, "aaab"]);
  const file = await new Promise((done) => new NodeDisk(folder, () => truncations++).create("other", done));
  await new Promise((done) => (file as { truncate(length: number, done: unknown): void }).truncate(0, done));
  await new Promise((done) => (file as { close(done: unknown): void }).close(done));
  expect(await backUp()).toEqual([4, "XXXb"]);
});

it("a file that is replaced is compared each time", async () => {
  await take();
  await take();
  const format = (await readFile(join(data, "FORMAT"), "utf8")).replace("kvorum", "KVORUM");
  await writeFile(join(data, "FORMAT"), format);
  expect((await take()).newBytes).toBe(format.length);
});

it("a restore goes on while its backup is pruned, and needs no permission to write", async () => {
  const { taken: found } = await take();
  const options = { found, identities: [], member: undefined, newCluster: undefined };
  const readOnly = new MemoryStore(store.files, (request) => {
    if (request === "put" || request === "remove") throw new Error("access denied");
  });
  await restoreBackup({ ...options, store: readOnly, data: join(folder, "first") });
  let pruning: Promise<number> | undefined;
  const slow = new MemoryStore(store.files, async (request) => {
    if (request !== "get") return;
    await (pruning ??= take(memberOf("n1", {})).then(({ place }) => pruneBackups(place, cluster, { keep: 1 })));
  });
  expect(await restoreBackup({ ...options, store: slow, data: join(folder, "second") })).toHaveLength(1);
  expect([await pruning, await store.list("running/")]).toEqual([1, []]);
});

it.runIf(process.getuid?.() === 0)("what root writes into the backups of a user belongs to that user", async () => {
  const place = new FolderStore(join(folder, "place"));
  const { taken } = await take(member, place);
  await chown(join(place.place, "backups"), 1234, 1234);
  await writeNote(place, taken.name, []);
  const names = ["running", ...(await readdir(join(place.place, "running"))).map((name) => join("running", name))];
  expect(await Promise.all(names.map(async (name) => (await stat(join(place.place, name))).uid))).toEqual([1234, 1234]);
});
