/**
 * A data folder is opened by one process at a time and only in a known format. Otherwise it stays unchanged, and one
 * line says why.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { link, mkdir, mkdtemp, open, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { testPrimitives } from "../../../../core/test/primitives.js";
import { type DataFolder, openDataFolder } from "../../../src/storage/data-folder/data-folder.js";
import { DataFolderError } from "../../../src/storage/data-folder/errors.js";
import { lockDescriptor } from "../../../src/storage/data-folder/kernel-lock.js";
import { openLogStorage } from "../../../src/storage/open-log-storage.js";
import { localLocks, maybeLocal, mountOf, type Mount } from "../../../src/storage/data-folder/mount.js";

/** The compiled module, because another process cannot run TypeScript. */
const dataFolderModule = new URL("../../../dist/storage/data-folder/data-folder.js", import.meta.url).href;
const options = { engine: "lmdb", createdBy: "kvorum 0.1.0" };

let place: string;
let folder: string;

beforeEach(async () => {
  place = await mkdtemp(join(tmpdir(), "kvorum-folder-"));
  folder = join(place, "n1");
});

afterEach(() => rm(place, { recursive: true }));

/** The message with which the folder is refused. Also checks that the folder is unchanged. */
async function refusal(path = folder): Promise<string> {
  const before = await readdir(path).catch(() => "no folder");
  const error: unknown = await openDataFolder(path, options).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(DataFolderError);
  expect(await readdir(path).catch(() => "no folder")).toEqual(before);
  const { message } = error as DataFolderError;
  expect(message).not.toContain("\n");
  return message;
}

const openAndRelease = async (): Promise<void> => (await openDataFolder(folder, options)).release();

async function put(name: string, content: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, name), content);
}

it("a data folder can be read only by the user who runs the node", async () => {
  const opened = await openDataFolder(folder, { ...options, engine: "log" });
  const storage = await openLogStorage({ path: opened.storagePath, primitives: testPrimitives });
  await new Promise((done) => storage.apply({ meta: [{ name: "m", value: Uint8Array.of(1) }] }, done));
  await new Promise<void>((done) => storage.close(done));
  await opened.release();
  const modes = new Set<string>();
  for (const entry of await readdir(place, { recursive: true, withFileTypes: true })) {
    const { mode } = await stat(join(entry.parentPath, entry.name));
    modes.add(`${entry.isDirectory() ? "folder" : "file"} ${(mode & 0o777).toString(8)}`);
  }
  expect([...modes].sort()).toEqual(["file 600", "folder 700"]);
});

