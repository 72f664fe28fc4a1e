// tier: more
/** Settings and the deletion of buckets on three real nodes, at every entrance, and the revocation of a token. */
import { connect, signGrant, text } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";

useProcesses("n1", "n2");

const DEFAULTS = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings", consistency: "available" };
const JSON_TYPE = { "content-type": "application/json" };
const cluster = useCluster({ flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`] });

const http = (at: number) => cluster().node(at).http;
const admin = (): string => http(0).token as string;
const post = (at: number, path: string, body: object) => http(at).send("POST", path, JSON_TYPE, JSON.stringify(body));

async function bearer(name: string, rights: readonly string[]): Promise<{ authorization: string }> {
  const { token } = jsonOf<{ token: string }>(await post(0, "/v1/tokens", { name, rights, buckets: ["shop"] }));
  return { authorization: `Bearer ${token}` };
}

it("each setting changes by itself, and a deleted bucket leaves nothing, at every entrance", async () => {
  await using client = await connect([cluster().node(0).peer], { token: admin() });
  const run = (...args: string[]) => kvorum(args, { env: { KVORUM_URL: http(1).url, KVORUM_TOKEN: admin() } });
  const deletions = [
    () => client.deleteBucket("shop"),
    async () => expect((await run("bucket", "shop", "--delete")).code).toBe(0),
    async () => expect((await http(2).delete("/v1/buckets/shop")).status).toBe(204),
  ];
  for (const remove of deletions) {
    await client.configure("shop", { ttl: 60 });
    await http(2).put("/v1/buckets/shop", '{"ttl":null}', JSON_TYPE);
    await client.configure("shop", { w: "all" });
    for (const at of [0, 1, 2]) expect(await http(at).json("/v1/buckets/shop")).toEqual({ ...DEFAULTS, w: "all" });
    for (const key of ["decided", "open"]) for (const at of [0, 1]) await http(at).put(kv("shop", key), `${at}`);
    const { context } = await http(0).envelope(kv("shop", "decided"));
    expect((await post(0, "/v1/conflicts/shop/decided/resolve", { context, value: "1" })).status).toBe(200);

    await remove();
    for (const at of [0, 1, 2]) {
      expect(await http(at).json("/v1/buckets/shop")).toEqual(DEFAULTS);
      expect(await http(at).json("/v1/buckets")).toEqual({ buckets: [] });
      expect(await http(at).json("/v1/conflicts")).toMatchObject({ total: 0 });
      expect(await http(at).json("/v1/resolutions")).toMatchObject({ resolutions: [] });
      expect(await http(at).json("/v1/kv/_kvorum?prefix=key")).toMatchObject({ keys: [] });
    }
    expect(await client.bucket("shop", { codec: text() }).get("decided")).toBeUndefined();
  }
});

it("I1201: PATCH is a JSON Merge Patch of the settings, and concurrent ones all apply", async () => {
  const patch = (at: number, body: object, headers = {}) =>
    http(at).send(
      "PATCH",
      "/v1/buckets/shop",
      { "content-type": "application/merge-patch+json", ...headers },
      JSON.stringify(body),
    );
  const local = { paths: ["/l"], local: true };
  const first = { r: "all", ttl: "1m", ordered: true, merge: { "/a": "sum", "/l": { by: "id" } }, indexes: { local } };
  expect(jsonOf(await patch(0, first))).toEqual({ ...DEFAULTS, ...first, ttl: 60 });
  await Promise.all([
    patch(0, { r: null, merge: { "/a": null, "/b": "max" }, indexes: { byB: { paths: ["/b"] } } }),
    patch(1, { merge: { "/l": { by: null, whole: "newest" } }, indexes: { local: { local: null }, none: null } }),
    patch(2, { ttl: null, merge: { "/c": "set" }, indexes: { byC: { paths: ["/c"] } } }),
  ]);
  const merge = { "/b": "max", "/c": "set", "/l": { whole: "newest" } };
  const indexes = { local: { paths: ["/l"] }, byB: { paths: ["/b"] }, byC: { paths: ["/c"] } };
  const refusals: [object, number, string][] = [
    [{ ttl: 5, merge: { b: "sum" } }, 400, "JSON Pointer"],
    [{ merge: { "/b": "most" } }, 400, "must be one of"],
    [{ indexes: { other: { local: false } } }, 400, "needs paths"],
    [{ index: {} }, 400, "there is no"],
    [{ ordered: null }, 409, "kind-fixed"],
    [[], 400, "object"],
  ];
  for (const [body, status, text] of refusals) {
    const refused = await patch(1, body);
    expect([refused.status, refused.body.toString()]).toEqual([status, expect.stringContaining(text)]);
  }
  expect((await patch(1, { merge: null }, await bearer("patcher", ["read", "write"]))).status).toBe(403);
  expect(await http(2).json("/v1/buckets/shop")).toEqual({ ...DEFAULTS, ordered: true, merge, indexes });
  expect(jsonOf(await patch(2, { merge: null, indexes: {} }))).toEqual({ ...DEFAULTS, ordered: true, indexes });
  await http(0).delete("/v1/buckets/shop");
});

const MODEL = { merge: { "/n": "sum" }, indexes: { byN: { paths: ["/n"] } } } as const;

it("I1201: programs that declare different indexes at the same moment all get theirs", async () => {
  await Promise.all(
    ["a", "b", "c"].map(async (name, at) => {
      const { peer, http } = cluster().node(at);
      await using client = await connect([at === 0 ? peer : http.url], { token: admin(), timeout: 60_000 });
      const model = { merge: { [`/${name}`]: "sum" }, indexes: { [name]: { paths: [`/${name}`] } } } as const;
      const documents = client.documents("declared", model);
      await documents.patch(name, { increment: { [`/${name}`]: 1 } });
      expect((await documents.find(name, { equal: [1] }).next()).value).toMatchObject({ key: name });
    }),
  );
  const settings = await http(0).json<{ merge: object; indexes: object }>("/v1/buckets/declared");
  expect(Object.keys({ ...settings.merge, ...settings.indexes }).sort()).toEqual(["/a", "/b", "/c", "a", "b", "c"]);
});

it("I1200: a page whose declaration is met needs no permission to configure", async () => {
  await using server = await connect([cluster().node(0).peer], { token: admin() });
  await server.documents("shop", MODEL).get("ada");
  const created = await post(0, "/v1/tokens", {
    name: "pages",
    rights: ["read", "write"],
    buckets: ["shop"],
    grants: true,
  });
  const allow = [{ bucket: "shop", key: "ada", rights: ["read", "write"] }] as const;
  const token = await signGrant(jsonOf<{ grantKey: string }>(created).grantKey, { user: "ada", ttl: 600, allow });
  await using page = await connect([http(1).url], { token });
  expect((await page.documents("shop", MODEL).patch("ada", { increment: { "/n": 1 } })).value).toEqual({ n: 1 });
});

it("deleting a bucket needs the rights to configure it and to write", async () => {
  for (const right of ["configure", "write"])
    expect((await http(1).delete("/v1/buckets/shop", await bearer(right, [right]))).status).toBe(403);
  expect((await http(1).delete("/v1/buckets/shop", await bearer("both", ["configure", "write"]))).status).toBe(204);
});

it("a revocation outlives the member that answered, and without a majority it is not acknowledged", async () => {
  const first = await bearer("first", ["read"]);
  const second = await bearer("second", ["read"]);
  expect((await http(0).delete("/v1/tokens/first")).status).toBe(200);
  await cluster().node(0).kill();
  for (const at of [1, 2]) expect((await http(at).get("/v1/buckets/shop", first)).status).toBe(401);

  await cluster().node(1).kill();
  const refused = await http(2).delete("/v1/tokens/second");
  expect([refused.status, jsonOf(refused)]).toMatchObject([503, { effect: "unknown", needed: 2, received: 1 }]);
  expect((await http(2).get("/v1/buckets/shop", second)).status).toBe(401);
});

it("I1200: a program whose declaration is met starts without a majority", async () => {
  for (const at of [0, 1]) await cluster().node(at).kill();
  await using client = await connect([cluster().node(2).peer], { token: admin(), timeout: 60_000 });
  const documents = client.documents("declared", {
    r: 1,
    w: 1,
    merge: { "/a": "sum" },
    indexes: { a: { paths: ["/a"] } },
  });
  expect((await documents.patch("a", { increment: { "/a": 1 } })).value).toHaveProperty("a");
});
