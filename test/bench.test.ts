// tier: more
/** `npm run bench` works from end to end: it starts every system, no operation fails, and it writes the figures to a file. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { count, isLong } from "../packages/core/test/counts.js";
import { cleanEnvironment } from "./support/program.js";
import { SHORT_LIVED } from "./support/v8.js";

/** These tests are about the command, so a small ring will do. Quick gossip ends the waits for members early. */
const SMALL = { KVORUM_PARTITIONS: "64", KVORUM_GOSSIP_INTERVAL: "200ms" };
const env = { ...cleanEnvironment(), ...(!isLong && SMALL) };
const run = (...args: string[]) => promisify(execFile)(process.execPath, [...SHORT_LIVED, main, ...args], { env });
const main = fileURLToPath(new URL("../bench/dist/main.js", import.meta.url));

interface Result {
  readonly machine: { readonly model: string };
  readonly lines: readonly {
    readonly row: string;
    readonly system: string;
    readonly workload: string;
    readonly errors: number;
  }[];
  readonly rounds: readonly { readonly system: string; readonly ops: number }[];
}

/** Runs the matrix briefly, and checks that no operation failed. */
async function bench(...flags: string[]): Promise<Result & { stdout: string }> {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-bench-test-"));
  try {
    const out = join(folder, "result.json");
    const brief = ["--seconds", "0.5", "--warmup", "0.05", "--rounds", "1", "--records", "50", "--concurrency", "8"];
    const { stdout } = await run(...brief, ...flags, "--out", out);
    const result = JSON.parse(await readFile(out, "utf8")) as Result;
    for (const line of result.lines) expect(line).toMatchObject({ errors: 0 });
    // On a busy machine, a single round may end before its first answer.
    expect(result.rounds.some(({ ops }) => ops > 0)).toBe(true);
    return { ...result, stdout };
  } finally {
    await rm(folder, { recursive: true });
  }
}

test.concurrent("YCSB's workloads run on every system that is named, also in an open loop", async () => {
  const systems = ["null", "null-memory", "kvorum-http"];
  const { lines, stdout } = await bench("--workloads", "f", "--rates", "50", "--systems", systems.join());
  expect(lines.map(({ workload, system }) => `${workload} ${system}`)).toEqual(
    ["f", "a"].flatMap((workload) => systems.map((system) => `${workload} ${system}`)),
  );
  expect(stdout).toContain("| baseline, ops/s | relative to the baseline |");
});

test.concurrent("the rows of the matrix are printed in the order asked for, as a Markdown table", async () => {
  const rows = [
    "down-put",
    "update",
    "document-get",
    "append",
    "delete",
    "sibling-put",
    "expiry-read",
    "often-patch",
    "sum-update",
  ].slice(0, count(4, 9));
  const { lines, machine, stdout } = await bench("--rows", rows.join(), "--systems", "kvorum");
  expect(lines.map(({ row }) => row)).toEqual(rows);
  expect(stdout).toContain(machine.model);
  expect(stdout).toContain("| request | system | load | ops/s | median, ms | p99, ms | server CPU, µs |");
  expect(stdout).toMatch(/^\| `update`, default bucket \| Kvorum \| 8 in flight \| [\d,]+ \|/m);
});

test.concurrent("another checkout takes turns with this one, also for documents, registers and tables", async () => {
  const rows = ["document-patch", "document-increment", "consistent-put", "put-item"];
  const checkout = fileURLToPath(new URL("..", import.meta.url));
  const { lines, stdout } = await bench("--rows", rows.join(), "--systems", "kvorum,kvorum-http", "--before", checkout);
  expect(lines.map(({ row, system }) => `${row} ${system}`)).toEqual([
    "document-patch kvorum",
    "document-patch before",
    "document-increment kvorum",
    "document-increment before",
    "consistent-put kvorum",
    "consistent-put before",
    "put-item kvorum-http",
    "put-item before-http",
  ]);
  expect(stdout).toContain("| paired ratio to the other checkout |");
});

test.concurrent("frames: the simulator's counts are printed", async () => {
  const { stdout } = await run("frames", "--members", "3");
  expect(stdout).toMatch(/^\| get \| 5\.0 \|$/m);
});

test.for([
  [["--seconds", "never"], "--seconds: a number above 0, not never\n"],
  [["--members", "2"], "--members: from 3 to 50, not 2\n"],
  [["growth", "keys", "many"], "COUNT: a number above 0, not many\n"],
] as const)("%j ends it with exit code 2 and one line", async ([args, stderr]) => {
  const failure: unknown = await run(...args).catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: 2, stderr });
});

test("indexes: find equals entries after a kill and a restart, and searches and updates are measured", async () => {
  const sizes = ["--members", "1", "--documents", "1000", "--records", "100", "--reads", "10"];
  const brief = ["--rounds", "1", "--seconds", "0.3", "--warmup", "0.05"];
  const { stdout } = await run("indexes", ...sizes, ...brief);
  expect(stdout).toMatch(/\| documents that find and entries list alike \| [\d,]{3,} \|/);
  expect(stdout).toMatch(/\| two indexes, an indexed field changes \|.* 0 \|$/m);
});
