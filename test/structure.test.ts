// tier: short
/** Each rule of `npm run structure` can fail: a small tree of sources breaks all of them, one at a time, and each is reported. */
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const root = resolve(import.meta.dirname, "..");
const core = "packages/core/src";
const server = "packages/server/src";

/** A file, what it imports (`type` for its types only), and the rule that this breaks. */
const broken: readonly (readonly [file: string, imported: string, rule: string, kind?: "type"])[] = [
  [`${core}/base/a.ts`, `${core}/ring/fine.ts`, "base-imports-only-base"],
  [`${core}/ring/a.ts`, `${core}/gossip/fine.ts`, "rooms-import-only-base", "type"],
  [`${core}/ring/b.ts`, `${core}/ports/fine.ts`, "rooms-import-only-base"],
  [`${core}/merging/a.ts`, `${core}/ring/fine.ts`, "merging-imports-only-versions-and-base"],
  [`${core}/receipts/a.ts`, `${core}/ring/fine.ts`, "receipts-import-only-ports-wire-and-base"],
  [`${core}/feeds/a.ts`, `${core}/links/fine.ts`, "feeds-import-only-base"],
  [`${core}/node/feeds/a.ts`, `${core}/links/fine.ts`, "feeds-and-subscriptions-know-no-links"],
  [`${core}/node/subscriptions/a.ts`, `${core}/node/links/fine.ts`, "feeds-and-subscriptions-know-no-links", "type"],
  [`${core}/wire/a.ts`, `${core}/ring/fine.ts`, "wire-and-ports-import-only-base"],
  [`${core}/ports/a.ts`, `${core}/node/api/fine.ts`, "wire-and-ports-import-only-base", "type"],
  [`${core}/node/api/a.ts`, `${core}/node/rpc/fine.ts`, "node-imports-downwards", "type"],
  [`${core}/node/environment.ts`, `${core}/node/rpc/fine.ts`, "node-imports-downwards", "type"],
  [`${core}/node/replica/a.ts`, `${core}/node/handoff/fine.ts`, "node-imports-downwards"],
  [`${core}/node/rebalancing/a.ts`, `${core}/node/requests/fine.ts`, "node-imports-downwards"],
  [`${core}/node/quorums/a.ts`, `${core}/node/writes/fine.ts`, "node-imports-downwards"],
  [`${core}/node/membership/facts/a.ts`, `${core}/node/membership/fine.ts`, "membership-imports-downwards"],
  [`${core}/node/admin/a.ts`, `${core}/node/node.ts`, "node-imports-downwards", "type"],
  [`${core}/node/node.ts`, `${core}/node/start/fine.ts`, "node-imports-downwards"],
  [`${core}/node/another/a.ts`, `${core}/base/fine.ts`, "node-folders-are-in-the-order"],
  [`${core}/node/dispatch.ts`, `${core}/node/compose/parts.ts`, "only-node-and-start-compose", "type"],
  [`${core}/ring/circle-a.ts`, `${core}/ring/circle-b.ts`, "no-cycles", "type"],
  [`${core}/versions/a.ts`, `${core}/versions/missing.ts`, "everything-resolves"],
  [`${core}/versions/b.ts`, "packages/store/src/index.ts", "core-has-no-dependencies"],
  ["packages/store/src/circle-a.ts", "packages/store/src/circle-b.ts", "no-cycles", "type"],
  ["packages/store/src/a.ts", "packages/server/src/index.ts", "client-and-store-import-only-core"],
  ["packages/client/src/port/a.ts", "packages/client/src/handles/fine.ts", "client-imports-downwards", "type"],
  ["packages/client/src/another/a.ts", "packages/client/src/base/fine.ts", "client-folders-are-in-the-order"],
  ["packages/simulator/src/a.ts", "packages/server/src/index.ts", "simulator-imports-only-core-and-store"],
  ["packages/simulator/src/applications/oracle/oracle.ts", `${core}/index.ts`, "the-oracle-knows-no-merge"],
  ["packages/server/src/cli/a.ts", "packages/simulator/src/index.ts", "server-imports-no-simulator"],
  [`${server}/config/a.ts`, `${server}/runtime/fine.ts`, "server-imports-downwards", "type"],
  [`${server}/storage/a.ts`, `${server}/api/fine.ts`, "server-imports-downwards"],
  [`${server}/runtime/run-node.ts`, `${server}/cli/fine.ts`, "server-imports-downwards"],
  [`${server}/observability/a.ts`, `${server}/api/fine.ts`, "server-imports-downwards", "type"],
  [`${server}/network/http/a.ts`, `${server}/api/fine.ts`, "server-imports-downwards", "type"],
  [`${server}/backups/a.ts`, `${server}/api/fine.ts`, "server-imports-downwards", "type"],
  [`${server}/api/b.ts`, `${server}/backups/fine.ts`, "apis-import-no-adapters"],
  [`${server}/import-export/a.ts`, `${server}/cli/fine.ts`, "server-imports-downwards", "type"],
  [`${server}/another/a.ts`, `${server}/config/fine.ts`, "server-folders-are-in-the-order"],
  [`${server}/runtime/a.ts`, `${server}/api/fine.ts`, "only-composition-imports-apis"],
  [`${server}/storage/b.ts`, `${server}/observability/fine.ts`, "adapters-know-no-requests"],
  [`${server}/api/a.ts`, `${server}/storage/fine.ts`, "apis-import-no-adapters"],
  [`${server}/dynamodb/model/a.ts`, `${server}/config/fine.ts`, "dynamodb-model-is-pure", "type"],
  [`${server}/api/rest/a.ts`, `${server}/dynamodb/api/fine.ts`, "apis-import-no-other-api"],
  [`${server}/api/rest/b.ts`, `${server}/api/embedded/fine.ts`, "apis-import-no-other-api"],
  ["packages/playground/src/a.ts", "packages/server/src/index.ts", "playground-runs-in-a-browser"],
  ["packages/playground/src/cluster/a.ts", "packages/playground/src/page/fine.ts", "playground-model-knows-no-page"],
  ["packages/server/src/a.ts", `${core}/base/fine.ts`, "one-entry-for-each-package"],
];

