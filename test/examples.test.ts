// tier: more
/** Runs the examples and the guides' code blocks as a reader would, against a real cluster, and compares their output with what the pages say. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { transform } from "esbuild";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { expectAsPromised, follow } from "./support/guide.js";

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

it("examples/shop: a name is given once, carts merge, the last lamps are sold once, and an open page hears it all", async () => {
  const main = join(root, "examples/dist/shop/main.js");
  const shop = spawn(process.execPath, [main, "--port", "0", ...cluster.seeds], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void shop.kill());
  const url = /http\S+/.exec(String(await once(shop.stdout, "data")))?.[0];
  const post = (path: string, cookie: string, body = {}): Promise<Response> =>
    fetch(`${url}/api/${path}`, {
      method: "POST",
      headers: { cookie, "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  const signUps = await Promise.all(
    ["ada", "Ada", "bob"].map((name) => post("accounts", "", { name, password: "secret" })),
  );
  expect(signUps.map(({ status }) => status).sort((a, b) => a - b)).toEqual([201, 201, 409]);
  expect((await post("session", "", { name: "ada", password: "wrong" })).status).toBe(401);
  const [ada = "", bob = ""] = signUps
    .filter(({ ok }) => ok)
    .map(({ headers }) => headers.getSetCookie()[0]?.split(";")[0]);

  const page: Record<string, unknown> = {};
  const live = await fetch(`${url}/api/live`, { headers: { cookie: ada } });
  const lines = createInterface({ input: Readable.fromWeb(live.body as never) }).on("error", () => {});
  lines.on("line", (line) => line.startsWith("data: ") && Object.assign(page, JSON.parse(line.slice(6))));
  const shown = expect.poll(() => page, { timeout: 30_000 });
  await post("cart/two-devices", ada);
  await shown.toMatchObject({ name: "ada", cart: { pencil: 2, ink: 1, notebook: 1 } });
  await post("orders", ada);
  await post("cart", ada, { sku: "lamp", by: 1 });
  await post("orders", ada);
  for (const customer of [ada, bob]) await post("cart", customer, { sku: "lamp", by: 1 });
  const rivals = await Promise.all([ada, bob].map((customer) => post("orders", customer)));
  expect(rivals.filter(({ ok }) => ok)).toHaveLength(1);
  const orders = [...(rivals[0]?.ok === true ? [5_900] : []), 5_900, 2_350].map((cents) => ({ cents }));
  await shown.toMatchObject({ stock: { lamp: 0, pencil: 198 }, orders });
});

/** Joins the JavaScript blocks of a page into one program, and collects the output that their `// →` comments promise. */
function programOf(page: string): { readonly program: string; readonly printed: string[] } {
  const blocks = [...page.matchAll(/```js\n([\s\S]*?)```/g)].map(([, code = ""]) => code);
  const program = blocks.join("\n");
  return { program, printed: [...program.matchAll(/\/\/ → (.*)$/gm)].map(([, line = ""]) => line) };
}

const migrations = ["from-redis.md", "from-dynamodb.md"];

it.each([
  "documents.md",
  "conflicts.md",
  "consistency.md",
  "sessions.md",
  "transactions.md",
  "ordered.md",
  "observability.md",
  "adapters.md",
  "watch.md",
  "dynamodb-local.md",
  ...migrations,
])("docs/guide/%s", async (name) => {
  const { program, printed } = programOf(await readFile(join(root, "docs/guide", name), "utf8"));
  expect(printed.length).toBeGreaterThan(0);
  // The folder is inside the repository so that imports find the packages, as they do in a user's project.
  const folder = await mkdtemp(join(root, "node_modules/.kvorum-guide-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const withSeeds = program.replaceAll(/\["127\.0\.0\.1:74[^\]]*\]/g, JSON.stringify(cluster.seeds));
  await writeFile(join(folder, "guide.mjs"), withSeeds.replaceAll("127.0.0.1:7402", addressOf("7402")));
  const env = { ...process.env, AWS_EC2_METADATA_DISABLED: "true" };
  const { stdout } = await run(process.execPath, [join(folder, "guide.mjs")], { env });
  expect(stdout.trimEnd().split("\n")).toEqual(printed);
});

/** The first node of the cluster has port 7400 in the pages, its peer port is 7401, that for DynamoDB 7402, and the other nodes follow by tens. */
function addressOf(port: string): string {
  const node = cluster.nodes[Number(port[2])];
  return String([node?.http, node?.address, node?.dynamodb][Number(port[3])]);
}

it.each([
  "documents.md",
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

it("docs/guide/operating.md tells what to do about each alert", async () => {
  const [page, rules] = await Promise.all(
    ["docs/guide/operating.md", "deploy/monitoring/alerts.yaml"].map((path) => readFile(join(root, path), "utf8")),
  );
  const alerts = [...String(rules).matchAll(/- alert: (\w+)/g)].map(([, name]) => name);
  expect([...String(page).matchAll(/^\| `(Kvorum\w+)` \|/gm)].map(([, name]) => name)).toEqual(alerts);
});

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
