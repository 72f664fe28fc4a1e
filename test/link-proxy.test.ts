// tier: more
/** Two real clusters of three, with tokens and TLS, linked through nginx as the guide configures it (I651, I652). */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster, type Cluster } from "./support/cluster.js";
import { contextOf, jsonOf, kv } from "./support/http.js";
import { runNginx } from "./support/nginx.js";
import { useProcesses } from "./support/node-host.js";
import { freePort } from "./support/node.js";
import { until } from "./support/until.js";

useProcesses();

const flags = ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`];
const clusters = ["hq", "shop"].map((prefix) => useCluster({ prefix, flags, isSecure: true }));

const LINK = "/v1/links/other";
const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`);
/** It crosses in many frames. */
const LARGE = { text: "x".repeat(300_000) };
const PATCH = "application/vnd.kvorum.patch+json";

const documentAt = (key: string): string => `${kv("stock", key)}?siblings=document&timeout=30000`;
let turn = 0;

/** Asks the members in turn, and demands success. */
async function ask({ running }: Cluster, method: string, target: string, body?: object, headers = {}) {
  const { http } = running[turn++ % running.length];
  const reply = await http.send(
    method,
    target,
    { "content-type": "application/json", ...headers },
    JSON.stringify(body),
  );
  expect(reply.status, `${method} ${target}: ${reply.body.toString("utf8", 0, 500)}`).toBeLessThan(300);
  return reply;
}

const edit = (site: Cluster, key: string, fields: object) =>
  ask(site, "PATCH", documentAt(key), fields, { "content-type": "application/merge-patch+json" });
const add = (site: Cluster, key: string, count: number) =>
  ask(site, "PATCH", documentAt(key), { increment: { "/count": count } }, { "content-type": PATCH });

async function remove(site: Cluster, key: string): Promise<void> {
  const context = contextOf(await ask(site, "GET", documentAt(key)));
  await ask(site, "DELETE", `${kv("stock", key)}?timeout=30000`, undefined, { "kvorum-context": context });
}

function linkOf(site: Cluster, what: string, holds: (link) => boolean) {
  return until(`the link of ${site.node(0).name} is ${what}`, async () => {
    const [link] = jsonOf(await ask(site, "GET", "/v1/links")).links;
    if (holds(link)) return link;
    throw new Error(JSON.stringify(link));
  });
}

async function synced(site: Cluster): Promise<void> {
  const { now } = jsonOf(await ask(site, "GET", "/v1/links"));
  await linkOf(site, "synced", ({ syncedAt }) => syncedAt > now);
}

async function questionsOf(site: Cluster): Promise<string[]> {
  const { conflicts } = jsonOf(await ask(site, "GET", "/v1/conflicts?bucket=stock&questions=true"));
  return conflicts.filter(({ questions }) => questions !== 0).map(({ key }) => key);
}

/** The manual's block, with this cluster's addresses and files. */
async function proxyOf(site: Cluster, port: number): Promise<string> {
  const guide = await readFile(new URL("../docs/guide/deployment.md", import.meta.url), "utf8");
  const [, block] = /## Accept links behind a proxy\n.*?```nginx\n(.*?)```/s.exec(guide);
  return block
    .replaceAll(/10\.0\.0\.(\d):7400/g, (_, number) => `127.0.0.1:${site.node(number - 1).http.port}`)
    .replace("listen 443", `listen 127.0.0.1:${port}`)
    .replaceAll("/etc/nginx/hq", join(site.folder, "certs", site.node(0).name))
    .replaceAll("hq.example", "localhost");
}

