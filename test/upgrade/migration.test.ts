// tier: more
/** The migration of a folder of format 2 loses nothing when it is killed or has no space, and continues (I211, I212). */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { useProcesses } from "../support/node-host.js";
import { kvorum, spawnKvorum } from "../support/program.js";
import { migrate } from "./migrate.mjs";
import { expectContent, nodeOn, siblingsAt, unpack, type Content } from "./stored.js";

useProcesses();

/** The program is started for each flush. As one file it starts in a fraction of the time that its modules need. */
const bundled = mkdtempSync(join(import.meta.dirname, "../../node_modules/.kvorum-migrate-"));
const program = join(bundled, "migrate.mjs");
beforeAll(async () => {
  await build({
    entryPoints: [join(import.meta.dirname, "migrate.mjs")],
    outfile: program,
    bundle: true,
    format: "esm",
    platform: "node",
    external: ["lmdb"],
  });
});
afterAll(() => rmSync(bundled, { recursive: true, force: true }));

function oldFolder(engine: string): { readonly data: string; readonly content: Content } {
  const { root, singles } = unpack("b8fd16d");
  const { folder, content } = singles.find((each) => each.engine === engine) as (typeof singles)[number];
  return { data: join(root, folder), content };
}

const formatOf = (data: string): number =>
  (JSON.parse(readFileSync(join(data, "FORMAT"), "utf8")) as { format: number }).format;

/** Starts a node, compares all content, and returns how many records this start had to convert. */
async function completed(data: string, engine: string, content: Content): Promise<number> {
  const node = await nodeOn(data, { flags: ["--engine", engine, "--log-format", "json"] });
  await node.start();
  await expectContent(node, content);
  await node.kill();
  expect(formatOf(data)).toBe(9);
  return Number(/is migrated.*"records":(\d+)/.exec(node.log.join("\n"))?.[1] ?? 0);
}

describe.each(["log", "lmdb"])("with the engine %s", (engine) => {
  it("a migration that is killed at any flush continues, and ends as one that was not killed", async () => {
    const { data: original } = oldFolder(engine);
    const copy = (name: string): string => {
      cpSync(original, `${original}-${name}`, { recursive: true });
      return `${original}-${name}`;
    };
    const whole = await migrate(copy("whole"), engine);
    const raced = whole.held.records.findIndex(([key]) => key === "carts/raced");
    expect(whole.held.entries[raced]?.mark, "the index says that a value raced a delete").toBe(255);
    const left = new Set<number>();
    // Each write is followed by a flush. strace counts each system call by itself, and in each thread.
    const kills = ["fsync", "fdatasync"].map(async (call) => {
      for (let step = 1; ; step++) {
        const data = copy(`${call}-${step}`);
        const inject = ["-e", `trace=${call}`, "-e", `inject=${call}:signal=KILL:when=${step}`];
        const wrapper = ["strace", "-f", "-qq", "-o", "/dev/null", ...inject];
        const child = spawnKvorum([data, engine], { program, wrapper, env: { UV_THREADPOOL_SIZE: "1" } });
        const [code] = (await once(child, "exit")) as [number | null];
        const format = formatOf(data);
        const { converted, held } = await migrate(data, engine);
        expect(held).toEqual(whole.held);
        // Earlier releases must refuse a folder that is half converted.
        expect([1002, ...(converted === whole.converted ? [2] : []), ...(converted === 0 ? [9] : [])]).toContain(
          format,
        );
        expect(formatOf(data)).toBe(9);
        left.add(converted);
        if (code !== null) return expect(code).toBe(0);
      }
    });
    await Promise.all(kills);
    // Kills fell before, between and after the batches.
    expect(left.size).toBeGreaterThan(3);
  });

  it.each([0, 1_200_000])("with %i bytes free it says so, and continues when there is space", async (free) => {
    const { data, content } = oldFolder(engine);
    const script = `
      cp -a ${data} ${data}.before && mount -t tmpfs -o size=16m kvorum ${data} && cp -a ${data}.before/. ${data} || exit 99
      head -c 16777216 /dev/zero > ${data}/ballast 2> /dev/null; truncate -s -${free} ${data}/ballast
      "$@"; code=$?
      rm ${data}/ballast; cp -a ${data} ${data}.after; exit $code`;
    const { args } = await nodeOn(data, { flags: ["--engine", engine] });
    const wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"];
    const { code, stderr } = await kvorum(args, { wrapper });
    expect(stderr).toContain("no space");
    expect(code).not.toBe(0);
    const converted = await completed(`${data}.after`, engine, content);
    expect(converted).toBeGreaterThan(0);
    // The log converts nothing without the room to merge what it replaces.
    if (free > 0 && engine === "lmdb") expect(converted).toBeLessThan(Object.keys(content.keys).length);
  });
});

it("a folder on which the earlier release runs is refused, and stays as it is", async () => {
  const { data } = oldFolder("log");
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const tick = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1)?.split(" ")[19];
  const lock = (started: string): void =>
    writeFileSync(join(data, "LOCK.3"), JSON.stringify({ pid: process.pid, started }));
  lock(`${boot} ${tick}`);
  for (const args of [(await nodeOn(data)).args, ["check", "--data", data], ["reinstate", "--data", data]]) {
    const { code, stderr } = await kvorum(args);
    expect([code, stderr]).toEqual([5, expect.stringContaining(`in use by process ${process.pid}, an earlier Kvorum`)]);
  }
  expect(formatOf(data)).toBe(2);
  // An earlier process that had the same number.
  lock(`${boot} 1`);
  const { code, stderr } = await kvorum(["check", "--data", data, "--migrate"]);
  expect([code, stderr]).toEqual([0, expect.stringContaining("is migrated")]);
  expect([formatOf(data), readdirSync(data).toSorted()]).toEqual([9, ["FORMAT", "log"]]);
});

it("a backup of a stopped folder of format 2 is restored, and reinstate opens such a folder", async () => {
  const { data, content } = oldFolder("log");
  expect((await kvorum(["backup", "--data", data, "--to", `${data}.backup`])).code).toBe(0);
  expect((await kvorum(["reinstate", "--data", data])).code).toBe(0);
  expect(await completed(data, "log", content)).toBe(0);
  expect((await kvorum(["restore", `${data}.backup`, "--data", `${data}.new`, "--new-cluster", "x"])).code).toBe(0);
  expect(await completed(`${data}.new`, "log", content)).toBe(0);
});

it("a record that can't be read stops nothing, and is converted by a start that can read it", async () => {
  const { data, content } = oldFolder("log");
  const segment = execFileSync("grep", ["-rl", "value 17", data], { encoding: "utf8" }).trim();
  const replace = (from: string, to: string): void =>
    writeFileSync(segment, readFileSync(segment, "latin1").replace(from, to), "latin1");
  replace("value 17", "value ##");
  const node = await nodeOn(data);
  await node.start();
  expect(await siblingsAt(node, "plain/16")).toMatchObject([{ value: "value 16" }]);
  expect((await node.http.get("/v1/kv/plain/17")).status).toBeGreaterThanOrEqual(500);
  await node.kill();
  replace("value ##", "value 17");
  expect(await completed(data, "log", content)).toBe(1);
});
