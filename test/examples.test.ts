/** Runs the examples and the guides' code blocks as a reader would, against a real cluster, and compares their output with what the pages say. */
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { transform } from "esbuild";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { follow, type Told } from "./support/guide.js";
import { freePortBase } from "./support/node.js";

const run = promisify(execFile);
const root = fileURLToPath(new URL("..", import.meta.url));

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startCluster(3);
});
afterAll(() => cluster?.close());

it.each([
  ["shopping-cart", ["2 versions, merged: 3 pen, 1 lamp", "1 version: 3 pen, 1 lamp, 1 ink"]],
  ["stock-count", ["2 counts, the higher stands: 12, by the back", "1 version after the write-back"]],
  [
    "account-balance",
    ["2 balances, the latest: 7500 cents", "until the next write, the cluster keeps both: 7500, 10000"],
  ],
  [
    "document",
    ["/title: Ready or Rings?", String.raw`{"tags":["paper"],"body":"Dear reader\n\nGoodbye\n","title":"Rings"}`],
  ],
  ["person-decides", ["conflict: 2 versions", "waiting in the inbox: true", "decided: delivery in June"]],
  ["likes", ["17 likes"]],
])("examples/%s", async (name, lines) => {
  const { stdout } = await run(process.execPath, [join(root, `examples/dist/${name}.js`), ...cluster.seeds]);
  expect(stdout.trimEnd().split("\n")).toEqual(lines);
});

/** Joins the JavaScript blocks of a page into one program, and collects the output that their `// →` comments promise. */
function programOf(page: string): { readonly program: string; readonly printed: string[] } {
  const blocks = [...page.matchAll(/```js\n([\s\S]*?)```/g)].map(([, code = ""]) => code);
  const program = blocks.join("\n");
  return { program, printed: [...program.matchAll(/\/\/ → (.*)$/gm)].map(([, line = ""]) => line) };
}

const migrations = ["from-redis.md", "from-dynamodb.md"];

it.each([
  "conflicts.md",
  "consistency.md",
  "sessions.md",
  "transactions.md",
  "ordered.md",
  "observability.md",
  "adapters.md",
  ...migrations,
])("docs/guide/%s", async (name) => {
  const { program, printed } = programOf(await readFile(join(root, "docs/guide", name), "utf8"));
  expect(printed.length).toBeGreaterThan(0);
  // The folder is inside the repository so that imports find the packages, as they do in a user's project.
  const folder = await mkdtemp(join(root, "node_modules/.kvorum-guide-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const withSeeds = program.replaceAll(/\["127\.0\.0\.1:74[^\]]*\]/g, JSON.stringify(cluster.seeds));
  await writeFile(join(folder, "guide.mjs"), withSeeds);
  const { stdout } = await run(process.execPath, [join(folder, "guide.mjs")]);
  expect(stdout.trimEnd().split("\n")).toEqual(printed);
});

/** The first node of the cluster has port 7400 in the pages, its peer port is 7401, and the other nodes follow by tens. */
function addressOf(port: string): string {
  const node = cluster.nodes[Number(port[2])];
  return String(port.endsWith("0") ? node?.http : node?.address);
}

it.each([
  "conflicts.md",
  "consistency.md",
  "http.md",
  "inbox.md",
  "transactions.md",
  "ordered.md",
  "import-export.md",
  "from-riak.md",
  ...migrations,
])("docs/guide/%s, at the command line", async (name) => {
  const told = await follow(await readFile(join(root, "docs/guide", name), "utf8"), addressOf);
  expectAsPromised(told);
});

