// tier: more
/** `npm run bench` works from end to end: it starts every system, no operation fails, and it writes the figures to a file. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { KINDS } from "../bench/dist/paced/requests.js";
import { ratioOf } from "../bench/dist/ratio.js";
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
    "append",
    "update",
    "document-increment",
    "consistent-put",
    "document-get",
    "down-put",
    "delete",
    "sibling-put",
    "expiry-read",
    "often-patch",
    "sum-update",
  ].slice(0, count(4, 11));
  const { lines, machine, stdout } = await bench("--rows", rows.join(), "--systems", "kvorum");
  expect(lines.map(({ row }) => row)).toEqual(rows);
  expect(stdout).toContain(machine.model);
  expect(stdout).toContain("| request | system | load | ops/s | median, ms | p99, ms | server CPU, µs |");
  expect(stdout).toMatch(/^\| `update`, default bucket \| Kvorum \| 8 in flight \| [\d,]+ \|/m);
});

test.concurrent("frames: the simulator's counts are printed", async () => {
  const { stdout } = await run("frames", "--members", "3");
  expect(stdout).toMatch(/^\| get \| 4\.6 \|$/m);
});

/** Runs `compare` or `flood` on a few small documents, and gives the tables that it has saved. */
async function paced(...args: string[]): Promise<Record<"lines" | "idle", Record<string, string | number>[]>> {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-bench-test-"));
  try {
    const out = join(folder, "result.json");
    await run(...args, "--members", "3", "--value-size", "1000", "--records", "50", "--out", out);
    return JSON.parse(await readFile(out, "utf8"));
  } finally {
    await rm(folder, { recursive: true });
  }
}

test.concurrent("compare: every kind of request is sent, and its CPU time and frames are counted", async () => {
  const brief = ["--rate", "20", "--warmup", "1", "--concurrency", "1", "--turns", "1", "--seconds", "0.05"];
  const { lines, idle } = await paced(
    "compare",
    "--kinds",
    KINDS.join(),
    "--via",
    "client,http",
    "--systems",
    "kvorum,null",
    ...brief,
  );
  expect(lines).toHaveLength(2 * KINDS.length + 3);
  for (const line of lines) {
    // A busy machine can make any request time out.
    expect(line["failed"]).toMatch(/^(0|((timeout|overloaded|HTTP 50[34]): \d+(, )?)+)$/);
    expect(line["server CPU, µs"]).toBeGreaterThan(0);
  }
  // Each read has a response to the client. The frames between the nodes come on top, but reads may share those.
  expect(lines[0]).toMatchObject({ request: "get", caller: "Kvorum, client" });
  expect(Number(lines[0]!["own frames"])).toBeGreaterThan(1);
  expect(idle.map(({ system }) => system)).toEqual(["Kvorum", "baseline"]);
});

test.concurrent("compare: another checkout takes turns with this one, and the ratio has its interval", async () => {
  const checkout = fileURLToPath(new URL("..", import.meta.url));
  const brief = ["--warmup", "1", "--concurrency", "4", "--turns", "3", "--seconds", "0.05", "--lull", "0.05"];
  const { lines } = await paced(
    "compare",
    "--systems",
    "kvorum",
    "--before",
    checkout,
    "--warmup-seconds",
    "0.05",
    ...brief,
  );
  expect(lines).toMatchObject([
    { caller: "the other checkout, client", "relative rate": "1" },
    { caller: "Kvorum, client", "relative CPU": expect.stringMatching(/^[\d.]+ \([\d.]+–[\d.]+\)$/) },
  ]);
  for (const line of lines) expect(Object.keys(line)).toContain("after the lull, ops/s");
});

test("a ratio ignores what the machine's speed does to both sides, and its interval is Student's", () => {
  const steady = ratioOf([120, 60, 240], [100, 50, 200]);
  for (const figure of Object.values(steady)) expect(figure).toBeCloseTo(1.2);
  // The logarithms are 1 and -1, so their standard error is 1.
  const { mean, to } = ratioOf([Math.E, 1], [1, Math.E]);
  expect([mean, Math.log(to)]).toEqual([expect.closeTo(1), expect.closeTo(12.71)]);
});

