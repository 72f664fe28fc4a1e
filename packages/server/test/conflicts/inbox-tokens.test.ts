/** A token for one table reaches that table's conflicts at every entrance, and nothing else. */
import type { DynamoDB } from "@aws-sdk/client-dynamodb";
import { connect, text } from "@kvorum/client";
import { limits } from "@kvorum/core";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { EmbeddedKvorum } from "../../src/api/embedded/embedded.js";
import { keyText } from "../../src/dynamodb/model/values/keys.js";
import { runCli } from "../cli/run-cli.js";
import { tableInput, useServedNodes } from "../dynamodb/served.js";
import { N, S } from "../dynamodb/virtual-tables.js";

describe("a table with numbers as sort keys, under --auth", () => {
  const guarded = useServedNodes({ auth: true });
  const tokenOf = async (name: string, rights: readonly string[], more: object) =>
    (await (await guarded.rest("POST", "/v1/tokens", { name, rights, ...more })).json()) as Record<string, string>;
  const url = () => `http://${guarded.nodes[0]?.httpAddress}`;
  const kvorum = (token: string | undefined, args: string, stdin = "") =>
    runCli(args.split(" "), { env: { KVORUM_URL: url(), KVORUM_TOKEN: token as string }, stdin });
  const send = (token: string | undefined, method: string, path: string, body?: object) =>
    fetch(url() + path, {
      method,
      headers: { authorization: `Bearer ${token}` },
      ...(body && { body: JSON.stringify(body) }),
    });
  const embedded = (token: string | undefined) =>
    new EmbeddedKvorum({ ...guarded.nodes[0]!, token, valueBytesMax: limits.valueBytesMax }, {});
  const Key = { pk: S("ada"), sk: N("-4.5") };
  const sort = keyText(Key.sk);
  const tokens: Record<string, string | undefined> = {};
  const buckets: Record<string, string> = {};
  let db: DynamoDB;

  async function makeConflict(table: string): Promise<void> {
    for (const more of [{ a: N(1) }, { b: N(2) }]) {
      const order = { context: null, value: JSON.stringify({ ...Key, ...more }) };
      await guarded.rest("POST", `/v1/conflicts/${buckets[table]}/ada/resolve?sort=${encodeURIComponent(sort)}`, order);
    }
  }

  beforeAll(async () => {
    const { accessKeyId = "", secretAccessKey = "" } = await tokenOf("app", ["read", "configure"], { dynamodb: true });
    db = guarded.client(0, { credentials: { accessKeyId, secretAccessKey } });
    for (const table of ["orders", "others"]) {
      await db.createTable({
        ...tableInput(table),
        AttributeDefinitions: [
          { AttributeName: "pk", AttributeType: "S" },
          { AttributeName: "sk", AttributeType: "N" },
        ],
        Tags: [{ Key: "kvorum:writes", Value: "available" }],
      });
      buckets[table] = ((await (await guarded.rest("GET", `/v1/tables/${table}`)).json()) as { bucket: string }).bucket;
      await makeConflict(table);
    }
    for (const [name, rights] of Object.entries({ clerk: ["read", "list", "write"], reader: ["read"] }))
      tokens[name] = (await tokenOf(name, rights, { buckets: ["orders"] }))["token"];
  });

  test("conflicts and hot show the values that the user wrote", async () => {
    expect((await kvorum(guarded.token, "conflicts")).out).toMatch(/^orders +ada +-4\.5 +2 /m);
    for (let n = 0; n < 20; n++) await db.getItem({ TableName: "others", Key: { ...Key, pk: S("bob") } });
    expect((await kvorum(guarded.token, "hot")).out).toMatch(/ others\/bob\b.*-4\.5/);
  });

  test("an import with a token that may only read says so", async () => {
    const { err } = await kvorum(tokens["reader"], "import orders -", JSON.stringify({ Item: Key }));
    expect(err).toMatch(/not authorized/);
  });

  test("a token for one table sees and resolves its conflicts, and no others", async () => {
    const { clerk, reader } = tokens;
    const listed = (await kvorum(clerk, "conflicts --json")).json;
    expect(listed).toMatchObject({ conflicts: [{ table: { name: "orders" } }], total: 1 });
    const resolving = (table: string) => `resolve ${buckets[table]} ada --sort=${sort} --merge`;
    expect((await kvorum(clerk, resolving("others"))).err).toContain("does not have permission");
    expect((await kvorum(reader, resolving("orders"))).err).toContain("does not have permission");
    expect(await kvorum(clerk, resolving("orders"))).toMatchObject({ exit: 0 });
    await makeConflict("orders");
    const ruled = await send(clerk, "POST", "/v1/resolutions", { rule: "newest" });
    expect(await ruled.json()).toMatchObject({ results: [{ table: { name: "orders" } }], resolved: 1 });
  });

  test("such a token gets no other way to change the table, or to read all of it", async () => {
    const { token } = await tokenOf("owner", ["read", "list", "write", "configure"], { buckets: ["orders"] });
    const bucket = buckets["orders"];
    await send(token, "POST", `/v1/buckets/${bucket}/empty`, {});
    expect((await send(token, "PUT", `/v1/kv/${bucket}/ada`, {})).status).toBe(403);
    expect((await send(token, "DELETE", `/v1/buckets/${bucket}`)).ok).toBe(false);
    const kv = await connect([guarded.nodes[0]?.peerAddress as string], { token: token as string });
    onTestFinished(() => kv.close());
    await expect(kv.deleteBucket(bucket as string)).rejects.toThrow("belongs to a table");
    await expect(kv.configure(bucket as string, { conflicts: "lww" })).rejects.toThrow("belongs to a table");
    expect((await send(tokens["reader"], "GET", `/v1/watch/${bucket}`)).status).toBe(403);
    expect((await db.getItem({ TableName: "orders", Key })).Item).toBeDefined();
  });

  test("in the typed client it reads the table's items and conflicts, but writes none, and reads no other table", async () => {
    await makeConflict("orders");
    const kv = await connect([guarded.nodes[0]?.peerAddress as string], { token: tokens["clerk"] as string });
    onTestFinished(() => kv.close());
    const bucketOf = (table: string) => kv.bucket(buckets[table] as string, { codec: text() });
    expect((await bucketOf("orders").conflicts().next()).value).toMatchObject({ key: "ada", sort });
    expect((await kv.conflicts().next()).value).toMatchObject({ bucket: buckets["orders"], key: "ada", sort });
    await expect(bucketOf("others").conflicts().next()).rejects.toMatchObject({ code: "forbidden" });
    const itemsOf = (table: string) => bucketOf(table).collection("ada");
    expect((await itemsOf("orders").getSiblings(sort))?.siblings.length).toBeGreaterThan(1);
    await expect(itemsOf("others").getSiblings(sort)).rejects.toMatchObject({ code: "forbidden" });
    await expect(itemsOf("orders").put(sort, "{}")).rejects.toThrow(/DynamoDB/);
    await guarded.rest("POST", "/v1/resolutions", { rule: "newest", bucket: buckets["orders"] });
  });

  test("an embedded program with such a token lists the table's keys, and not those of another", async () => {
    const list = (table: string) => embedded(tokens["clerk"]).bucket(buckets[table]!, { codec: text() }).keys().next();
    expect(await list("orders")).toMatchObject({ value: "ada" });
    await expect(list("others")).rejects.toMatchObject({ code: "forbidden" });
  });

  test("an embedded program with such a token lists the table's conflicts without naming it", async () => {
    await makeConflict("orders");
    const list = (token: string | undefined) => Array.fromAsync(embedded(token).conflicts());
    expect(await list(tokens["clerk"])).toMatchObject([{ bucket: buckets["orders"] }]);
    const others = embedded(tokens["clerk"]).bucket(buckets["others"]!, { codec: text() });
    await expect(others.conflicts().next()).rejects.toMatchObject({ code: "forbidden" });
    await expect(list(tokens["reader"])).rejects.toMatchObject({ code: "forbidden" });
    await expect(list("unknown")).rejects.toMatchObject({ code: "unauthorized" });
  });

  test("an access key for a table has no right on a table that is named like its bucket", async () => {
    const key = await tokenOf("narrow", ["configure"], { dynamodb: true, buckets: ["orders"] });
    const credentials = { accessKeyId: key["accessKeyId"] ?? "", secretAccessKey: key["secretAccessKey"] ?? "" };
    const creating = guarded.client(0, { credentials }).createTable(tableInput(buckets["orders"] as string));
    await expect(creating).rejects.toMatchObject({ name: "AccessDeniedException" });
  });

  test("a bucket with the table's name goes first", async () => {
    for (const value of ["1", "2"])
      await guarded.rest("POST", "/v1/conflicts/orders/k/resolve", { context: null, value });
    expect((await kvorum(tokens["clerk"], "conflicts --json")).json).toMatchObject({ conflicts: [{ key: "k" }] });
  });
});