it("docs/guide/backups.md, without S3 and intervals, which test/cluster-backup.test.ts tries", async () => {
  const page = await readFile(join(root, "docs/guide/backups.md"), "utf8");
  const here = page.replaceAll(/ (?:\/mnt|\/var\/lib)\//g, " ./").replaceAll(/^.*(?: --every |s3:|AWS_).*$/gm, "");
  expectAsPromised(await follow(here, addressOf));
});

/** Pages whose commands start nodes of their own. A part that begins with nothing has a heading here. */
it.each([
  ["operating.md", "# Running Kvorum"],
  ["members.md", "# Members"],
  ["access.md", "# Who may use the cluster"],
  ["access.md", "## TLS"],
])("docs/guide/%s from %s on, with its own nodes", async (name, heading) => {
  const page = await readFile(join(root, "docs/guide", name), "utf8");
  const [, part = ""] = page.split(heading);
  const base = await freePortBase(32);
  const told = await follow(part.split("\n## TLS")[0] ?? "", (port) => `127.0.0.1:${base + Number(port) - 7400}`);
  expectAsPromised(told);
});

it("docs/guide/operating.md tells what to do about each alert", async () => {
  const [page, rules] = await Promise.all(
    ["docs/guide/operating.md", "deploy/monitoring/alerts.yaml"].map((path) => readFile(join(root, path), "utf8")),
  );
  const alerts = [...String(rules).matchAll(/- alert: (\w+)/g)].map(([, name]) => name);
  expect([...String(page).matchAll(/^\| `(Kvorum\w+)` \|/gm)].map(([, name]) => name)).toEqual(alerts);
});

function expectAsPromised({ output, promised, failed, announced }: Told): void {
  expect(promised.length).toBeGreaterThan(0);
  let at = 0;
  for (const line of promised) {
    const found = output.indexOf(line, at);
    expect(found, `"${line}" is missing in:\n${output}`).toBeGreaterThanOrEqual(0);
    at = found + line.length;
  }
  expect(
    failed.map((line) => line.split(" ")[0]),
    `${failed.join("\n")}\n${output}`,
  ).toEqual(announced);
}

it("docs/guide/observability.md: the recipe for OpenTelemetry compiles, strictly, and makes a span of each request", async () => {
  const page = await readFile(join(root, "docs/guide/observability.md"), "utf8");
  const [, recipe = ""] = /```ts\n([\s\S]*?)```/.exec(page) ?? [];
  expect(recipe).toContain("@opentelemetry/api");
  const folder = await mkdtemp(join(root, "node_modules/.kvorum-guide-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await writeFile(join(folder, "package.json"), '{ "type": "module" }');
  await writeFile(join(folder, "recipe.ts"), recipe);
  const flags = [
    "--strict",
    "--noEmit",
    "--module",
    "nodenext",
    "--target",
    "es2022",
    "--types",
    "node",
    "--ignoreConfig",
  ];
  await run(join(root, "node_modules/.bin/tsc"), [...flags, "recipe.ts"], { cwd: folder });
  await writeFile(join(folder, "recipe.js"), (await transform(recipe, { loader: "ts" })).code);
  // In place of the exporter that a program has.
  const program = `
    import { trace } from "@opentelemetry/api";
    import { connect, text } from "@kvorum/client";
    import "./recipe.js";
    const spanOf = (name, { attributes }) => ({
      setAttribute: (key, value) => (attributes[key] = value),
      setAttributes: (more) => Object.assign(attributes, more),
      recordException: (error) => (attributes.error = error.code),
      setStatus() {},
      end: () => console.log(name, attributes["db.collection.name"], attributes["kvorum.retries"], attributes.error),
    });
    trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan: spanOf }) });
    const kv = await connect(${JSON.stringify(cluster.seeds)});
    const traced = kv.bucket("traced", { codec: text() });
    await traced.put("k", "v");
    await traced.put("k", "v", { ifAbsent: true }).catch(() => {});
    await kv.close();`;
  await writeFile(join(folder, "program.js"), program);
  const { stdout } = await run(process.execPath, ["program.js"], { cwd: folder });
  expect(stdout.split("\n")).toEqual(["kvorum put traced 0 undefined", "kvorum put traced 0 exists", ""]);
});
