// tier: more
/** The client over a URL at a real node with tokens and TLS: directly, and through nginx as the guide configures it (I1040). */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { connect, text } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { runNginx } from "./support/nginx.js";
import { freePort } from "./support/node.js";

const cluster = useCluster({ count: 1, flags: ["--auth", "--replicas", "1"], isSecure: true });
const fileOf = (...path: string[]): Promise<string> => readFile(join(cluster().folder, "certs", ...path), "utf8");

async function expectServed(url: string, options: object): Promise<void> {
  const kv = await connect(url, { timeout: 30_000, ...options });
  onTestFinished(() => kv.close());
  const notes = kv.consistentBucket("notes", { codec: text() });
  // It takes several messages in each direction.
  const value = url.padEnd(300_000);
  await notes.put("k", value);
  expect((await notes.get("k"))?.value).toBe(value);
}

test("below a prefix of nginx, while two of its three members are down", async (context) => {
  const { http } = cluster().node(0);
  const port = await freePort();
  const closed = await freePort();
  const guide = await readFile(new URL("../docs/guide/deployment.md", import.meta.url), "utf8");
  const lines = /## WebSocket clients\n.*?```nginx\n(.*?)```/s
    .exec(guide)[1]
    .replaceAll(/10\.0\.0\.(\d):7400/g, (_, number) => `127.0.0.1:${number === "3" ? http.port : closed}`)
    .replace("listen 443", `listen 127.0.0.1:${port}`)
    .replaceAll(/\/etc\/nginx\/(?:app|db)/g, join(cluster().folder, "certs", "n1"))
    .replaceAll("db.example", "localhost");
  await runNginx(context, cluster().folder, port, lines);
  await expectServed(`https://localhost:${port}/db`, { token: http.token, tls: { ca: await fileOf("ca.crt") } });
});

test("directly, where a client's certificate stands in for the token of its name", async () => {
  const { http } = cluster().node(0);
  const url = `https://localhost:${http.port}`;
  const ca = await fileOf("ca.crt");
  await expect(connect(url, { tls: { ca } })).rejects.toThrow(/token/);
  const order = JSON.stringify({ name: "shop", rights: ["read", "write", "configure"] });
  expect((await http.send("POST", "/v1/tokens", { "content-type": "application/json" }, order)).status).toBe(201);
  await cluster().certify("client", "shop");
  const [cert, key] = await Promise.all(["tls.crt", "tls.key"].map((name) => fileOf("shop", name)));
  await expectServed(url, { tls: { ca, cert, key } });
});
