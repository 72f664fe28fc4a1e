// tier: more
/** What an operator sees of a cluster: its log, its metrics, the dashboard and the alert rules (I190, I191). */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { dashboardOf, metricsOf, MISNAMED } from "../deploy/monitoring/dashboard.mjs";
import { checker } from "./support/checker.js";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses("n3");

const cluster = useCluster({ flags: ["--log-format", "json", "--log-level", "debug", "--handoff-interval", "200ms"] });
const fileOf = (name: string): string => readFileSync(new URL(`../deploy/monitoring/${name}`, import.meta.url), "utf8");

interface Line {
  readonly time: string;
  readonly level: string;
  readonly node: string;
  readonly event: string;
  readonly [field: string]: unknown;
}

const linesOf = ({ log }: KvorumNode): Line[] =>
  log.filter((line) => line.startsWith("{")).map((line) => JSON.parse(line) as Line);

test("every metric is in the dashboard, has a clean name, and the alert rules use no other", async () => {
  const text = (await cluster().node(0).http.get("/metrics")).body.toString();
  const metrics = metricsOf(text).filter(({ name }) => !MISNAMED.test(name));
  const dashboard = JSON.parse(fileOf("dashboard.json")) as ReturnType<typeof dashboardOf>;
  expect(dashboard, "run `npm start` and `npm run monitoring`").toEqual(dashboardOf(text));
  const queries = JSON.stringify(dashboard.panels);
  expect(metrics.length).toBeGreaterThan(60);
  for (const { name, type, help } of metrics) {
    expect(queries).toContain(`${name}${type === "histogram" ? "_bucket" : ""}{`);
    // The rules of `promtool check metrics`.
    expect([name, name.endsWith("_total"), help]).toEqual([name, type === "counter", expect.stringMatching(/\w/)]);
  }
  const names = new Set(metrics.map(({ name }) => name));
  const used = fileOf("alerts.yaml").match(/\bkvorum_\w+/g) ?? [];
  expect(used.filter((name) => !names.has(name.replace(/_bucket$/, "")))).toEqual([]);
  expect(text).toMatch(/^kvorum_members\{status="up"\} 3$/m);
  expect(text).toMatch(/^kvorum_settled 1$/m);
});

test("promtool finds nothing but three names of prom-client", async (context) => {
  const promtool = checker("promtool", context);
  const metrics = (await cluster().node(0).http.get("/metrics")).body.toString();
  const others = metrics.split("\n").filter((line) => !MISNAMED.test(line.replace(/^# \w+ /, "")));
  expect(promtool(["check", "metrics"], others.join("\n"))).toMatchObject({ status: 0, stdout: "", stderr: "" });
  const alerts = fileURLToPath(new URL("../deploy/monitoring/alerts.yaml", import.meta.url));
  expect(promtool(["check", "rules", alerts])).toMatchObject({ status: 0, stderr: "" });
});

test("a linter finds no mistake in the OpenAPI document", async () => {
  const path = join(cluster().folder, "openapi.json");
  writeFileSync(path, (await cluster().node(0).http.get("/v1/openapi.json")).body);
  const env = { ...process.env, REDOCLY_TELEMETRY: "off", REDOCLY_SUPPRESS_UPDATE_NOTICE: "true" };
  const linter = fileURLToPath(new URL("../node_modules/.bin/redocly", import.meta.url));
  const { stdout } = spawnSync(linter, ["lint", "--format", "json", path], { env, encoding: "utf8" });
  // The linter does not know that a WebSocket succeeds with 101.
  const problems = ["link", "client"].map((name) => ({
    ruleId: "operation-2xx-response",
    location: [{ pointer: `#/paths/~1v1~1${name}/get/responses` }],
  }));
  expect(JSON.parse(stdout)).toMatchObject({ totals: { errors: 0, warnings: 2 }, problems });
});

test("a request is found in the log by the id that its client gave", async () => {
  const { http } = cluster().node(0);
  const reply = await http.get(kv("carts", "nothing"), { "x-request-id": "checkout-17" });
  expect(reply.headers["x-request-id"]).toBe("checkout-17");
  const line = await until("the log has it", () =>
    linesOf(cluster().node(0)).find(({ requestId }) => requestId === "checkout-17"),
  );
  expect(line).toMatchObject({ level: "debug", event: "request", node: "n1", method: "GET", status: 404 });
  expect(Date.parse(line.time)).toBeGreaterThan(0);
});

test("the log of each other member describes an outage: when it was, how long it lasted, and how many hints were kept and delivered", async () => {
  const [first, second, third] = cluster().nodes as [KvorumNode, KvorumNode, KvorumNode];
  const check = (): Promise<number | null> =>
    kvorum(["risk", "--check", "--url", first.http.url]).then(({ code }) => code);
  await until("nothing is at risk", async () => (await check()) === 0);
  await third.kill();
  await cluster().sees("n3", "down", [first, second]);
  expect(await check()).toBe(1);
  const writes = Array.from({ length: 40 }, (_, i) =>
    (i % 2 === 0 ? first : second).http.put(kv("carts", `k${i}`), "v"),
  );
  expect((await Promise.all(writes)).every(({ status }) => status === 204)).toBe(true);
  await third.start();
  for (const node of [first, second]) {
    const told = await until(`${node.name} tells the end`, () => {
      const lines = linesOf(node).filter(({ member }) => member === "n3");
      return lines.some(({ event }) => event === "member has what it missed") ? lines : undefined;
    });
    const down = told.find(({ event }) => event === "member down");
    expect(down).toMatchObject({ level: "warn", silentMs: expect.any(Number) });
    const sums = (event: string, ...fields: string[]): number[] =>
      told.filter((line) => line.event === event).map((line) => fields.reduce((sum, f) => sum + Number(line[f]), 0));
    // On a busy machine, the member may seem silent for another moment.
    expect(Math.max(...sums("member back", "awayMs"))).toBeGreaterThan(1_000);
    expect(Math.max(...sums("member back", "hintsHere", "hintsElsewhere"))).toBeGreaterThan(0);
    const done = sums("member has what it missed", "handedOverHere", "handedOverElsewhere");
    expect(Math.max(...done)).toBeGreaterThan(0);
  }
  await second.stop();
  expect(linesOf(second).at(-1)).toMatchObject({ event: "stopped", level: "info" });
});