test("sites that work apart, and each lose the member with the connection, end equal", async (context) => {
  const sites = clusters.map((cluster) => cluster());
  const [hq, shop] = sites;
  const port = await freePort();
  const connect = async () => runNginx(context, hq.folder, port, await proxyOf(hq, port));
  const cut = await connect();

  await ask(hq, "PUT", "/v1/buckets/stock", { merge: { "/count": "sum" } });
  const deleted = ["hq", "shop", "both", "hq-late", "shop-late"].map((by) => `deleted-${by}`);
  for (const key of [...KEYS, ...deleted, "asked"]) await ask(hq, "PUT", documentAt(key), { count: 100 });
  const { token } = jsonOf(await ask(hq, "PUT", LINK, { buckets: ["stock"] }));
  const order = { to: `https://localhost:${port}`, token, ca: await readFile(hq.authority, "utf8") };
  for (const [mistake, why] of [
    [{ ca: await readFile(shop.authority, "utf8") }, "not trusted"],
    [{ token: hq.node(0).http.token }, "no link here has this token"],
    [{ to: `http://[::ffff:127.0.0.1]:${port}` }, "needs TLS"],
  ]) {
    const refusal = await shop.node(0).http.put(LINK, JSON.stringify({ ...order, ...mistake }));
    expect(jsonOf(refusal)).toMatchObject({ type: "urn:kvorum:link-refused", detail: expect.stringContaining(why) });
  }
  expect(await shop.node(0).http.json("/v1/links")).toMatchObject({ links: [] });
  for (const path of [kv("stock", "k0"), "/v1/links", "/v1/cluster"])
    expect((await hq.node(0).http.get(path, { authorization: `Bearer ${token}` })).status).toBe(401);
  await ask(shop, "PUT", LINK, order);
  await synced(shop);

  const links = await Promise.all(sites.map((site) => linkOf(site, "live", ({ state }) => state === "live")));
  const holders = sites.map(({ nodes }, at) => nodes.find(({ name }) => name === links[at].via));
  await cut();
  await Promise.all(
    ["hq", "shop"].map(async (name, at) => {
      const site = sites[at];
      const work = async (field: string): Promise<void> => {
        for (const key of KEYS) {
          await edit(site, key, { [field]: key });
          await add(site, key, site === hq ? 7 : -3);
        }
        await remove(site, `deleted-${field}`);
      };
      await linkOf(site, "offline", ({ state }) => state === "offline");
      await work(name);
      await remove(site, "deleted-both");
      await edit(site, "asked", { owner: name });
      await holders[at].kill();
      await site.sees(holders[at].name, "down");
      await work(`${name}-late`);
      await ask(site, "PUT", documentAt(`large-${name}`), LARGE);
    }),
  );

  const expectEqual = async (): Promise<void> => {
    for (const { http } of sites.flatMap(({ running }) => running)) {
      for (const key of KEYS)
        expect(await http.json(documentAt(key))).toEqual({
          count: 108,
          hq: key,
          shop: key,
          "hq-late": key,
          "shop-late": key,
        });
      for (const key of ["large-hq", "large-shop"]) expect(await http.json(documentAt(key))).toEqual(LARGE);
      for (const key of deleted) expect([key, (await http.get(documentAt(key))).status]).toEqual([key, 404]);
    }
  };
  await connect();
  await synced(shop);
  await expectEqual();

  for (const site of sites)
    await until("the question is listed", async () => String(await questionsOf(site)) === "asked");
  const decided = { count: 100, owner: "both" };
  const { context: seen } = await shop.running[0].http.envelope(kv("stock", "asked"));
  await ask(shop, "POST", "/v1/conflicts/stock/asked/resolve", { context: seen, value: JSON.stringify(decided) });
  await until("the question closes at the other site", async () => (await questionsOf(hq)).length === 0);

  // These members still have values that were deleted while they were down.
  await Promise.all(holders.map((node) => node.start()));
  for (const site of sites) await site.settled();
  await synced(hq);
  await expectEqual();
  for (const site of sites) expect(jsonOf(await ask(site, "GET", kv("stock", "asked")))).toEqual(decided);

  await ask(hq, "DELETE", LINK);
  await linkOf(shop, "refused", ({ state, reason }) => state === "blocked" && reason.includes("401"));
  await add(shop, "k0", 1);
  const again = await shop.node(0).http.put(LINK, JSON.stringify(order));
  expect(jsonOf(again)).toMatchObject({ type: "urn:kvorum:link-refused" });
  expect(jsonOf(await ask(hq, "GET", documentAt("k0")))).toMatchObject({ count: 108 });
  const log = sites.flatMap(({ nodes }) => nodes.flatMap((node) => node.log)).join("\n");
  expect(log).toContain("audit: refused");
  expect(log).not.toContain(token);
  expect(log).not.toContain("a link's connection failed");
});
