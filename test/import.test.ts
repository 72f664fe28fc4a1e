// tier: more
/**
 * Real input: imports node_modules, with files of all sizes, through one node and compares every file byte for byte through each other node. A second
 * folder holds the cases that a tree of packages may lack. The short form imports some of the folders; the long form imports all of them, into
 * several buckets until there are 20,000 files.
 */
import { createHash } from "node:crypto";
import type { Dirent } from "node:fs";
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { inTurns } from "./support/in-turns.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorumAsProcess as kvorum } from "./support/program.js";

useProcesses("n3");

const nodeModules = fileURLToPath(new URL("../node_modules", import.meta.url));
const VALUE_BYTES_MAX = 1024 * 1024;
/** With fewer files the run proves nothing. */
const FILES_MIN = count(800, 20_000);
const FOLDERS: readonly string[] = [".bin", "@types", "typescript", "vitest", "zod"];
const READS_AT_ONCE = 64;
/** More than an import reads one by one before it lists what the bucket has. */
const LINES = 2_000;
const TEST_MS = count(240_000, 1_800_000);

interface File {
  readonly key: string;
  readonly path: string;
  readonly bytes: number;
  readonly hash: string;
}

/** The files that an import of the folder should find. */
interface Tree {
  readonly small: readonly File[];
  readonly large: readonly File[];
  readonly links: readonly string[];
}

interface Summary {
  readonly stored: number;
  readonly bytes: number;
  readonly seconds: number;
  readonly retries: number;
  readonly failed: readonly unknown[];
  readonly tooLarge: readonly { readonly where: string }[];
  readonly skipped: readonly { readonly where: string }[];
}

const cluster = useCluster();
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-import-"));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** A recursive `readdir` would follow links to folders. */
async function* entriesBelow(folder: string): AsyncGenerator<Dirent> {
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    yield entry;
    if (entry.isDirectory()) yield* entriesBelow(join(folder, entry.name));
  }
}

async function treeOf(root: string): Promise<Tree> {
  const files: File[] = [];
  const links: string[] = [];
  for await (const entry of entriesBelow(root)) {
    const path = join(entry.parentPath, entry.name);
    const key = relative(root, path);
    if (entry.isSymbolicLink()) links.push(key);
    if (!entry.isFile()) continue;
    const value = await readFile(path);
    files.push({ key, path, bytes: value.length, hash: hashOf(value) });
  }
  const small = files.filter(({ bytes }) => bytes <= VALUE_BYTES_MAX);
  return { small, large: files.filter(({ bytes }) => bytes > VALUE_BYTES_MAX), links };
}

function hashOf(value: Uint8Array): string {
  return createHash("sha256").update(value).digest("hex");
}

function sorted(items: readonly { readonly where: string }[]): string[] {
  return items.map(({ where }) => where).toSorted();
}

/** Imports the folder through the first node with `kvorum import`, and checks that every file was stored or reported by name. */
async function importThroughFirst(bucket: string, root: string, { small, large, links }: Tree): Promise<string> {
  const args = ["import", bucket, "--dir", root, "--url", cluster().node(0).http.url, "--json"];
  const { code, stdout, stderr } = await kvorum(args, { deadlineMs: TEST_MS });
  const summary = JSON.parse(stdout.toString()) as Summary;
  expect(summary.failed, stderr.slice(-2000)).toEqual([]);
  expect(summary.stored).toBe(small.length);
  expect(summary.bytes).toBe(small.reduce((sum, { bytes }) => sum + bytes, 0));
  expect(sorted(summary.tooLarge)).toEqual(large.map(({ key }) => key).toSorted());
  expect(sorted(summary.skipped)).toEqual(links.toSorted());
  // When a file could not be stored, the exit code is 1 and stderr names the file.
  expect(code).toBe(large.length === 0 ? 0 : 1);
  for (const { key } of large) expect(stderr).toContain(`too large: ${key}: `);
  return `${small.length} files, ${(summary.bytes / 1e6).toFixed(1)} MB stored, ${rate(small.length, summary.seconds)}`;
}

/** Reads every file through one node, many at a time, and compares each byte for byte. */
async function readBack(node: KvorumNode, bucket: string, files: readonly File[]): Promise<string> {
  const wrong: string[] = [];
  const begunMs = performance.now();
  await inTurns(files, READS_AT_ONCE, async ({ key, path, hash }) => {
    const [{ status, body }, bytes] = await Promise.all([node.http.get(kv(bucket, key)), readFile(path)]);
    if (status !== 200 || !body.equals(bytes) || hashOf(body) !== hash) wrong.push(`${key}: ${status}`);
  });
  expect(wrong, `through ${node.name}`).toEqual([]);
  return `read back through ${node.name}, ${rate(files.length, (performance.now() - begunMs) / 1000)}`;
}

