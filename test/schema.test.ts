// tier: more
/** A bucket's schema on real nodes: through each interface (I1781), and through restarts, exports, backups and links (I1786). */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";
import { JSON_TYPE } from "./support/restoring.js";
import { until } from "./support/until.js";
import { useRelease } from "./upgrade/releases.js";

useProcesses();

const cluster = useCluster({ count: 4 });
const site = useCluster({ count: 1, flags: ["--replicas", "1"] });
const release = useRelease("0.7.0");
const old = useCluster({ count: 1, flags: ["--replicas", "1"], program: release.program });

/** Larger than three gossiped values. */
const schema = {
  title: "Ünïcode 😀",
  required: ["stock"],
  properties: { stock: { minimum: 0 }, country: { enum: Array.from({ length: 1_500 }, (_, at) => `land ${at}`) } },
};
const SOLD = '{"stock":-1}';
const ISSUES = [{ path: "/stock", message: "must be >= 0" }];
const http = (at = 0) => cluster().node(at).http;
const path = (name: string) => join(cluster().folder, name);
const cli = (line: string, stdin?: string, url = http().url) =>
  kvorum(line.split(" "), { env: { KVORUM_URL: url }, stdin });
const change = (bucket: string, settings: object, to = http()) =>
  to.send("PATCH", `/v1/buckets/${bucket}`, JSON_TYPE, JSON.stringify(settings));
/** A busy machine may compile the schema for longer than a request may take. */
const configure = (...asked: Parameters<typeof change>) =>
  until("the settings are accepted", async () => (await change(...asked)).status === 200);
const schemaOf = async (bucket: string, at = http()) =>
  (await at.json<{ schema?: object }>(`/v1/buckets/${bucket}`)).schema;

test("a dry run lists the keys that do not match, and the schema then holds at every node and interface", async () => {
  await http().put(kv("goods", "old"), SOLD, JSON_TYPE);
  await http().put(kv("goods", "pen"), '{"stock":1}', JSON_TYPE);
  for (const encoding of ["latin1", "utf16le"] as const) {
    await writeFile(path("schema.json"), JSON.stringify(schema), encoding);
    expect((await cli(`bucket goods --schema ${path("schema.json")}`)).stderr).toContain("is not UTF-8");
  }
  await writeFile(path("schema.json"), `\ufeff${JSON.stringify(schema, null, 2).replaceAll("\n", "\r\n")}`);
  const tried = await cli(`bucket goods --schema ${path("schema.json")} --dry-run`);
  expect([tried.stdout.toString(), await schemaOf("goods")]).toEqual(["old: /stock must be >= 0\n", undefined]);
  await until("the schema is set", async () => (await cli(`bucket goods --schema ${path("schema.json")}`)).code === 0);

  for (const { http: each } of cluster().nodes) {
    await until("the node has the schema", () => schemaOf("goods", each));
    for (const query of ["", "?siblings=document"]) {
      // While a busy owner compiles the schema, another one is asked, which cannot know what the first has done.
      const refusal = await until("a refusal without any effect", async () => {
        const problem = jsonOf(await each.put(kv("goods", "new") + query, SOLD, JSON_TYPE));
        return problem.status === 422 && problem.effect === "none" && problem;
      });
      expect(refusal).toMatchObject({ type: "urn:kvorum:bad-value", issues: ISSUES });
    }
  }
  const post = (to: string, body: object, method = "POST") => http().send(method, to, JSON_TYPE, JSON.stringify(body));
  const operations = [{ op: "put", bucket: "goods", key: "new", value: SOLD }];
  expect(jsonOf(await post("/v1/batch", { operations }))).toMatchObject({ results: [{ status: 422, issues: ISSUES }] });
  const siblings = [{ value: SOLD }, { value: '{"stock":1}' }];
  expect((await post("/v1/conflicts/goods/new", { siblings }, "PUT")).status).toBe(422);
  expect((await http().put(kv("goods", "new"), "text", { "content-type": "text/plain" })).status).toBe(422);
  expect((await cli(`put goods new ${SOLD}`)).stderr).toContain("/stock must be >= 0");
  expect((await cli("import goods -", `{"key":"new","value":${SOLD}}\n`)).stderr).toContain("/stock must be >= 0");

  const client = await connect([cluster().node(3).peer], { timeout: 60_000 });
  onTestFinished(() => client.close());
  // Large enough for a worker process.
  const large = client.documents("goods").patch("pen", { stock: -1, note: "x".repeat(200_000) });
  await expect(large).rejects.toMatchObject({ code: "bad-value", issues: ISSUES });
  expect((await http().get(kv("goods", "new"))).status).toBe(404);
});

test("a consistent bucket's proposer refuses a patch from any node", async () => {
  await configure("exact", { consistency: "consistent", schema });
  for (const { http: each } of cluster().nodes) {
    await until("the node has the schema", () => schemaOf("exact", each));
    const reply = await each.send("PATCH", kv("exact", "k"), { "content-type": "application/merge-patch+json" }, SOLD);
    expect(jsonOf(reply)).toMatchObject({ status: 422, issues: ISSUES });
  }
});