/** The way back of the two circles. */
const circles = [
  [`${core}/ring/circle-b.ts`, `${core}/ring/circle-a.ts`],
  ["packages/store/src/circle-b.ts", "packages/store/src/circle-a.ts"],
] as const;

/** Documents with one mistake of each kind. */
const documents: Readonly<Record<string, string>> = {
  "SECURITY.md": "| an attack | its result | `packages/core/test/gone.test.ts`: holds |\n",
  "SPEC.md": "A promise that rests on I8.\n",
  "design/invariants.md": `- **I1** A. \`core/src/base/a.ts\`
- **I4, I1** B, unlike I9. \`core/src/base/a.ts\`, \`core/src/base/gone.ts\`
- **I2** C holds for \`core/src/base/a.ts\`, by hope.
`,
  "deploy/README.md": `# The \`--tls\` flag
## Twice
## Twice
\`\`\`sh
# comment
\`\`\`
[a](#the---tls-flag), [b](#twice-1), [c](#comment), [d](../SPEC.md#gone). See (I4) and decision 7.
`,
  "design/decisions/README.md": "- [1. Do it](0001-first.md) (also 7, 1)\n",
  "design/assertions.md": `| where | what must be true | watches |
| \`core/src/quorum\` | two is one | I1 |
`,
  [`${core}/quorum/asserting.ts`]: `// See (I3), invariant I7, decision 4 and known disaster 5.\nassert(false, "one is two");\n`,
  "design/decisions/0001-first.md": "# 1. Do it\n\n## Decision\n| a | b |\n|---|---|\n| 1 | 2 | 3 |\n",
  "design/decisions/0001-second.md": "# 2. Do something else\n\n[There](nowhere.md)\n",
  "test/upgrade/versions.json": JSON.stringify([{ version: "0.1.0", release: "b8fd16d" }, { version: "0.2.0" }]),
  "README.md": "It was slow in 0.1.0.\n",
  "docs/guide/old.md": "Version 0.1 lacks it.\nA 0.1 client fails.\nSo does b8fd16d.\n",
  "docs/guide/today.md": "Install kvorum-0.2.0.tgz at 10.0.1.0 or 127.0.0.1. It waits 0.1 s, with version 0.12.\n",
  "docs/guide/upgrading.md": "From 0.1.0\n",
};

let folder: string;
let report: string;

