// tier: more
/** Runs the programs of examples/ against a real cluster. test/packages/manual runs the code of the guide. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";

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

it("docs/guide/observability.md tells what to do about each alert", async () => {
  const [page, rules] = await Promise.all(
    ["docs/guide/observability.md", "deploy/monitoring/alerts.yaml"].map((path) => readFile(join(root, path), "utf8")),
  );
  const alerts = [...String(rules).matchAll(/- alert: (\w+)/g)].map(([, name]) => name);
  expect([...String(page).matchAll(/^\| `(Kvorum\w+)` \|/gm)].map(([, name]) => name)).toEqual(alerts);
});
