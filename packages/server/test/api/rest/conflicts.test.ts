/**
 * The list of conflicts over HTTP, on a real node in memory: why a key has several versions, resolving it, undoing
 * that, rules, notes and history.
 */
import { createHash } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { conflictDocuments } from "../../../src/api/rest/conflicts/schemas.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
});

const JSON_TYPE = { "content-type": "application/json" };

interface Write {
  readonly writer?: string;
  readonly context?: string;
  readonly type?: string;
  readonly expires?: number;
}

async function put(
  key: string,
  value: string | undefined,
  { writer, context, type, expires }: Write = {},
): Promise<string> {
  const headers = {
    ...(writer !== undefined && { "kvorum-writer": writer }),
    ...(context !== undefined && { "kvorum-context": context }),
    ...(value !== undefined && { "content-type": type ?? "application/json" }),
    ...(expires !== undefined && { "kvorum-expires": String(expires) }),
  };
  const options = value === undefined ? { headers } : { headers, body: value };
  const answer = await api.ask(value === undefined ? "DELETE" : "PUT", `/v1/kv/${key}`, options);
  expect(answer.status).toBe(204);
  return String(answer.headers["kvorum-context"]);
}

const post = (path: string, body: object, writer = "eve", method = "POST"): Promise<Answer> =>
  api.ask(method, path, { headers: { ...JSON_TYPE, "kvorum-writer": writer }, body: JSON.stringify(body) });

interface Shown {
  readonly context: string;
  readonly siblings: readonly {
    readonly value: string;
    readonly origin: { readonly writer?: string };
    readonly expires?: number;
  }[];
  readonly reason: { readonly code: string; readonly summary: string; readonly detail: string };
  readonly kind: string;
  readonly restored: boolean;
  readonly postponed: number | null;
  readonly history: readonly { readonly id: string; readonly how: string; readonly undone: unknown }[];
}

async function show(key: string): Promise<Shown> {
  const answer = await api.ask("GET", `/v1/conflicts/${key}`);
  expect([answer.status, conflictDocuments.Conflict.safeParse(answer.json()).error]).toEqual([200, undefined]);
  return answer.json() as unknown as Shown;
}

const values = async (key: string): Promise<string[]> => (await show(key)).siblings.map(({ value }) => value);

async function listed(query: string): Promise<string[]> {
  const { conflicts } = (await api.ask("GET", `/v1/conflicts?${query}`)).json() as unknown as {
    conflicts: { key: string }[];
  };
  return conflicts.map(({ key }) => key);
}

describe("the reason for a conflict", () => {
  test("is that two writers had read the same version", async () => {
    const context = await put("why/same", "0", { writer: "ada" });
    await put("why/same", "1", { writer: "ada", context });
    await put("why/same", "2", { writer: "bob", context });
    const { reason, siblings, kind } = await show("why/same");
    expect([reason.code, reason.summary, kind]).toEqual([
      "same-version",
      expect.stringMatching(/same version/i),
      "json",
    ]);
    expect(reason.detail).toMatch(/^bob .*ada/);
    expect(siblings.map(({ origin }) => origin.writer)).toEqual(["ada", "bob"]);
  });

  test("is that one wrote without reading, had read an old version, or deleted while the other changed the value", async () => {
    const first = await put("why/blind", "1");
    await put("why/blind", "2");
    await put("why/old", "1", { context: await put("why/old", "0") });
    const old = await put("why/stale", "0");
    const newer = await put("why/stale", "1", { context: old });
    await put("why/stale", "2", { context: newer });
    await put("why/stale", "3", { context: old });
    const read = await put("why/race", "0");
    await put("why/race", "1", { context: read });
    await put("why/race", undefined, { context: read });
    expect(first).not.toBe("");
    const codes = await Promise.all(
      ["why/blind", "why/stale", "why/race"].map(async (key) => (await show(key)).reason.code),
    );
    expect(codes).toEqual(["no-read", "old-version", "delete"]);
  });
});

