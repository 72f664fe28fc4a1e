// tier: more
/** Runs the short programs of examples/ against a real cluster. test/packages/manual runs the code of the guide. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { afterAll, beforeAll, expect, it } from "vitest";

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

it("docs/guide/observability.md tells what to do about each alert", async () => {
  const [page, rules] = await Promise.all(
    ["docs/guide/observability.md", "deploy/monitoring/alerts.yaml"].map((path) => readFile(join(root, path), "utf8")),
  );
  const alerts = [...String(rules).matchAll(/- alert: (\w+)/g)].map(([, name]) => name);
  expect([...String(page).matchAll(/^\| `(Kvorum\w+)` \|/gm)].map(([, name]) => name)).toEqual(alerts);
});
