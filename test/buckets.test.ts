// tier: more
/** Settings and the deletion of buckets on three real nodes, at every entrance, and the revocation of a token. */
import { connect, text } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { kvorum } from "./support/program.js";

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

it("deleting a bucket needs the rights to configure it and to write", async () => {
  for (const right of ["configure", "write"])
    expect((await http(1).delete("/v1/buckets/shop", await bearer(right, [right]))).status).toBe(403);
  expect((await http(1).delete("/v1/buckets/shop", await bearer("both", ["configure", "write"]))).status).toBe(204);
});

it("a revocation outlives the member that answered, and without a majority it is not acknowledged", async () => {
  const [first, second] = [await bearer("first", ["read"]), await bearer("second", ["read"])];
  expect((await http(0).delete("/v1/tokens/first")).status).toBe(200);
  await cluster().node(0).kill();
  for (const at of [1, 2]) expect((await http(at).get("/v1/buckets/shop", first)).status).toBe(401);

  await cluster().node(1).kill();
  const refused = await http(2).delete("/v1/tokens/second");
  expect([refused.status, jsonOf(refused)]).toMatchObject([503, { effect: "unknown", needed: 2, received: 1 }]);
  expect((await http(2).get("/v1/buckets/shop", second)).status).toBe(401);
});