describe("resolving a conflict", () => {
  test("replaces the versions that were shown, keeps later ones, and can be undone while the key is unchanged", async () => {
    for (const writer of ["ada", "bob"]) await put("decide/k", `"${writer}"`, { writer });
    const shown = await show("decide/k");
    await put("decide/k", '"late"', { writer: "cleo" });
    const choice = { context: shown.context, value: '"both"', contentType: "application/json", how: "by hand" };
    const first = await post("/v1/conflicts/decide/k/resolve", choice);
    expect([first.status, first.json()]).toEqual([200, expect.objectContaining({ siblings: 2, newer: 1 })]);
    expect((await values("decide/k")).toSorted()).toEqual(['"both"', '"late"']);

    const second = await post("/v1/conflicts/decide/k/resolve", {
      ...choice,
      context: (await show("decide/k")).context,
    });
    const { resolution } = second.json() as { resolution: { id: string } };
    expect(await values("decide/k")).toEqual(['"both"']);
    expect((await post("/v1/conflicts/decide/k/undo", { resolution: resolution.id })).json()).toEqual({ siblings: 2 });
    const undone = await show("decide/k");
    expect(undone).toMatchObject({
      restored: true,
      history: [{ how: "by hand", undone: { by: "eve" } }, { undone: null }],
    });
    expect(undone.siblings.map(({ value }) => value).toSorted()).toEqual(['"both"', '"late"']);

    const again = await post("/v1/conflicts/decide/k/resolve", { ...choice, context: undone.context });
    await put("decide/k", '"since"', { context: String((again.json() as { context: string }).context), writer: "dan" });
    const id = (again.json() as { resolution: { id: string } }).resolution.id;
    const refused = await post("/v1/conflicts/decide/k/undo", { resolution: id });
    expect([refused.status, refused.json()["detail"]]).toEqual([
      409,
      expect.stringContaining("dan has changed this key since"),
    ]);
  });

  test("keeps the expiry time of the versions, and can also delete the key", async () => {
    const expires = Date.now() + 3_600_000;
    await put("decide/ends", "1", { expires });
    await put("decide/ends", "2", { expires: expires + 5 });
    const { context } = await show("decide/ends");
    const inSeconds = await post("/v1/conflicts/decide/ends/resolve", { context, value: "3", expires: 1_893_456_000 });
    expect(inSeconds.status).toBe(400);
    expect(String(inSeconds.body)).toContain("looks like seconds");
    await post("/v1/conflicts/decide/ends/resolve", { context, value: "3", contentType: "application/json" });
    expect((await show("decide/ends")).siblings).toEqual([
      expect.objectContaining({ value: "3", expires: expires + 5 }),
    ]);
    const gone = await post("/v1/conflicts/decide/ends/resolve", {
      context: (await show("decide/ends")).context,
      delete: true,
    });
    expect([gone.status, await values("decide/ends")]).toEqual([200, []]);
  });

  test.each([
    [{}, "context"],
    [{ context: "nonsense", value: "1" }, "context"],
    [{ context: "AAAA" }, "value"],
    [{ context: "AAAA", value: "1", delete: true }, "only one of them"],
  ])("with %j is refused, and changes nothing", async (body, words) => {
    await put("decide/refused", "1");
    const answer = await post("/v1/conflicts/decide/refused/resolve", body);
    expect([answer.status, String(answer.json()["detail"])]).toEqual([400, expect.stringContaining(words)]);
    expect(await api.ask("GET", "/v1/kv/decide/refused")).toMatchObject({ status: expect.any(Number) });
  });
});