test("it is replaced as a whole, outlasts other changes and a restart, and ends with its bucket", async () => {
  await configure("changing", { schema: { ...schema, required: ["other"], maxProperties: 1 } });
  await configure("changing", { schema }, http(1));
  await configure("changing", { ttl: 1_000 }, http(2));
  for (const node of cluster().nodes) await node.kill();
  await Promise.all(cluster().nodes.map((node) => node.start()));
  await cluster().settled();
  expect(await schemaOf("changing", http(3))).toEqual(schema);
  await http(3).delete("/v1/buckets/changing");
  await configure("changing", { ttl: 5 });
  expect(await schemaOf("changing")).toBeUndefined();
});

test("an export and a backup have it, and a restore also brings back the value that it refuses", async () => {
  const dump = (await cli("export goods --settings")).stdout.toString();
  await cli("import copy -", dump);
  expect(await schemaOf("copy")).toEqual(schema);

  expect(await cli(`backup --to ${path("place")}`)).toMatchObject({ code: 0 });
  await http().delete("/v1/buckets/goods");
  const restored = await cli(`restore --from ${path("place")} --bucket goods`);
  expect(restored.code, restored.stderr).toBe(0);
  expect([await schemaOf("goods"), (await http().get(kv("goods", "old"))).body.toString()]).toEqual([schema, SOLD]);
});

test("a linked site takes the schema, and also the value that it refuses", async () => {
  await http().put(kv("shared", "old"), SOLD, JSON_TYPE);
  await configure("shared", { schema });
  const far = site().node(0).http;
  const token = (await cli("link invite far --bucket shared")).stdout.toString().trim();
  expect(await cli(`link add near --to ${http().url} --link-token ${token}`, undefined, far.url)).toMatchObject({
    code: 0,
  });
  await until("the site has the old value", async () => (await far.get(kv("shared", "old"))).status === 200);
  expect([await schemaOf("shared", far), (await far.put(kv("shared", "new"), SOLD, JSON_TYPE)).status]).toEqual([
    schema,
    422,
  ]);
});

test("a schema of the largest size can be set from TypeScript and over HTTP", async () => {
  const properties = Object.fromEntries(Array.from({ length: 2_000 }, (_, at) => [at, {}]));
  const largest = { properties, title: "x".repeat(32_768 - JSON.stringify({ properties, title: "" }).length) };
  const client = await connect([cluster().node(0).peer], { timeout: 60_000 });
  onTestFinished(() => client.close());
  expect((await client.configure("largest", { schema: largest })).schema).toEqual(largest);
  await configure("as-large", { schema: largest });
});

test("I2830: a schema keeps its digits in every interface", async () => {
  const text = '{"maximum":9223372036854775807}';
  const client = await connect([cluster().node(0).peer], { timeout: 60_000 });
  onTestFinished(() => client.close());
  expect(JSON.stringify((await client.configure("by-client", { schema: { maximum: 2n ** 63n - 1n } })).schema)).toBe(
    text,
  );
  await http().send("PATCH", "/v1/buckets/by-http", JSON_TYPE, `{"schema":${text}}`);
  await writeFile(path("digits.json"), text);
  await cli(`bucket by-file --schema ${path("digits.json")}`);
  await cli("import by-import -", (await cli("export by-file --settings")).stdout.toString());
  for (const bucket of ["by-client", "by-http", "by-file", "by-import"]) {
    const put = async (value: string) => (await http().put(kv(bucket, "k"), value, JSON_TYPE)).status;
    expect([await put("9223372036854775807"), await put("9223372036854775808")], bucket).toEqual([204, 422]);
  }
});

test("I2833: a schema of 0.7.0 outlasts the upgrade and a restore, and one that it cannot read must wait", async () => {
  const first = old().node(0);
  const stored = '{"schema":{"properties":{"id":{"const":1152921504606846977},"tag":{"pattern":"^\\\\h$"}}}}';
  const set = await first.http.send("PATCH", "/v1/buckets/kept", JSON_TYPE, stored);
  expect(set.status, set.body.toString()).toBe(200);
  const second = await old().plan("current");
  await second.start({ program: undefined });
  await old().settled();
  const verdicts = (values: string[]) =>
    Promise.all(values.map(async (value) => (await second.http.put(kv("kept", "k"), value, JSON_TYPE)).status));
  await until("the new member has the schema", () => schemaOf("kept", second.http));
  expect(await verdicts(['{"id":1152921504606846977,"tag":"h"}', '{"id":1}', '{"tag":"x"}'])).toEqual([204, 422, 422]);

  const tuple = { schema: { items: [{ type: "string" }] } };
  expect(jsonOf(await change("tuples", tuple, second.http)).detail).toContain("a member still runs 0.7.0");
  await configure("plain", { schema }, second.http);
  await first.stop();
  await first.start({ program: undefined });
  await configure("tuples", tuple, second.http);

  await old().settled();
  expect(await cli(`backup --to ${path("earlier")}`, undefined, second.http.url)).toMatchObject({ code: 0 });
  await second.http.delete("/v1/buckets/kept");
  const restored = await cli(`restore --from ${path("earlier")} --bucket kept`, undefined, second.http.url);
  expect(restored.code, restored.stderr).toBe(0);
  expect(await verdicts(['{"tag":"h"}', '{"tag":"x"}'])).toEqual([204, 422]);
});