describe("opening a data folder", () => {
  it("creates it if it is missing or empty, and finds it again later", async () => {
    await mkdir(folder);
    for (const path of [join(place, "missing", "deep"), folder]) {
      const opened = await openDataFolder(path, options);
      expect(opened.storagePath).toBe(join(path, "lmdb"));
      await opened.release();
      const format: unknown = JSON.parse(await readFile(join(path, "FORMAT"), "utf8"));
      expect(format).toEqual({ format: 9, engine: "lmdb", createdBy: "kvorum 0.1.0" });
      await (await openDataFolder(path, { ...options, createdBy: "kvorum 0.2.0" })).release();
      expect(JSON.parse(await readFile(join(path, "FORMAT"), "utf8"))).toEqual(format);
    }
  });

  it("is refused if its format is newer, and the message names the version that made it", async () => {
    await put("FORMAT", JSON.stringify({ format: 10, createdBy: "kvorum 9.1.0\u001b[31m", engines: ["new"] }));
    expect(await refusal()).toBe(
      `${folder} has format 10, made by kvorum 9.1.0?[31m; this Kvorum reads up to 9: start a newer one on it`,
    );
  });

  it("is refused if its format is older, and the message says how to move the keys", async () => {
    await put("FORMAT", JSON.stringify({ format: 1, engine: "lmdb", createdBy: "kvorum 0.1.0" }));
    expect(await refusal()).toBe(
      `${folder} has format 1, made by kvorum 0.1.0; this Kvorum reads formats 2 to 9: export its keys with ` +
        "the older one, and import them into a new directory",
    );
  });

  it.each([
    ["", "empty"],
    ["{", "cut"],
    ["null", "no object"],
    ['{"format":3}', "incomplete"],
    ['{"format":"1","engine":"lmdb","createdBy":"k"}', "of another type"],
    ['{"format":0,"engine":"lmdb","createdBy":"k"}', "of no version"],
    ["\u0000\u0000\u0000", "of zeros"],
  ])("is refused if the file FORMAT is damaged: %j, %s", async (content) => {
    await put("FORMAT", content);
    expect(await refusal()).toContain(`${folder}/FORMAT is damaged; keep the directory`);
  });

  it("is refused if another storage engine made it", async () => {
    await put("FORMAT", JSON.stringify({ format: 3, engine: "log", createdBy: "k" }));
    expect(await refusal()).toBe(
      `${folder} was created for the storage engine "log", not "lmdb": start with --engine log, or name a new ` +
        "directory",
    );
  });

  it("is refused if it holds other files, or if the path is not a folder", async () => {
    await put("holiday.jpg", "…");
    expect(await refusal()).toBe(`${folder} is not empty and not a Kvorum data directory: name an empty or a new one`);
    expect(await refusal(join(folder, "holiday.jpg"))).toContain("cannot be used as a data directory: E");
    expect(await refusal("/dev/null/x")).toContain("cannot be used as a data directory: ENOTDIR");
    // Even root cannot create a folder here, and mkdir's option `recursive` would never end.
    expect(await refusal("/proc/nowhere/n1")).toContain("cannot be used as a data directory: ENOENT");
  });

  it("works after an earlier process was killed while it created the folder", async () => {
    await put("FORMAT.tmp-0123456789abcdef", '{"for');
    await put("PID", "");
    await mkdir(join(folder, "lost+found"));
    await openAndRelease();
    expect((await readdir(folder)).includes("FORMAT")).toBe(true);
  });
});