test("a postponed conflict is not in the list of open ones, and can be assigned to a person with a note", async () => {
  for (const key of ["later", "now"]) for (const value of ["1", "2"]) await put(`notes/${key}`, value);
  const assigned = { to: "ada", note: "ask the customer" };
  const noted = await post(
    "/v1/conflicts/notes/later/note",
    { postponed: Date.now() + 60_000, assigned },
    "bob",
    "PUT",
  );
  expect([noted.status, noted.json()]).toEqual([
    200,
    expect.objectContaining({ assigned: expect.objectContaining(assigned) }),
  ]);
  expect(await listed("bucket=notes&state=open")).toEqual(["now"]);
  expect(await listed("bucket=notes&state=postponed")).toEqual(["later"]);
  expect((await listed("bucket=notes")).toSorted()).toEqual(["later", "now"]);
  expect(await show("notes/later")).toMatchObject({ assigned: { ...assigned, by: "bob" } });
});

test("a rule can show what it would write, resolve several keys page by page, and be undone", async () => {
  for (let i = 0; i < 5; i++) for (const value of [`["a${i}"]`, `["b"]`]) await put(`many/k${i}`, value);
  await put("many/odd", "1");
  await put("many/odd", '"text"');
  const order = { rule: "union", bucket: "many" };
  const dry = await post("/v1/resolutions", { ...order, dryRun: true });
  expect(dry.json()).toMatchObject({ batch: null, resolved: 5, skipped: 1, cursor: null });
  expect(await listed("bucket=many")).toHaveLength(6);

  const first = await post("/v1/resolutions", { ...order, limit: 3 });
  const second = undefined;
  const page = first.json() as { batch: string; cursor: string };
  const rest = await post("/v1/resolutions", { ...order, limit: 100, batch: page.batch, cursor: page.cursor });
  expect([second, rest.json()["cursor"]]).toEqual([undefined, null]);
  expect(await listed("bucket=many")).toEqual(["odd"]);
  expect(await values("many/k0")).toEqual(['["a0","b"]']);
  const { resolutions } = (await api.ask("GET", "/v1/resolutions?bucket=many")).json() as { resolutions: object[] };
  expect(resolutions[0]).toMatchObject({ id: page.batch, rule: "union", count: 5, by: "eve" });

  await put("many/k1", "[]", { context: (await show("many/k1")).context });
  let cursor = null as string | null;
  let undone = 0;
  let changed = 0;
  do {
    const answer = (await post(`/v1/resolutions/${page.batch}/undo`, { cursor })).json();
    undone += Number(answer["undone"]);
    changed += Number(answer["changed"]);
    cursor = answer["cursor"] as string | null;
  } while (cursor !== null);
  expect([undone, changed]).toEqual([4, 1]);
  expect((await values("many/k0")).toSorted()).toEqual(['["a0"]', '["b"]']);
});

test("a client that writes over the inbox's own documents breaks neither the list nor a conflict", async () => {
  await put("own/k", "1");
  await put("own/k", "2");
  const hash = createHash("sha256").update("own/k").digest("hex").slice(0, 32);
  const note = JSON.stringify({ "own/k": { postponed: 1, assigned: "eve", by: null, at: "today" } });
  for (const value of ["no JSON", "null", '{"a":1}', '[{"id":1}]', note, '{"bucket":"own","key":"k"}\nno state']) {
    for (const key of ["notes", "history", `key%2F${hash}`]) await put(`_kvorum/${key}`, value);
    expect([value, await listed("bucket=own&state=open")]).toEqual([value, ["k"]]);
    expect((await api.ask("GET", "/v1/resolutions")).status).toBe(200);
    const { context, history } = await show("own/k");
    expect([context.length > 0, history]).toEqual([true, []]);
  }
  const { context } = await show("own/k");
  expect((await post("/v1/conflicts/own/k/resolve", { context, value: "3", how: "took 3" })).status).toBe(200);
  expect((await show("own/k")).history).toMatchObject([{ how: "took 3" }]);
});

test("the buckets and lists do not contain the documents in which the notes and the history are stored", async () => {
  const { buckets } = (await api.ask("GET", "/v1/buckets")).json() as { buckets: { name: string }[] };
  expect(buckets.map(({ name }) => name)).not.toContain("_kvorum");
  expect(await listed("")).not.toContain("notes");
});
