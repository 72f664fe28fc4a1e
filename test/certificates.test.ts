// tier: more
/** Members at addresses that their certificates do not list, with certificates that end soon. */
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const cluster = useCluster({ count: 2, flags: ["--replicas", "2"], isSecure: true });
const run = (...args: string[]) => kvorum([...args, "--url", cluster().node(0).http.url, "--tls", cluster().authority]);

test("a certificate that ends soon is in every member's risk report, and in the metric", async () => {
  await cluster().certify("node", "n2", "--days", "10", "--host", "db.example");
  const risk = () =>
    cluster().node(0).http.json<{ ok: boolean; lines: string[]; certificates: { endsAt: number }[] }>("/v1/risk");
  await until("n1 tells of it", async () =>
    (await risk()).lines.join().includes("certificate of n2 expires in 10 days"),
  );
  const { ok, certificates } = await risk();
  expect([ok, certificates]).toMatchObject([false, [{ on: "n2" }, { on: "n1" }]]);
  const { body } = await cluster().node(1).http.get("/metrics", { host: "db.example" });
  expect(body.toString()).toContain(
    `\nkvorum_certificate_expiry_timestamp_seconds ${certificates[0]!.endsAt / 1000}\n`,
  );
});

test("backup reaches a member at an address that its certificate does not list", async () => {
  const node = cluster().node(1);
  const address = `127.0.0.2:${node.options.httpPort}`;
  await node.stop();
  await node.start({ args: node.args.map((each, at, all) => (all[at - 1] === "--http" ? address : each)) });
  await until("n1 knows the address", async () => {
    const { members } = await cluster()
      .node(0)
      .http.json<{ members: { http: string; status: string }[] }>("/v1/cluster");
    return members.some(({ http, status }) => http === address && status === "up");
  });
  expect(await run("put", "b", "k", "v")).toMatchObject({ code: 0 });
  expect(await run("backup", "--to", join(cluster().folder, "backups"))).toMatchObject({ code: 0 });
  // An address that the user gives must be listed.
  const direct = await kvorum(["status", "--url", `https://${address}`, "--tls", cluster().authority]);
  expect([direct.code, direct.stderr]).toEqual([1, expect.stringContaining("kvorum certs node --host")]);
});