function write(file: string, text: string): void {
  mkdirSync(dirname(join(folder, file)), { recursive: true });
  writeFileSync(join(folder, file), text);
}

/** A module that imports another and exports something for those that import it. */
function importing(file: string, imported: string, kind: "type" | "" = ""): string {
  const path = relative(dirname(file), imported).replace(/\.ts$/, ".js");
  const from = path.startsWith(".") ? path : `./${path}`;
  return `import ${kind} { thing as other } from "${from}";\nexport const thing = 1 as unknown as typeof other;\n`;
}

describe("npm run structure", () => {
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "kvorum-structure-"));
    copyFileSync(join(root, ".dependency-cruiser.cjs"), join(folder, ".dependency-cruiser.cjs"));
    write(
      "tsconfig.test.json",
      JSON.stringify({ compilerOptions: { module: "nodenext" }, include: ["packages/**/*.ts"] }),
    );
    for (const empty of ["bench", "examples", "test"]) mkdirSync(join(folder, empty));
    symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
    write("packages/core/package.json", JSON.stringify({ dependencies: { "left-pad": "1" } }));
    const sources = broken.map(([file]) => file);
    for (const [, imported] of broken) {
      if (!sources.includes(imported) && !imported.endsWith("missing.ts")) write(imported, "export const thing = 1;\n");
    }
    for (const [file, imported] of circles) write(file, importing(file, imported));
    for (const [file, imported, , kind] of broken) write(file, importing(file, imported, kind));
    for (const [file, text] of Object.entries(documents)) write(file, text);
    const env = { ...process.env, PATH: `${join(root, "node_modules/.bin")}:${process.env["PATH"]}` };
    const run = spawnSync(process.execPath, [join(root, "test/structure.mjs")], { cwd: folder, env, encoding: "utf8" });
    expect(run.status).toBe(1);
    report = run.stderr;
  });

  afterAll(() => rmSync(folder, { recursive: true }));

  it.each(broken.map(([file, imported, rule]) => ({ file, imported, rule })))(
    "$file may not import $imported ($rule)",
    ({ file, imported, rule }) => {
      const lines = report.split("\n").filter((line) => line.startsWith(`${rule}: ${file} → `));
      expect(lines.join("\n"), report).toContain(imported.endsWith("missing.ts") ? "missing" : imported);
    },
  );

  it.each([
    ["packages/core must not need left-pad"],
    ["modules were read"],
    ["SECURITY.md names packages/core/test/gone.test.ts, which does not exist"],
    ["invariants.md: I1 is there twice"],
    ["invariants.md: I1 names packages/core/src/base/gone.ts, which does not exist"],
    ["invariants.md: I2 names no file that enforces it"],
    ['assertions.md does not list the assertion "one is two"'],
    ['assertions.md lists an assertion that is gone: "two is one"'],
    ["invariants.md mentions I9, which is no invariant"],
    ["SPEC.md mentions I8, which is no invariant"],
    ["README.md: two decisions answer for the number 1"],
    ["README.md links to #comment, but that page has no such heading"],
    ["README.md links to ../SPEC.md#gone, but that page has no such heading"],
    ["0001-second.md: another decision has the number 1"],
    ['0001-second.md must begin with "# 1. "'],
    ['0001-second.md has no section "Decision"'],
    ["0001-first.md:6: this row has 3 cells, and the head of its table 2"],
    ["0001-second.md links to nowhere.md, which does not exist"],
    ["asserting.ts refers to the invariant I3, which does not exist"],
    ["asserting.ts refers to the invariant I7, which does not exist"],
    ["asserting.ts refers to the decision 4, which does not exist"],
    ["asserting.ts refers to the known disaster 5, which does not exist"],
    ['README.md:1 names an earlier release ("0.1.0")'],
    ['old.md:1 names an earlier release ("Version 0.1")'],
    ['old.md:2 names an earlier release ("0.1 client")'],
    ['old.md:3 names an earlier release ("b8fd16d")'],
  ])("reports: %s", (problem) => {
    expect(report).toContain(problem);
  });

  it.each(["#the---tls-flag", "#twice-1", "invariant I4", "decision 7", "today.md", "upgrading.md:"])(
    "accepts: %s",
    (reference) => {
      expect(report).not.toContain(reference);
    },
  );
});