describe("the lock of a data folder", () => {
  /** Starts another process that uses the folder until it is killed. */
  async function holder(): Promise<ChildProcess> {
    const program = `
      const { openDataFolder } = await import(${JSON.stringify(dataFolderModule)});
      await openDataFolder(${JSON.stringify(folder)}, ${JSON.stringify(options)});
      console.log("open");
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ["--input-type=module", "--eval", program]);
    await once(child.stdout, "data");
    return child;
  }

  it("refuses a second process and names the first, and leaves no file behind", async () => {
    const opened = await openDataFolder(folder, options);
    const expected = `${folder} is in use by process ${process.pid}: stop it first, or name another directory`;
    expect(await refusal()).toBe(expected);
    await opened.release();
    await openAndRelease();
    expect(await readdir(folder)).toEqual(["FORMAT"]);
  });

  it("is released at once when its process is killed, and not earlier", async () => {
    const other = await holder();
    expect(await refusal()).toContain(`in use by process ${other.pid}:`);
    const ended = once(other, "exit");
    other.kill("SIGKILL");
    await ended;
    expect(await readdir(folder)).toContain("PID");
    await openAndRelease();
  });

  it("cannot be avoided by deleting a file or by opening a folder of hard links", async () => {
    const opened = await openDataFolder(folder, options);
    await rm(join(folder, "PID"));
    expect(await refusal()).toContain("in use by another process");
    const copy = join(place, "copy");
    await mkdir(copy);
    await link(join(folder, "FORMAT"), join(copy, "FORMAT"));
    expect(await refusal(copy)).toContain("in use");
    await opened.release();
  });

  it("does not depend on the file PID, which may describe a process of another container", async () => {
    await openAndRelease();
    for (const content of ["", "{", "[]", JSON.stringify({ pid: process.pid, host: "h", processes: "pid:[1]" })]) {
      await put("PID", content);
      await openAndRelease();
    }
    const opened = await openDataFolder(folder, options);
    await put("PID", JSON.stringify({ pid: 7, host: "web\u001b-1", processes: "pid:[1]" }));
    expect(await refusal()).toContain("in use by process 7 of another container on web?-1: stop it first");
    await opened.release();
  });

  it("is given to exactly one of many processes that start at the same moment", async () => {
    for (let round = 0; round < count(10, 200); round++) {
      if (round % 2 === 1) await put(`FORMAT.tmp-${round}`, '{"for');
      const starts = await Promise.allSettled(Array.from({ length: 8 }, () => openDataFolder(folder, options)));
      const won = starts.filter((start): start is PromiseFulfilledResult<DataFolder> => start.status === "fulfilled");
      expect(won.length).toBe(1);
      for (const start of starts) if (start.status === "rejected") expect(start.reason).toBeInstanceOf(DataFolderError);
      await won[0]?.value.release();
      expect(await readdir(folder)).toContain("FORMAT");
      await rm(folder, { recursive: true });
    }
  });

  it("is never held by two while processes come and go", async () => {
    let inside = 0;
    let entries = 0;
    const starter = async (): Promise<void> => {
      for (let i = 0; i < count(20, 500); i++) {
        const opened = await openDataFolder(folder, options).catch((error: unknown) => {
          expect(error).toBeInstanceOf(DataFolderError);
        });
        if (opened === undefined) continue;
        inside++;
        entries++;
        expect(inside).toBe(1);
        await new Promise(setImmediate);
        inside--;
        await opened.release();
      }
    };
    await Promise.all([starter(), starter(), starter(), starter()]);
    expect(entries).toBeGreaterThan(10);
  });

  it.runIf(process.platform === "linux")("is refused with the reason if the system gives no locks", async () => {
    await openAndRelease();
    const file = await open(join(folder, "FORMAT"), "r+");
    const broken = join(place, "flock");
    await writeFile(broken, "#!/bin/sh\necho 'flock: 3: No locks available' >&2\nexit 1\n", { mode: 0o755 });
    await expect(lockDescriptor(file.fd, broken)).rejects.toThrow(/cannot be locked.*No locks available$/);
    await expect(lockDescriptor(file.fd, join(place, "none"))).rejects.toThrow(/cannot be locked.*util-linux/);
    await file.close();
  });
});

describe("the file system of a folder", () => {
  const mounts = [
    "22 28 0:21 / / rw,relatime shared:1 - ext4 /dev/vda rw",
    "40 22 0:40 / /srv rw - nfs4 files:/export rw,vers=4.2,local_lock=none",
    "41 40 0:41 / /srv/old\\040data rw - nfs files:/old rw,vers=3,nolock,local_lock=all",
    "42 22 0:42 / /srv2 rw - fuse.sshfs me@host:/ rw,user_id=0",
    "43 22 0:43 / /srv2 rw - xfs /dev/vdb rw",
  ].join("\n");

  it("is that of the deepest mount point, and of the later one of two at the same place", () => {
    expect(mountOf(mounts, "/srv/n1")).toMatchObject({ type: "nfs4", source: "files:/export" });
    expect(mountOf(mounts, "/srv/old data/n1")).toMatchObject({ type: "nfs", source: "files:/old" });
    expect(mountOf(mounts, "/srv2/n1")?.type).toBe("xfs");
    expect(mountOf(mounts, "/srvx")?.type).toBe("ext4");
    expect(mountOf("", "/srv")).toBeUndefined();
  });

  it("may keep locks on each machine only, and then the mount option is named", () => {
    const optionOf = (path: string): string | undefined => localLocks(mountOf(mounts, path) as Mount);
    const warned = ["fuse", "fuse.sshfs", "virtiofs", "fuseblk", "ext4", "nfs4"].filter((type) =>
      maybeLocal({ type, source: "", options: [] }),
    );
    expect(warned).toEqual(["fuse", "fuse.sshfs", "virtiofs"]);
    expect([optionOf("/srv/n1"), optionOf("/srv/old data/n1"), optionOf("/")]).toEqual([
      undefined,
      "nolock",
      undefined,
    ]);
  });
});