function rate(files: number, seconds: number): string {
  return `${Math.round(files / seconds)} files/s`;
}

async function importAndReadBack(bucket: string, root: string, tree: Tree): Promise<void> {
  const told = [await importThroughFirst(bucket, root, tree)];
  for (const node of cluster().nodes.slice(1)) told.push(await readBack(node, bucket, tree.small));
  console.log(`${bucket}: ${told.join("; ")}; ${tree.large.length} too large, ${tree.links.length} links`);
}

/** All keys of a bucket, in the order of the lists. */
async function keysOf({ http }: KvorumNode, bucket: string): Promise<string[]> {
  const keys: string[] = [];
  let cursor: string | null = "";
  while (cursor !== null) {
    const from: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const page: { keys: string[]; cursor: string | null } = await http.json(`/v1/kv/${bucket}?limit=10000${from}`);
    keys.push(...page.keys);
    cursor = page.cursor;
  }
  return keys.toSorted();
}

it("every size up to the limit, unusual names and links: each is stored or reported", async () => {
  const root = join(folder, "odd");
  await mkdir(join(root, "__proto__", "a b", "ä"), { recursive: true });
  const sizes = [0, 1, 4096, 65_536, VALUE_BYTES_MAX - 1, VALUE_BYTES_MAX, VALUE_BYTES_MAX + 1, 3 * VALUE_BYTES_MAX];
  for (const size of sizes) await writeFile(join(root, `${size}.bin`), Buffer.alloc(size, `${size};`));
  for (const name of ["%2F", "..x", "a?b#c", "-", "__proto__/x", "__proto__/a b/ä/👍"]) {
    await writeFile(join(root, name), name);
  }
  await symlink("0.bin", join(root, "to a file"));
  await symlink("..", join(root, "to a folder above"));
  await symlink("/etc/hostname", join(root, "to a file elsewhere"));
  await symlink("nowhere", join(root, "to nothing"));
  const tree = await treeOf(root);
  await importAndReadBack("odd", root, tree);
  expect(await keysOf(cluster().node(1), "odd")).toEqual(tree.small.map(({ key }) => key).toSorted());
});

it("a second import replaces every value once, though a member is killed in between; --blind adds siblings", async () => {
  const file = join(folder, "lines");
  const importLines = async (version: string, ...options: string[]): Promise<void> => {
    const lines = Array.from({ length: LINES }, (_, i) => `{"key":"k${i}","value":"${version}${i}"}\n`);
    await writeFile(file, lines.join(""));
    const { code, stderr } = await kvorum(["import", "lines", file, "--url", cluster().node(0).http.url, ...options]);
    expect(code, stderr).toBe(0);
  };
  const exported = async (): Promise<string[]> => {
    const { stdout } = await kvorum(["export", "lines", "--url", cluster().node(1).http.url, "--siblings", "skip"]);
    const lines = stdout.toString().trimEnd().split("\n");
    return lines
      .filter((line) => line !== "")
      .map((line) => (JSON.parse(line) as { value: string }).value)
      .toSorted();
  };
  const all = (version: string): string[] => Array.from({ length: LINES }, (_, i) => `${version}${i}`).toSorted();

  await importLines("a");
  expect(await exported()).toEqual(all("a"));
  const third = cluster().node(2);
  const second = importLines("b");
  await third.kill();
  await third.start();
  await second;
  expect(await exported()).toEqual(all("b"));
  await importLines("c", "--blind");
  expect(await exported()).toEqual([]);
});

it(
  `node_modules, ${FILES_MIN} files or more: byte for byte through each of the other nodes`,
  async () => {
    const root = join(folder, "node_modules");
    // Copies the folders without the caches of tools, since those change while tests run.
    const folders = count(1, 0)
      ? FOLDERS
      : (await readdir(nodeModules)).filter((name) => !/^\.(vite|kvorum)/.test(name));
    for (const name of folders) {
      await cp(join(nodeModules, name), join(root, name), { recursive: true, verbatimSymlinks: true });
    }
    const tree = await treeOf(root);
    const times = count(1, Math.ceil(FILES_MIN / tree.small.length));
    expect(times * tree.small.length).toBeGreaterThanOrEqual(FILES_MIN);
    for (let i = 1; i <= times; i++) {
      const bucket = `files-${i}`;
      await importAndReadBack(bucket, root, tree);
      expect(await keysOf(cluster().node(2), bucket)).toEqual(tree.small.map(({ key }) => key).toSorted());
    }
  },
  TEST_MS,
);
