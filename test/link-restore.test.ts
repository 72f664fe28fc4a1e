// tier: more
/** `backup`, `check` and `restore` of a calling site, and an old folder of an inviting one on LMDB: the printed advice works (I649). */
import { copyFile, cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const inviting = useCluster({ count: 1, prefix: "h", flags: ["--engine", "lmdb"] });
const calling = useCluster({ count: 1, prefix: "s" });
const urlOf = (node: KvorumNode): string => `http://127.0.0.1:${node.options.httpPort}`;

async function run(...args: string[]) {
  const { code, stdout, stderr } = await kvorum([...args, "--json"]);
  expect(code, `${args.join(" ")}: ${stderr}`).toBe(0);
  return JSON.parse(stdout.toString());
}

async function adviceAt(node: KvorumNode): Promise<string> {
  const status = async () => JSON.parse((await node.http.get("/v1/links")).body.toString()).links[0];
  await until(`${node.name} has diverged`, async () => (await status()).state === "diverged");
  return /`kvorum link (\w+ --merge .*?)`/.exec((await status()).reason)![1]!;
}

it("sites with old data diverge, and become equal again without a deleted key", { timeout: 180_000 }, async () => {
  const hq = inviting().node(0);
  const shop = calling().node(0);
  const backup = join(calling().folder, "backup");
  const old = join(inviting().folder, "old");
  const first = shop.options.data;
  const link = (node: KvorumNode, line: string) => run("link", ...line.split(" "), "--url", urlOf(node));
  const expectEqual = async (): Promise<void> => {
    await until("the link flows", async () => (await shop.http.get("/v1/links")).body.includes('"live"'));
    for (const { http } of [hq, shop]) {
      expect((await http.get(kv("b", "deleted"))).status).toBe(404);
      expect((await http.get(kv("b", "later"))).status).toBe(200);
    }
  };
  await hq.http.put(kv("b", "deleted"), "v");
  const { token } = await link(hq, "invite shop --bucket b");
  await link(shop, `add hq --to ${urlOf(hq)} --link-token ${token}`);
  await link(shop, "wait hq");
  await run("backup", "--data", first, "--to", backup);
  expect(await run("check", "--data", backup)).toMatchObject({ damagedRecords: [], problems: [] });
  await hq.stop();
  await cp(hq.options.data, old, { recursive: true });
  await hq.start();
  await run("delete", "b", "deleted", "--url", urlOf(hq));
  await hq.http.put(kv("b", "later"), "v");

  for (const label of ["with-token", "with-key"]) {
    const data = join(calling().folder, label);
    await shop.stop();
    await run("restore", backup, "--data", data, "--new-cluster", label);
    if (label === "with-key") await copyFile(join(first, "member.key"), join(data, "member.key"));
    await shop.start({ data });
    const advice = await adviceAt(shop);
    await link(shop, label === "with-key" ? "resync hq --merge" : advice.replace("TOKEN", token));
    await expectEqual();
  }

  await hq.stop();
  await hq.start({ data: old });
  await link(hq, await adviceAt(hq));
  await expectEqual();
});
