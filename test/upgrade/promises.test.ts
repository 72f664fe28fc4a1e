// tier: more
/** Programs and scripts that were written for any release work with today's packages (I215). */
import { execFile } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { brotliDecompressSync } from "node:zlib";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { answersOf } from "./face/answers.js";
import { commandsOf } from "./face/commands.js";
import { declarationsOf } from "./face/declarations.js";
import { typesOf } from "./face/types.js";
import { wideningsOf, type Declarations } from "./face/widenings.js";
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
  // The name of an index is a type parameter, which is string unless the program declares indexes (client/test/typed/index-types.test.ts).
  /^type \S+\.find\(1\) can be string$/,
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

/**
 * The types that were widened after a release, by the last release whose programs that breaks. They cannot be narrowed again,
 * because later programs use them. Do not add to this: give a wider type a new name.
 */
const WIDENED: Readonly<Record<string, readonly string[]>> = {
  b8fd16d: ["Entry.context", "WriteOptions.context"],
  e6a9945: [
    "Fault.operation",
    "FaultyOperation",
    "NodeOptions.lwwHistory",
    "NodeOptions.siblingsBytesMax",
    "NodeOptions.valueBytesMax",
  ],
  cddfcbf4: ["KvorumError.code", "KvorumErrorCode", "MergeRule", "MergeRule.by", "MergeSettings.merge"],
  e7eaa80e: [
    ...["BucketChange", "BucketDefaults", "Entry", "LockOptions"].map((type) => `${type}.ttl`),
    ...["PutOptions", "TransactionPutOptions", "UpdateOptions"].map((type) => `${type}.ttl`),
    ...["BucketDefaults", "CallOptions", "ClientDefaults", "LinkWaitOptions", "LockWaitOptions"].map(
      (type) => `${type}.timeout`,
    ),
    ...["BucketDefaults", "ClientDefaults", "ReadOptions"].map((type) => `${type}.hedge`),
    "ConnectOptions.token",
    "RequestTrace.operation",
    "UnmergedPath.value",
  ],
};

describe("a program that reads the exported types of a release (I1170)", () => {
  const stored = (release: string): Declarations =>
    JSON.parse(
      brotliDecompressSync(readFileSync(new URL(`releases/${release}.types.json.br`, import.meta.url))).toString(),
    );

  it("still compiles, except where the upgrade guide says so", () => {
    const found = wideningsOf(
      root,
      declarationsOf(root),
      Object.fromEntries(releases.map((each) => [each, stored(each)])),
    );
    const guide = readFileSync(join(root, "docs/guide/upgrading.md"), "utf8");
    for (const [at, release] of releases.entries()) {
      const excused = releases.slice(at).flatMap((each) => WIDENED[each] ?? []);
      expect
        .soft(
          found[release]!.filter(({ name }) => !excused.includes(name)),
          release,
        )
        .toEqual([]);
      for (const name of WIDENED[release] ?? []) {
        expect
          .soft(
            found[release]!.map((each) => each.name),
            "an exception that is not needed",
          )
          .toContain(name);
        expect.soft(guide.includes(`\`${name}\``), `the guide names ${name}`).toBe(true);
      }
    }
  }, 400_000);

  it("is known to break by each kind of widening, and by no addition", () => {
    const packageOf = (text: string): Declarations =>
      Object.fromEntries(
        ["@kvorum/client", "kvorum"].flatMap((name) => [
          [
            `${name}/package.json`,
            JSON.stringify({
              type: "module",
              exports: { ".": { types: "./a.d.ts" }, "./testing": { types: "./b.d.ts" } },
            }),
          ],
          [`${name}/a.d.ts`, name === "kvorum" ? text : "export {};"],
          [`${name}/b.d.ts`, "export {};"],
        ]),
      );
    const text = `
      export interface Options { ttl?: number /* | string */; /* more?: string; */ }
      export type Event = { type: "put"; value: string /* | null */ } | { type: "delete"; value?: null };
      export type State = "up" | "down" /* | "gone" */;
      interface Candidate<T> { value: T /* | undefined */; writers: /* readonly */ string[]; at/* ? */: number }
      export declare class Bucket<T> {
        #private;
        get(key: string /* | number */, options?: Options): Promise<{ candidates: Candidate<T>[] }>;
        /* get(keys: string[]): Promise<null>; */
        update(change: (count: number /* | bigint */) => T /* | Promise<T> */): AsyncIterable<string /* | Error */>;
      }`;
    const { before } = wideningsOf(root, packageOf(text.replaceAll(/\/\*|\*\//g, "")), { before: packageOf(text) });
    expect(before!.map(({ name, now }) => `${name}: ${now}`).sort()).toEqual([
      "Bucket.update(): Error",
      "Bucket.update(1)(1): bigint",
      "Candidate.at: undefined",
      "Candidate.value: undefined",
      "Candidate.writers: readonly string[]",
      "Event.value: null",
      "Options.ttl: string",
      'State: "gone"',
    ]);
  }, 60_000);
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
    if (runsAll(release)) cluster = await startCluster(1);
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
