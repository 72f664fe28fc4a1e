// tier: more
/** The commands, HTTP calls and programs of the last release's manual end the same on that release and on this build (I1580). */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Dev } from "../support/dev.js";
import { freePortBase } from "../support/node.js";
import { bin, kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { differences } from "./manual/differences.js";
import type { KeptManual } from "./manual/keep.js";
import { envOf, replay, type Build, type Outcome } from "./manual/replay.js";
import { LAST_RELEASE } from "./releases.js";

/**
 * Wrong results of a release that were corrected on purpose. `difference` is the beginning of what this test reports.
 * Those of earlier releases have no effect, and can go.
 */
const CORRECTED: readonly { release: string; command: string; difference: string; reason: string }[] = [
  ...["lines/0/json/conflicts", "lines/0/json/total"].map((difference) => ({
    release: "0.7.0",
    command: "/v1/conflicts?state=open&order=newest",
    difference,
    reason: "An earlier page has read carts/alice as a document, which now writes its clean merge back.",
  })),
  {
    release: "0.7.0",
    command: "program docs-guide-schemas-md-1",
    difference: 'lines/3: "1" became "2"',
    reason: "A count through a schema left out a document that has the value only as its default.",
  },
];

/** Upgrade steps, as edits of the commands and programs that need them. Both builds run the edited ones. */
const STEPS: readonly { release: string; from: string; to: string; reason: string }[] = [];

const withSteps = (command: string): string =>
  STEPS.reduce((text, { release, from, to }) => (release === LAST_RELEASE ? text.replace(from, to) : text), command);

const { pages: kept, files } = JSON.parse(
  brotliDecompressSync(readFileSync(new URL(`releases/${LAST_RELEASE}.manual.json.br`, import.meta.url))).toString(),
) as KeptManual;
const pages = kept.map((page) => ({
  ...page,
  blocks: page.blocks.map((block) => block.map(withSteps)),
  programs: Object.fromEntries(Object.entries(page.programs).map(([name, code]) => [name, withSteps(code)])),
}));

/** Both builds get a folder in the checkout's `node_modules`. Only the release has packages of its own there. */
function useBuilds(): readonly [Build, Build] {
  const folder = mkdtempSync(fileURLToPath(new URL("../../node_modules/.kvorum-manual-", import.meta.url)));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const before = join(folder, "before");
  const now = join(folder, "now");
  mkdirSync(now);
  for (const [name, text] of Object.entries(files)) {
    const file = join(before, "node_modules", name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  return [
    { program: join(before, "node_modules/kvorum/bin/kvorum.js"), folder: before, mayExitEarly: true },
    { program: bin, folder: now },
  ];
}

/** The release must do what its page says. Otherwise both builds could fail alike for a fault of this test. */
function expectAsDocumented(outcomes: readonly Outcome[]): void {
  for (const { command, exitCode, stderr } of outcomes) {
    const [, announced = 0] = /\(exit code (\d+)\)/.exec(command) ?? [];
    // `wait` returns the signal that has ended a node.
    if (!command.includes("wait $")) expect(exitCode, `${command}\n${stderr}`).toBe(Number(announced));
  }
}

function expectSame(before: readonly Outcome[], now: readonly Outcome[]): void {
  expectAsDocumented(before);
  const found = before.flatMap((outcome, at) => {
    const { command } = outcome;
    const corrected = CORRECTED.filter((each) => each.release === LAST_RELEASE && command.includes(each.command));
    return differences(outcome, now[at] as Outcome)
      .filter((line) => !corrected.some(({ difference }) => line.startsWith(difference)))
      .map((line) => `${command}\n${line}\n${now[at]?.stderr}`);
  });
  expect(found).toEqual([]);
}

it("random versions and digests are no difference, whatever their characters, but a changed value is one", () => {
  const outcome = (cluster: string, seen: string, value: string) => {
    const stdout = JSON.stringify({ etag: `"${cluster}-00000004-00000001-000000000001"`, seen, value });
    return { command: "curl", exitCode: 0, stdout, stderr: "", heads: [] };
  };
  const before = outcome("30362923", "-46m-baQaebs1GCIafXvVC", "ada");
  expect(differences(before, outcome("8df44063", "alPiiSsobSxlyXEdekxyLI", "ada"))).toEqual([]);
  expect(differences(before, outcome("8df44063", "alPiiSsobSxlyXEdekxyLI", "bob"))).toHaveLength(1);
});

describe(`the manual of ${LAST_RELEASE}`, () => {
  const builds = useBuilds();

  describe("on `kvorum dev`", () => {
    const devs: Dev[] = [];
    let portBases: number[];

    async function startDev(build: Build): Promise<number> {
      const base = await freePortBase(23);
      const following = { program: build.program, env: envOf(build) };
      const dev = new Dev(["--port-base", String(base), "--gossip-interval", "200ms"], following);
      devs.push(dev);
      await dev.ready();
      const status = () => kvorum(["status", "--url", `http://127.0.0.1:${base}`], following);
      await until("all members are up", async () => (await status()).stdout.includes("3 members, 3 up"));
      return base;
    }
    beforeAll(async () => void (portBases = await Promise.all(builds.map(startDev))));
    afterAll(() => Promise.all(devs.map((dev) => dev.stop("SIGTERM"))));

    it.each(pages.filter(({ hasOwnNodes }) => !hasOwnNodes))("$name", async (page) => {
      const [before = [], now = []] = await Promise.all(builds.map((build, at) => replay(page, build, portBases[at]!)));
      expectSame(before, now);
    });
  });

  it.concurrent.each(pages.filter(({ hasOwnNodes }) => hasOwnNodes))("$name", async (page) => {
    const [before = [], now = []] = await Promise.all(
      builds.map(async (build) => replay(page, build, await freePortBase(32))),
    );
    expectSame(before, now);
  });
});
