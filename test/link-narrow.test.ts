// tier: more
/** A shop with its own sales by a prefix, and read-only prices: what it gets, and that each interface refuses the rest (I1073). */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";

const inviting = useCluster({ count: 1, prefix: "h" });
const calling = useCluster({ count: 1, prefix: "s" });
const JSON_BODY = { "content-type": "application/json" };

async function run({ http }: KvorumNode, line: string, wanted = 0): Promise<{ out: string; err: string }> {
  const { code, stdout, stderr } = await kvorum([...line.split(" "), "--url", http.url]);
  expect(code, `${line}: ${stderr}`).toBe(wanted);
  return { out: stdout.toString(), err: stderr };
}

it("a shop has two narrow links to one head office", { timeout: 180_000 }, async () => {
  const hq = inviting().node(0);
  const shop = calling().node(0);
  const backup = join(calling().folder, "backup");
  const file = join(calling().folder, "prices.jsonl");
  const post = (path: string, body: object) => shop.http.send("POST", `/v1/${path}`, JSON_BODY, JSON.stringify(body));
  const keysAt = async ({ http }: KvorumNode, bucket: string) => (await http.json(`/v1/kv/${bucket}`)).keys.toSorted();
  for (const key of ["shop7/1", "shop8/1"]) await hq.http.put(kv("sales", key), "1", JSON_BODY);
  await hq.http.put(kv("prices", "pen"), '{"price":2}', JSON_BODY);
  // Before its links, the shop has a key of its own, with a conflict that it has resolved.
  for (const value of ["1", "2"]) await shop.http.put(kv("sales", "old"), value, JSON_BODY);
  await run(shop, `backup --to ${backup}`);
  const { context } = await shop.http.envelope(kv("sales", "old"));
  expect((await post("conflicts/sales/old/resolve", { context, value: "3" })).status).toBe(200);

  const [sales, prices] = [
    await run(hq, "link invite shop7 --bucket sales --prefix shop7/"),
    await run(hq, "link invite shop7-prices --bucket prices --read-only"),
  ].map(({ out }) => `--to ${hq.http.url} --link-token ${out.trim()}`);
  expect((await run(shop, `link add hq ${sales} --merge`)).err).toContain('keys that do not begin with "shop7/" stay');
  expect((await run(shop, `link add hq-prices ${prices}`)).err).toContain("for prices (read-only) is");
  await shop.http.put(kv("sales", "shop7/2"), "2", JSON_BODY);
  await Promise.all(["hq", "hq-prices"].map((name) => run(shop, `link wait ${name}`)));
  expect((await run(shop, "link list")).out).toMatch(/sales \(prefix "shop7\/"\).*\n.*prices \(read-only\)/);
  expect((await hq.http.json("/v1/links")).links).toMatchObject([
    { prefix: "shop7/", readOnly: false },
    { prefix: null, readOnly: true },
  ]);

  const replies = [
    await shop.http.put(kv("prices", "pen"), "1"),
    await shop.http.put(kv("sales", "shop8/1"), "1"),
    await shop.http.delete(kv("sales", "old")),
    await shop.http.send("PATCH", kv("prices", "pen"), { "content-type": "application/merge-patch+json" }, "{}"),
    await post("buckets/prices/empty", {}),
    await shop.http.delete("/v1/buckets/prices"),
  ];
  for (const { status, body } of replies)
    expect([status, String(body)]).toEqual([409, expect.stringContaining("bucket-linked")]);
  const operations = ["shop8/1", "shop7/3"].map((key) => ({ op: "put", bucket: "sales", key, value: "3" }));
  expect(JSON.parse(String((await post("batch", { operations })).body)).results).toMatchObject([
    { status: 409, type: expect.stringContaining("bucket-linked") },
    { status: expect.toBeOneOf([200, 201, 204]) },
  ]);

  const client = await connect([shop.peer], { timeout: 60_000 });
  onTestFinished(() => client.close());
  const documents = client.documents<{ price: number }>("prices");
  for (const write of [() => documents.update("pen", () => ({ price: 1 })), () => documents.patch("pen", { price: 1 })])
    await expect(write()).rejects.toMatchObject({ code: "bucket-linked" });

  await writeFile(file, '{"key":"ink","value":1}\n');
  expect((await run(shop, `import prices ${file}`, 1)).err).toContain("read-only copy");
  expect((await run(shop, "resolve sales old --undo", 1)).err).toContain(`"old" can't be changed`);
  expect((await run(shop, `restore --from ${backup} --bucket sales --replace --yes`, 1)).err).toMatch(
    /allows no change of "old".*Nothing was changed/,
  );

  await run(shop, "link wait hq");
  expect(await keysAt(shop, "sales")).toEqual(["old", "shop7/1", "shop7/2", "shop7/3"]);
  expect(await keysAt(hq, "sales")).toEqual(["shop7/1", "shop7/2", "shop7/3", "shop8/1"]);
  expect([await keysAt(shop, "prices"), (await documents.get("pen"))?.value]).toEqual([["pen"], { price: 2 }]);
  expect(shop.log.join()).not.toContain("shop8");
});
