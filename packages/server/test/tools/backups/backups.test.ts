/** Backups of several members in a folder: what is sent again, what is removed, and what happens without a member. */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { backupStream, type BackupFile } from "../../../src/tools/backup-stream.js";
import { listBackups, readBackupOf, writeBackup } from "../../../src/tools/backups/catalogue.js";
import { FolderStore } from "../../../src/tools/backups/folder-store.js";
import { pruneBackups } from "../../../src/tools/backups/prune.js";
import { findBackup, restoreBackup } from "../../../src/tools/backups/restore-backup.js";
import { openStore } from "../../../src/tools/backups/store.js";
import { takeBackup, type BackupSource } from "../../../src/tools/backups/take-backup.js";

let folder: string;
let store: FolderStore;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-backups-"));
  store = new FolderStore(join(folder, "place"));
});
afterEach(() => rm(folder, { recursive: true, force: true }));

/** A member with these files. Those with an id never change. */
async function member(
  name: string,
  files: Readonly<Record<string, { text: string; id?: string }>>,
): Promise<BackupSource> {
  const sent: BackupFile[] = [];
  for (const [file, { text, id }] of Object.entries(files)) {
    const path = join(folder, `${name}-${file}`);
    await writeFile(path, text);
    sent.push({ name: `log/${file}`, path, bytes: text.length, id });
  }
  return { name, away: undefined, snapshot: (have) => Promise.resolve(backupStream(sent, new Set(have))) };
}

const closed = { text: "closed segment", id: "00112233445566aa" };
const take = (members: readonly BackupSource[], cluster = "c1"): ReturnType<typeof takeBackup> =>
  takeBackup({ store, cluster, members, recipients: [] });
const stored = async (): Promise<number> => (await store.list("files/")).length;

it("a file that never changes is stored once, until no backup needs it", async () => {
  const first = await take([await member("n1", { "1.log": closed, "2.log": { text: "one" } })]);
  expect(first.newBytes).toBe(closed.text.length + 3);
  const second = await take([await member("n1", { "1.log": closed, "2.log": { text: "one two" } })]);
  expect(second.newBytes).toBe(7);
  expect(await stored()).toBe(3);
  expect(await pruneBackups(store, 1)).toBe(1);
  expect(await stored()).toBe(2);
  await take([await member("n1", { "3.log": { text: "merged" } })]);
  expect(await pruneBackups(store, 1)).toBe(1);
  expect(await stored()).toBe(1);
});

it("another cluster in the same place sends everything", async () => {
  await take([await member("n1", { "1.log": closed })]);
  expect((await take([await member("n1", { "1.log": closed })], "c2")).newBytes).toBe(closed.text.length);
});

it("a backup without a member says why, and never replaces the last whole one", async () => {
  const n1 = await member("n1", { "1.log": closed });
  const failing: BackupSource = { name: "n2", away: undefined, snapshot: () => Promise.reject(new Error("no space")) };
  const whole = await take([n1]);
  for (let i = 0; i < 3; i++) {
    const { backup } = await take([n1, failing, { ...failing, name: "n3", away: "it is down" }]);
    expect(backup.missing).toEqual([
      { name: "n3", why: "it is down" },
      { name: "n2", why: "no space" },
    ]);
  }
  expect(await pruneBackups(store, 1)).toBe(2);
  expect((await findBackup(store, whole.backup.at)).missing).toEqual([]);
  await expect(take([failing])).rejects.toThrow("n2: no space");
  expect(await listBackups(store)).toHaveLength(2);
});

it("finds the newest backup before a time, and says what there is instead", async () => {
  const { backup } = await take([await member("n1", { "1.log": closed })]);
  const later = { ...backup, at: backup.at + 1000 };
  await writeBackup(store, later);
  expect(await findBackup(store)).toEqual(later);
  expect(await findBackup(store, later.at - 1)).toEqual(backup);
  await expect(findBackup(store, backup.at - 1)).rejects.toThrow("the oldest backup is from");
  await expect(findBackup(new FolderStore(join(folder, "none")))).rejects.toThrow("there is no backup");
});

it("a changed file or catalogue is refused, and leaves no data folder", async () => {
  const { backup } = await take([await member("n1", { "1.log": closed })]);
  const [name = ""] = (await store.list("files/")).map((file) => file.name);
  await writeFile(join(store.place, name), "closed segmenT");
  const data = join(folder, "data");
  const options = { store, backup, identities: [], data, member: "n1", newCluster: "l" };
  await expect(restoreBackup(options)).rejects.toThrow("is damaged");
  await expect(restoreBackup({ ...options, member: "n2" })).rejects.toThrow("the backup has no n2; it has n1");
  expect((await readdir(folder)).filter((each) => each.startsWith("data"))).toEqual([]);

  const [at = ""] = await listBackups(store);
  const path = join(store.place, "backups", `${at}.json`);
  const text = await readFile(path, "utf8");
  await writeFile(path, text.replace("log/1.log", "../1.log"));
  await expect(readBackupOf(store, at)).rejects.toThrow("damaged");
  await writeFile(path, text.replace('"format":1', '"format":2'));
  await expect(readBackupOf(store, at)).rejects.toThrow("use a newer Kvorum");
});

it("s3:// needs an address and credentials", async () => {
  await expect(openStore("s3://my_bucket/x", {})).rejects.toThrow("s3://BUCKET/FOLDER");
  await expect(openStore("s3://bucket", {})).rejects.toThrow("AWS_ACCESS_KEY_ID");
  await expect(openStore("gs://bucket", {})).rejects.toThrow("neither a folder nor an address such as s3://");
  const keys = { AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" };
  await expect(openStore("s3://bucket", { ...keys, AWS_ENDPOINT_URL: "minio" })).rejects.toThrow("a URL such as");
  expect((await openStore("s3://bucket/a/", keys)).place).toBe("s3://bucket/a/");
});
