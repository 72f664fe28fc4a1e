// tier: more
/** The simulator's command line as developers of Kvorum use it. `test/run.mjs` runs it for longer. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, it } from "vitest";
import { count, isLong } from "../packages/core/test/counts.js";
import { SHORT_LIVED } from "./support/v8.js";

const MAIN = fileURLToPath(new URL("../packages/simulator/cli/dist/main.js", import.meta.url));
/** As in `npm run sim`, with less optimization, since these runs are short. */
const V8_FLAGS = [...SHORT_LIVED, "--always-sparkplug", "--max-inlined-bytecode-size-cumulative=300"];

/** These tests are about the command, so small clusters will do. */
const SMALL = isLong ? [] : ["--nodes", "2"];

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Report {
  readonly seeds: number;
  readonly digest: string;
  readonly violations: readonly { readonly seed: number; readonly invariant: string; readonly replay: string }[];
}

function sim(...args: string[]): Promise<Ended> {
  return new Promise((resolve) => {
    execFile(process.execPath, [...V8_FLAGS, MAIN, ...args], { maxBuffer: 1 << 26 }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === "number" ? error.code : error === null ? 0 : -1, stdout, stderr });
    });
  });
}

const reportOf = ({ stdout }: Ended): Report => JSON.parse(stdout) as Report;

describe("npm run sim", () => {
  const SEEDS = count(2, 12);
  const seeds = ["--seeds", String(SEEDS), ...SMALL, "--json"];
  let alone: Ended;
  beforeAll(async () => {
    alone = await sim(...seeds, "--workers", "1");
  });

  it("prints the same digest for the same seeds with any number of threads, and another for other seeds", async () => {
    const { digest } = reportOf(alone);
    expect(reportOf(await sim(...seeds, "--workers", "3")).digest).toBe(digest);
    // One thread compiles the code once.
    expect(reportOf(await sim(...seeds, "--first", "7", "--workers", "1")).digest).not.toBe(digest);
  });

  it("answers --json with one document that has all documented fields", () => {
    expect(alone.code).toBe(0);
    const report: unknown = JSON.parse(alone.stdout);
    expect(report).toMatchObject({ seeds: SEEDS, violations: [] });
    for (const name of ["steps", "virtualSeconds", "digest", "acknowledged", "unknown", "faults"]) {
      expect(report).toHaveProperty(name);
    }
  });

  it("lists its plants, finds one, exits 1, and prints the command that replays the failure", async () => {
    const plants = JSON.parse((await sim("--plants", "--json")).stdout) as { name: string; what: string }[];
    expect(plants.map(({ name }) => name)).toContain("ack-before-flush");
    const found = await sim("--plant", "ack-before-flush", "--seeds", "10", "--workers", "1", "--json");
    const [violation] = reportOf(found).violations;
    expect(found.code).toBe(1);
    expect(violation?.replay).toBe(`npm run sim -- --seed ${violation?.seed} --plant ack-before-flush --trace`);
    const args = violation?.replay.split(" -- ")[1]?.split(" ") ?? [];
    const replayed = await sim(...args);
    expect(replayed.code).toBe(1);
    expect(replayed.stdout).toContain(`VIOLATED ${violation?.invariant} at seed ${violation?.seed}`);
  });

  it.runIf(isLong).each(["session-takes-less", "stale-ring-accepted"])(
    "finds %s, which shows with only some seeds of its scenario",
    async (plant) => {
      const found = await sim("--plant", plant, "--seeds", "1", ...SMALL, "--json");
      expect([found.code, reportOf(found).violations[0]?.replay]).toEqual([1, expect.stringContaining("--scenario")]);
    },
  );

  it("prints the story of one seed", async () => {
    const told = await sim("--seed", "42", ...SMALL, "--trace");
    expect(told.code).toBe(0);
    expect(told.stdout).toMatch(/the cluster is founded: n1/);
    expect(told.stdout).toMatch(/c1 > n\d: PUT carts\//);
  });

  it.each([[["--plant", "no-such-bug"]], [["--seeds", "none"]], [["--what"]]].slice(0, count(1, 3)))(
    "refuses %j with one line and usage",
    async (args) => {
      const refused = await sim(...args);
      expect([refused.code, refused.stdout]).toEqual([2, ""]);
      expect(refused.stderr).toContain("Usage: npm run sim");
    },
  );
});
