// tier: more
/** Programs and scripts that were written for any release work with today's packages (I215). */
import { execFile } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { answersOf } from "./face/answers.js";
import { commandsOf } from "./face/commands.js";
import { typesOf } from "./face/types.js";
import { releases, runsAll, useRelease } from "./releases.js";

const root = fileURLToPath(new URL("../..", import.meta.url));
const run = async (command: string, args: readonly string[], cwd: string): Promise<string> => {
  const ended = await promisify(execFile)(command, args, { cwd }).catch((error: Error & { stdout: string }) => {
    throw new Error(`${error.message}\n${error.stdout}`);
  });
  return ended.stdout;
};

/** Lines that no longer hold, on purpose. */
const changed = [
  // Without a terminal it needs the context of the versions that were shown (docs/guide/upgrading.md).
  /^script resolve c two --pick 1 (exits with 0|prints \.context)/,
  // These commands failed in e6a9945, by mistake.
  /^script (check --data|restore) \$\/backup .*(exits with 5|prints \.(detail|title|type))/,
  // These types have only become more exact for callers, which client/test/typed/option-types.test.ts compiles: a result is
  // still `Listed` or `Sorted` and has a cursor too, and a schema's input has a type parameter, which writes also take.
  /^type \S+\.(entries|range)\(\)<> (can be (Listed|Sorted)|needs only \{sort, value, version\})$/,
  /^type (\S+\.schema<> can be unknown|Transaction\.put\(3\) can be NoInfer<T>)$/,
  // Nodes take the same requests. The OpenAPI document describes them in forms that generators of clients understand.
  /^route \w+ \S+ (header If-None-Match = \*|header Kvorum-TTL (= none|as integer)|body \*\/\* )$/,
];

it("no exported name or type, flag, setting, route, field, exit code or metric of a release is gone", async () => {
  const recorded = readFileSync(new URL("public-face.txt", import.meta.url), "utf8")
    .trimEnd()
    .split("\n");
  const today = new Set([...typesOf(root, recorded), ...(await commandsOf(root)), ...(await answersOf())]);
  const gone = recorded.filter((line) => !today.has(line) && !changed.some((pattern) => pattern.test(line)));
  expect(gone).toEqual([]);
});

describe.each(releases)("the programs of %s", (release) => {
  const { programs } = useRelease(release);
  let cluster: LocalCluster;
  beforeAll(async () => {
    copyFileSync(new URL(`programs/${release}.ts`, import.meta.url), join(programs, "uses.ts"));
    // One part expects an installation without LMDB, which this checkout has. test/packages tests that.
    const smoke = join(programs, "smoke.mjs");
    writeFileSync(smoke, readFileSync(smoke, "utf8").replace(/^const lmdb = .*?\n\n/ms, ""));
    const sources = readdirSync(programs).filter((file) => file.endsWith(".ts"));
    const flags = ["--strict", "--skipLibCheck", "--target", "es2023", "--module", "nodenext", "--types", "node"];
    await run(join(root, "node_modules/.bin/tsc"), ["--ignoreConfig", ...flags, ...sources], programs);
    cluster = await startCluster(1);
  });
  afterAll(() => cluster?.close());

  const hasMerging = !["b8fd16d", "e6a9945"].includes(release);
  // The examples and smoke.mjs differ little between releases. All are compiled, but a short run runs only the first and the last.
  it.runIf(runsAll(release)).each([
    ["shopping-cart.js", hasMerging ? "1 version: 3 pen, 1 lamp, 1 ink" : "1 version: book, lamp, pen, ink"],
    ["stock-count.js", "1 version after the write-back"],
    ["account-balance.js", "2 balances, the latest: 7500 cents"],
    ["document.js", hasMerging ? "/title: Ready or Rings?" : '"tags":["dynamo","new","paper"],"title":"Ready"'],
    ["person-decides.js", "decided: delivery in June"],
    ["likes.js", "17 likes"],
  ])("compile and run: the example %s", async (file, line) => {
    expect(await run(process.execPath, [file, ...cluster.seeds], programs)).toContain(line);
  });

  it("compile and run: the fake, an embedded node, a cluster, and what later releases have changed", async () => {
    if (runsAll(release)) expect(await run(process.execPath, ["smoke.mjs", "1"], programs)).toContain("works on Node");
    expect(await run(process.execPath, ["uses.js", join(programs, "data")], programs)).toBe("end\n");
  });
});