test.concurrent("flood: no more is served than was sent", async () => {
  const brief = ["--warmup", "0.2", "--concurrency", "4", "--seconds", "0.4", "--recovery", "0.1"];
  const { lines } = await paced("flood", "--systems", "null", "--times", "0.5,2", ...brief);
  expect(lines).toMatchObject(["0.5 ×", "2 ×"].map((flood) => ({ request: "patch", flood, failed: "0" })));
  // The schedule rounds its number of requests up.
  const oneRequest = 1 / (0.4 * Number(lines[0]!["capacity, requests/s"]));
  expect(Number(lines[0]!["served within 1 s, share of the capacity"])).toBeLessThanOrEqual(0.505 + oneRequest);
});

interface TailFigures {
  readonly requests: number;
  readonly failures: object;
}
interface TailLine {
  readonly event: string;
  readonly caller: string;
  readonly all: TailFigures;
  readonly reads: TailFigures;
  readonly writes: TailFigures;
  readonly turns: readonly { readonly role?: string; readonly seconds: number }[];
}

test.concurrent("tail: every caller keeps its rate through each event, and no request is malformed", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-bench-test-"));
  try {
    const out = join(folder, "tail.json");
    const plot = join(folder, "tail.svg");
    const events = isLong
      ? ["none", "restart", "crash", "hang", "limp", "slow-disk", "join", "leave"]
      : ["limp", "slow-disk"];
    const brief = ["--members", "3", "--turns", "1", "--seconds", "0.5", "--warmup", "0.1", "--records", "100"];
    const files = ["--out", out, "--plot", plot];
    const { stdout } = await run("tail", "--events", events.join(), "--rate", "24", "--kinds", ...brief, ...files);
    const { lines } = JSON.parse(await readFile(out, "utf8")) as { lines: TailLine[] };

    const callers = ["Kvorum, TCP", "Kvorum, URLs", "Kvorum, HTTP"];
    const expected = events.flatMap((event) => callers.map((caller) => ({ event, caller })));
    expect(lines).toMatchObject(expected);
    for (const { event, caller, all, reads, writes, turns } of lines) {
      expect(turns).toHaveLength(1);
      // The schedule does not depend on the responses: each of the three callers has 8 requests a second.
      expect(Math.abs(all.requests - 8 * turns[0]!.seconds)).toBeLessThanOrEqual(1);
      expect(reads.requests + writes.requests).toBe(all.requests);
      expect(stdout).toContain(`| ${event} | ${caller} | ${all.requests.toLocaleString("en")} |`);
      expect(stdout).toContain(`| ${event} | ${caller} | transaction |`);
      if (event === "limp") expect(turns[0]!.role).toBe("node of the URL client");
    }
    // A busy machine can make any request time out. But these failures show a mistake in the benchmark.
    const codes = lines.flatMap(({ all }) => Object.keys(all.failures));
    const ofMistakes = /^(HTTP 4(?!09)|bad-request|\w+Error$)/;
    expect(codes.filter((code) => ofMistakes.test(code))).toEqual([]);
    expect((await readFile(plot, "utf8")).match(/<polyline points="\d/g)).toHaveLength(2 * expected.length);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test.for([
  [["tail", "--via", "udp"], "--via: udp is none of tcp, urls, http\n"],
  [["tail", "--turns", "6"], "--turns: at most one for each of the 5 members, not 6\n"],
  [["compare", "--records", "70"], "--records: a multiple of 50, not 70\n"],
  [["--seconds", "never"], "--seconds: a number above 0, not never\n"],
  [["--members", "2"], "--members: from 3 to 50, not 2\n"],
  [["growth", "keys", "many"], "COUNT: a number above 0, not many\n"],
] as const)("%j ends it with exit code 2 and one line", async ([args, stderr]) => {
  const failure: unknown = await run(...args).catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: 2, stderr });
});

test("queries: a help desk's requests and a backfill are measured", async () => {
  const { stdout } = await run("queries", "--members", "1", "--tickets", "200", "--rounds", "1");
  expect(stdout).toMatch(/\| a grouped count of one tenant \| [\d.]+ \|/);
  expect(stdout).toMatch(/\| a backfill \| [1-9][\d,]* \|/);
});

test("indexes: find equals entries after a kill and a restart, and searches and updates are measured", async () => {
  const sizes = ["--members", "1", "--documents", "1000", "--records", "100", "--reads", "10"];
  const brief = ["--rounds", "1", "--seconds", "0.3", "--warmup", "0.05"];
  const { stdout } = await run("indexes", ...sizes, ...brief);
  expect(stdout).toMatch(/\| documents that find and entries list alike \| [\d,]{3,} \|/);
  expect(stdout).toMatch(/\| two indexes, an indexed field changes \|.* 0 \|$/m);
});
