// tier: more
/** I244, I247: what `export` writes, `import` brings back on real nodes, and an import harms no live value. */
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";

const cluster = useCluster();

async function run(args: readonly string[], stdin: string | Buffer = "") {
  const { code, stdout, stderr } = await kvorum([...args, "--url", cluster().node(0).http.url], { stdin });
  return { code, out: stdout.toString(), err: stderr };
}
const lines = (...records: readonly object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join("");
const whole = async (bucket: string) =>
  (await run(["export", bucket, "--siblings", "all", "--settings"])).out.split("\n").toSorted();

it("siblings, expiries, types and settings come back, also from a second import", async () => {
  const expires = Date.now() + 3_600_000;
  const siblings = [
    { value: '{"id":1234567890123456789}', contentType: "application/json", expires: null },
    { value: "AP8=", encoding: "base64", contentType: "image/png", expires },
  ];
  const dump = lines(
    { settings: { conflicts: "siblings", r: "quorum", w: "all", ttl: 600 } },
    { key: "two", siblings },
    { key: "one", value: { a: 1 }, expires: null },
  );
  for (const _ of [1, 2]) {
    expect(await run(["import", "copy", "-"], dump)).toMatchObject({
      code: 0,
      err: expect.stringContaining("stored 2 keys"),
    });
    expect(await whole("copy")).toEqual(dump.split("\n").toSorted());
  }
  expect(await run(["export", "copy", "--text"])).toMatchObject({
    code: 0,
    out: expect.stringContaining('{"key":"two","siblings":['),
    err: expect.stringContaining("two: all written, because they conflict"),
  });

  await run(["bucket", "newest", "--conflicts", "lww"]);
  expect(await run(["import", "newest", "-", "--no-settings"], dump)).toMatchObject({
    code: 1,
    err: expect.stringContaining("failed: two: has siblings"),
  });
});

it("I638: large siblings that merge are copied, and exported as their merge", async () => {
  const { http } = cluster().node(1);
  const padding = "x".repeat(60_000);
  const put = (value: object, headers = {}) =>
    http.put("/v1/kv/shop/pen", JSON.stringify({ ...value, padding }), {
      "content-type": "application/json",
      ...headers,
    });
  await run(["bucket", "shop", "--merge", "/stock=sum"]);
  const context = (await put({ stock: 1000, old: true })).headers["kvorum-context"];
  for (const old of [true, undefined, true]) await put({ stock: 1001, old }, { "kvorum-context": context });
  const dump = (await run(["export", "shop", "--siblings", "all", "--settings"])).out;
  for (const bucket of ["shop-copy", "shop"]) {
    expect(await run(["import", bucket, "-"], dump)).toMatchObject({ code: 0 });
    expect(await run(["export", bucket])).toMatchObject({
      code: 0,
      out: lines({ key: "pen", value: { stock: 1003, padding } }),
    });
  }
});

it("a line with only some settings is applied, or stops the import before a key is stored", async () => {
  const dump = (key: string) => lines({ settings: { consistency: "consistent" } }, { key, value: "1" });
  expect(await run(["import", "handles", "-"], dump("ada"))).toMatchObject({ code: 0 });
  expect(JSON.parse((await run(["bucket", "handles", "--json"])).out)).toMatchObject({ consistency: "consistent" });

  await run(["put", "filled", "ada", "1"]);
  expect(await run(["import", "filled", "-"], dump("bob"))).toMatchObject({
    code: 1,
    err: expect.stringContaining("only an empty bucket"),
  });
  expect((await run(["keys", "filled"])).out).toBe("ada\n");
});

it("an expired line and one in seconds leave the live value, and a key counts once", async () => {
  await run(["import", "live", "-"], lines({ key: "a", value: "old" }, { key: "b", value: "old" }));
  const input = lines(
    { key: "a", value: "new", expires: Date.now() - 1_000 },
    { key: "b", value: "new", expires: 1_893_456_000 },
    { key: "c", value: "1" },
    { key: "c", value: "2" },
  );
  const { code, out } = await run(["import", "live", "-", "--json"], input);
  const failed = [{ where: "line 2", reason: expect.stringContaining("looks like seconds") }];
  expect([code, JSON.parse(out)]).toMatchObject([1, { stored: 1, repeated: 1, expired: 1, failed }]);
  expect((await run(["entries", "live"])).out.split("\n").toSorted()).toEqual(["", "a\told", "b\told", "c\t2"]);
});

it("a packed table is read with --key, and without it one line says so", async () => {
  const input = gzipSync("\ufeffid;name\r\n007;Zoë\r\n");
  expect(await run(["import", "table", "-"], input)).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^.*--key COLUMN.*Nothing was stored\n$/),
  });
  expect((await run(["import", "table", "-", "--key", "id"], input)).code).toBe(0);
  expect((await run(["get", "table", "007"])).out).toBe('{"id":"007","name":"Zoë"}');
});
