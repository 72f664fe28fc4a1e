// tier: more
/** The Go program of the HTTP guide, on real nodes of which one is killed or hangs. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, it } from "vitest";
import { blockOf } from "./packages/manual/pages.js";
import { useCluster } from "./support/cluster.js";
import { GO_ENVIRONMENT } from "./support/guide.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { ownersOf } from "./support/owners.js";

useProcesses();

const run = promisify(execFile);
const cluster = useCluster({ count: 3 });
const source = blockOf("docs/guide/http.md", "go");
/** Both the first node of the program and the first replica of its key, so that the program and the nodes must fail over. */
let first: KvorumNode;

beforeAll(async () => {
  const owners = await ownersOf(cluster().nodes, "shows", "hamlet");
  first = owners[0] as KvorumNode;
  const urlOf = (_: string, at: string): string => (owners[Number(at)] as KvorumNode).http.url;
  writeFileSync(join(cluster().folder, "main.go"), source.replaceAll(/http:\/\/127\.0\.0\.1:74(\d)0/g, urlOf));
  const env = { ...process.env, ...GO_ENVIRONMENT };
  await run("go", ["build", "-o", "seats", "main.go"], { cwd: cluster().folder, env });
}, 300_000);

async function sellFive(): Promise<string> {
  return (await run(join(cluster().folder, "seats"), { env: {} })).stdout.trim();
}

it("I1596: each sale counts once, also while a node hangs or is dead", async () => {
  expect(source).toContain(`// → ${await sellFive()}\n`);
  process.kill(first.pid, "SIGSTOP");
  expect(await sellFive().finally(() => process.kill(first.pid, "SIGCONT"))).toBe("90 seats are left");
  await cluster().settled();
  await first.kill();
  expect(await sellFive()).toBe("85 seats are left");
  await first.start();
  await cluster().settled();
  const { body, headers } = await first.http.get("/v1/kv/shows/hamlet?siblings=document&r=all");
  expect([body.toString(), headers["kvorum-questions"]]).toEqual(['{"seats":85}', "0"]);
});
