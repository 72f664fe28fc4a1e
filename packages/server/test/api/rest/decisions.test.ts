// tier: more
/** A decision changes only what was shown, and its undo only the decision: over HTTP, on a real node in memory. */
import { createHash } from "node:crypto";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Clock, Node } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { KvorumApi } from "../../../src/rest-client/api.js";
import { runCli } from "../../cli/run-cli.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

const HOUR_MS = 3_600_000;
const MIB = 1024 * 1024;

let aheadMs = 0;
const clock: Clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
let api: Harness;
let node: Node;
let close: () => Promise<void>;
beforeEach(async () => {
  aheadMs = 0;
  const started = await memoryNode(clock);
  ({ node, close } = started);
  api = await serveRest({}, 0, { node, primitives: started.primitives, clock });
});
afterEach(async () => {
  await api.api.close();
  await close();
});

type Headers = Partial<Record<"context" | "expires" | "ttl" | "writer", string | number>> & { type?: string };

async function put(
  key: string,
  body: string | undefined,
  { type = "text/plain", ...more }: Headers = {},
): Promise<string> {
  const headers = Object.fromEntries(Object.entries(more).map(([name, value]) => [`kvorum-${name}`, value]));
  const answer = await (body === undefined
    ? api.ask("DELETE", `/v1/kv/${key}`, { headers })
    : api.ask("PUT", `/v1/kv/${key}`, { headers: { ...headers, "content-type": type }, body }));
  expect(answer.status).toBe(204);
  return String(answer.headers["kvorum-context"]);
}

const post = (path: string, body: object, method = "POST"): Promise<Answer> =>
  api.ask(method, path, { headers: { "content-type": "application/json" }, body: JSON.stringify(body) });

interface Version {
  readonly value: string;
  readonly contentType: string;
  readonly expires?: number;
}

async function show(key: string): Promise<{ context: string | null; siblings: Version[]; history: { id: string }[] }> {
  return (await api.ask("GET", `/v1/conflicts/${key}`)).json() as never;
}

/** As an ordinary read gives them. */
async function versions(key: string): Promise<Version[]> {
  const answer = await api.ask("GET", `/v1/kv/${key}`, { headers: { accept: "application/vnd.kvorum+json" } });
  const siblings = answer.json()["siblings"] as Version[];
  return siblings.map(({ value, contentType, expires }) => ({ value, contentType, ...(expires && { expires }) }));
}

const values = async (key: string): Promise<string[]> => (await versions(key)).map(({ value }) => value);

/** Returns the function that undoes the decision. */
async function decide(key: string, result: object): Promise<() => Promise<Answer>> {
  const answer = await post(`/v1/conflicts/${key}/resolve`, { context: (await show(key)).context, ...result });
  expect([answer.status, answer.json()["detail"]]).toEqual([200, undefined]);
  const { id } = answer.json()["resolution"] as { id: string };
  return () => post(`/v1/conflicts/${key}/undo`, { resolution: id });
}

const recordOf = (key: string): string =>
  `_kvorum/key%2F${createHash("sha256").update(key).digest("hex").slice(0, 32)}`;

/** Until the key's next write, reads find nothing of it, as when its tombstone has been removed. */
function forget(key: string): void {
  vi.restoreAllMocks();
  const get = node.get.bind(node);
  const isKey = (id: Uint8Array): boolean => Buffer.from(id).toString() === key;
  const nothing = { body: new Uint8Array(), context: new Uint8Array() };
  const reads = vi
    .spyOn(node, "get")
    .mockImplementation((request, command, reply) =>
      get(request, command, (got) =>
        reply(got.ok && isKey(command.id) ? { ...got, value: { ...got.value, ...nothing } } : got),
      ),
    );
  const write = node.put.bind(node);
  vi.spyOn(node, "put").mockImplementation((request, command, reply) => {
    if (isKey(command.id)) reads.mockRestore();
    write(request, command, reply);
  });
  vi.spyOn(node.functions, "run").mockImplementationOnce((...call) => {
    reads.mockRestore();
    node.functions.run(...call);
  });
}

describe("expiry, type and line ends", () => {
  test.each(["newest", "higher"])(
    "stay with the version that the rule %s chooses, and return by undo",
    async (rule) => {
      await post("/v1/buckets/b", { ttl: 60 }, "PUT");
      await put("b/k", "1", { ttl: "none" });
      await put("b/k", "2.0", { ttl: 3_600, type: "application/json" });
      const before = await versions("b/k");
      const { batch } = (await post("/v1/resolutions", { rule })).json();
      expect(await versions("b/k")).toEqual([before[1]]);
      await post(`/v1/resolutions/${String(batch)}/undo`, {});
      expect(await versions("b/k")).toEqual(before);
    },
  );

  test("of a union are those of all its versions", async () => {
    const expires = clock.wallMs() + HOUR_MS;
    await put("b/k", "[\r\n 1\r\n]\r\n", { expires });
    await put("b/k", "[\r\n 2\r\n]\r\n", { expires: expires - 5 });
    await post("/v1/resolutions", { rule: "union" });
    expect(await versions("b/k")).toEqual([{ value: "[\r\n 1,\r\n 2\r\n]\r\n", contentType: "text/plain", expires }]);
  });

  test("stay with a key that a rule skips for its nesting, while the other keys are resolved", async () => {
    for (const n of [1, 2]) {
      await put("b/deep", `${"[".repeat(10_000)}${n}${"]".repeat(10_000)}`);
      await put("b/flat", `[${n}]`);
    }
    const { results } = (await post("/v1/resolutions", { rule: "union" })).json();
    expect(results).toMatchObject([
      { key: "deep", outcome: "skipped", why: expect.stringContaining("256 levels") },
      { key: "flat", outcome: "resolved" },
    ]);
  });

  test("follow from the shown versions if a request leaves them out, never from one that came later", async () => {
    const expires = clock.wallMs() + HOUR_MS;
    await put("b/chosen", "a");
    await put("b/chosen", "b", { expires, type: "text/csv" });
    await decide("b/chosen", { value: "b" });
    expect(await versions("b/chosen")).toEqual([{ value: "b", contentType: "text/csv", expires }]);

    for (const value of ["a", "b"]) await put("b/new", value, { expires });
    const { context } = await show("b/new");
    await put("b/new", "later");
    await decide("b/new", { context, value: "c" });
    expect(await versions("b/new")).toContainEqual({ value: "c", contentType: "text/plain", expires });
  });

  test("a version that has expired since it was shown cannot be chosen", async () => {
    const expires = clock.wallMs() + HOUR_MS;
    await put("b/k", "stays");
    await put("b/k", "ends", { expires });
    const { context } = await show("b/k");
    aheadMs = 2 * HOUR_MS;
    const answer = await post("/v1/conflicts/b/k/resolve", { context, value: "ends", expires });
    expect([answer.status, answer.json()["detail"]]).toEqual([400, expect.stringContaining("expired at")]);
    expect(await values("b/k")).toEqual(["stays"]);
  });

  test("nor can it if the request leaves the expiry out, or names it by its number (I551)", async () => {
    await put("b/k", "ends", { ttl: 60 });
    for (const value of ["second", "third"]) await put("b/k", value);
    const { context } = await show("b/k");
    aheadMs = HOUR_MS;
    const answer = await post("/v1/conflicts/b/k/resolve", { context, value: "ends" });
    expect([answer.status, answer.json()["detail"]]).toEqual([400, expect.stringContaining("expired at")]);
    const resolve = (shown: string | null, choice: string) =>
      runCli(["resolve", "b", "k", `--context=${shown}`, choice, "--url", `http://127.0.0.1:${api.port}`]);
    for (const choice of ["--value=ends", "--pick=1", "--pick=2"])
      expect((await resolve(context, choice)).err).toContain("expired");
    expect(await values("b/k")).toEqual(["second", "third"]);
    await resolve((await show("b/k")).context, "--pick=1");
    expect(await values("b/k")).toEqual(["second"]);
  });

  test("a new value needs a shown version that has not expired, or a new look at the key (I551)", async () => {
    for (const key of ["b/all", "b/all", "b/one"]) await put(key, "ends", { ttl: 60 });
    await put("b/one", "stays");
    const all = await show("b/all");
    const one = await show("b/one");
    aheadMs = HOUR_MS;
    await decide("b/one", { context: one.context, value: "new" });
    const late = () => post("/v1/conflicts/b/all/resolve", { context: all.context, value: "new" });
    expect((await late()).status).toBe(400);
    forget("b/all");
    expect((await late()).status).toBe(400);
    vi.restoreAllMocks();
    const undo = await decide("b/all", { value: "first" });
    expect([await values("b/all"), (await undo()).status, await values("b/all")]).toEqual([["first"], 200, []]);
  });

  test("a first value gets the TTL of its bucket, undo deletes it, and a delete needs a context", async () => {
    await post("/v1/buckets/b", { ttl: 60 }, "PUT");
    const undo = await decide("b/k", { value: "first" });
    expect((await versions("b/k"))[0]?.expires).toBeLessThanOrEqual(clock.wallMs() + 60_000);
    expect((await post("/v1/conflicts/b/k/resolve", { context: null, delete: true })).status).toBe(400);
    expect([(await undo()).json(), await values("b/k")]).toEqual([{ siblings: 0 }, []]);
  });
});

describe("undo", () => {
  beforeEach(async () => {
    for (const value of ["a", "b"]) await put("b/k", value);
  });

  test("is refused after another client's write, also when that has expired", async () => {
    const undo = await decide("b/k", { value: "a" });
    await put("b/k", "theirs", { context: String((await show("b/k")).context), ttl: 60 });
    aheadMs = HOUR_MS;
    expect([(await undo()).status, await values("b/k")]).toEqual([409, []]);
  });

  test("is refused after another client's delete, also when its tombstone is gone", async () => {
    const undo = await decide("b/k", { value: "a" });
    await put("b/k", undefined);
    forget("b/k");
    expect([(await undo()).status, await values("b/k")]).toEqual([409, []]);
  });

  test("restores what a delete removed when its tombstone is gone, but only once", async () => {
    const undo = await decide("b/k", { delete: true });
    forget("b/k");
    expect([(await undo()).status, await values("b/k")]).toEqual([200, ["a", "b"]]);
    await put("b/k", undefined);
    forget("b/k");
    expect((await undo()).status).toBe(409);
  });

  test("restores the versions that are left when the chosen one has expired", async () => {
    await put("b/k", "ends", { ttl: 60 });
    const undo = await decide("b/k", { value: "ends" });
    aheadMs = HOUR_MS;
    expect(await values("b/k")).toEqual([]);
    expect([(await undo()).json(), await values("b/k")]).toEqual([{ siblings: 2 }, ["a", "b"]]);
  });

  test("is refused if all that the decision replaced has expired", async () => {
    await put("b/one", "old", { ttl: 60 });
    const undo = await decide("b/one", { value: "new", expires: null });
    aheadMs = HOUR_MS;
    expect([(await undo()).status, await values("b/one")]).toEqual([409, ["new"]]);
  });

  test("is refused if the bucket can no longer hold the versions", async () => {
    const undo = await decide("b/k", { value: "a" });
    await post("/v1/buckets/b", { conflicts: "lww" }, "PUT");
    expect([(await undo()).status, await values("b/k")]).toEqual([409, ["a"]]);
  });

  test("with last-write-wins restores the value that was overwritten, not the one that was shown", async () => {
    await post("/v1/buckets/last", { conflicts: "lww" }, "PUT");
    const context = await put("last/k", "shown");
    await put("last/k", "program");
    const undo = await decide("last/k", { context, value: "person" });
    expect([(await undo()).status, await values("last/k")]).toEqual([200, ["program"]]);
  });

  test("works for the last decision, even if the clock went back before it", async () => {
    aheadMs = 400;
    await decide("b/k", { value: "first" });
    aheadMs = 0;
    const undo = await decide("b/k", { value: "second" });
    expect([(await undo()).status, await values("b/k")]).toEqual([200, ["first"]]);
  });

  test("is refused if a write comes between its check and its own write", async () => {
    const undo = await decide("b/k", { value: "c" });
    vi.spyOn(node.functions, "run").mockImplementationOnce((...call) => {
      void put("b/k", "later", { context: "current" }).then(() => node.functions.run(...call));
    });
    expect([(await undo()).status, await values("b/k")]).toEqual([409, ["later"]]);
  });

  test("can be repeated after a failure, and counts as done only then", async () => {
    const undo = await decide("b/k", { value: "c" });
    const writes = vi.spyOn(node.functions, "run").mockImplementation((_request, _operation, _ageMs, reply) => {
      reply({ ok: false, failure: { code: "overloaded", detail: "busy", effect: "none" } });
    });
    expect((await undo()).status).toBe(503);
    expect((await show("b/k")).history).toMatchObject([{ undone: null }]);
    writes.mockRestore();
    expect([(await undo()).status, await values("b/k")]).toEqual([200, ["a", "b"]]);
  });

  test("of a rule works when later decisions have pushed it out of the history", async () => {
    const { batch } = (await post("/v1/resolutions", { rule: "newest" })).json();
    await put("_kvorum/history", undefined);
    expect((await post(`/v1/resolutions/${String(batch)}/undo`, {})).json()).toMatchObject({ undone: 1, cursor: null });
    expect(await values("b/k")).toEqual(["a", "b"]);
  });

  test("works with a record of release 0.1", async () => {
    const undo = await decide("b/k", { value: "c" });
    const { body, headers } = await api.ask("GET", `/v1/kv/${recordOf("b/k")}`);
    const end = body.indexOf("\n");
    const { bucket, key, resolutions, shown, undoneWith } = JSON.parse(body.toString("utf8", 0, end)) as never;
    const line = JSON.stringify({ bucket, key, resolutions, shown, undoneWith });
    const old = Buffer.concat([Buffer.from(line), body.subarray(end)]);
    const context = { "kvorum-context": headers["kvorum-context"] };
    expect((await api.ask("PUT", `/v1/kv/${recordOf("b/k")}`, { headers: context, body: old })).status).toBe(204);
    expect([(await undo()).status, await values("b/k")]).toEqual([200, ["a", "b"]]);
  });
});

describe("siblings are imported in one write (I605)", () => {
  const siblingsOf = (texts: string[]) => texts.map((value) => ({ value }));
  const load = async (texts: string[], ...flags: string[]) => {
    const stdin = `${JSON.stringify({ key: "k", siblings: siblingsOf(texts) })}\n`;
    // A node in memory has no peer port to look for.
    const view = vi.spyOn(KvorumApi.prototype, "cluster").mockRejectedValue(new Error("hidden"));
    const { exit } = await runCli(["import", "b", "-", ...flags, "--url", `http://127.0.0.1:${api.port}`], { stdin });
    view.mockRestore();
    return [exit === 0, await values("b/k")];
  };

  test("all or none", async () => {
    await put("b/k", "old");
    expect(await load(["a", "b".repeat(MIB + 1)])).toEqual([false, ["old"]]);
    expect(await load(["a", "b"])).toEqual([true, ["a", "b"]]);
    expect(await load(["c", "d"], "--blind")).toEqual([true, ["a", "b", "c", "d"]]);
  });

  test("once for an idempotency key, and only in a bucket that keeps siblings", async () => {
    const send = async (key: string, texts: string[]) => {
      const headers = { "content-type": "application/json", "idempotency-key": "once" };
      const body = JSON.stringify({ siblings: siblingsOf(texts), replace: true });
      return (await api.ask("PUT", `/v1/conflicts/${key}`, { headers, body })).status;
    };
    expect(await send("b/k", ["a", "b"])).toBe(200);
    await put("b/k", "later", { context: "current" });
    expect([await send("b/k", ["a", "b"]), await send("b/k", ["a", "c"])]).toEqual([200, 422]);
    expect(await values("b/k")).toEqual(["later"]);
    await post("/v1/buckets/last", { conflicts: "lww" }, "PUT");
    await post("/v1/buckets/one", { consistency: "consistent" }, "PUT");
    for (const key of ["last/k", "one/k"]) expect(await send(key, ["a", "b"])).toBe(400);
  });
});

describe("every conflict that the store accepts can be resolved and undone", () => {
  const digest = async (key: string): Promise<string> =>
    createHash("sha256")
      .update(JSON.stringify(await versions(key)))
      .digest("hex");
  const longKey = (number: number): string => encodeURIComponent(String(number).padEnd(1_024, '"'));

  test.each([
    { count: 2, bytes: 600_000 },
    { count: 256, bytes: 10 },
  ])("$count versions of $bytes bytes, under a key of 1,024 bytes", async ({ count, bytes }) => {
    const key = `b/${longKey(0)}`;
    for (let at = 0; at < count; at++) await put(key, String(at).padEnd(bytes, "x"));
    const before = await digest(key);
    const { batch, resolved } = (await post("/v1/resolutions", { rule: "newest" })).json();
    expect([resolved, (await values(key)).length]).toEqual([1, 1]);
    await post(`/v1/resolutions/${String(batch)}/undo`, {});
    expect(await digest(key)).toBe(before);
  });

  test("versions that have grown beyond the bound on their size", async () => {
    const contexts: string[] = [];
    for (let at = 0; at < 10; at++) contexts.push(await put("b/k", "small"));
    for (const [at, context] of contexts.entries()) await put("b/k", String(at).repeat(MIB), { context });
    const before = await digest("b/k");
    const undo = await decide("b/k", { value: "0".repeat(MIB) });
    expect([(await undo()).json(), await digest("b/k")]).toEqual([{ siblings: 10 }, before]);
    expect((await api.ask("PUT", "/v1/kv/b/k", { body: "one more" })).json()["type"]).toMatch(/too-many-siblings/);
  });

  test("500 long keys by one request of a rule", async () => {
    for (let at = 0; at < 1_000; at++) await put(`b/${longKey(at >> 1)}`, String(at));
    const { batch, resolved } = (await post("/v1/resolutions", { rule: "newest", limit: 500 })).json();
    let undone: number = 0;
    let cursor: unknown = null;
    do {
      const page = (await post(`/v1/resolutions/${String(batch)}/undo`, { cursor })).json();
      undone += Number(page["undone"]);
      cursor = page["cursor"] ?? null;
    } while (cursor !== null);
    expect([resolved, undone]).toEqual([500, 500]);
  });
});

describe("the items of an ordered bucket (I406)", () => {
  const at = (sort: string, more = ""): string => `orders/ada${more}?sort=${encodeURIComponent(sort)}`;
  const listed = async (query = ""): Promise<unknown[]> => {
    const { conflicts } = (await api.ask("GET", `/v1/conflicts${query}`)).json() as { conflicts: { sort: string }[] };
    return conflicts.map(({ sort }) => sort);
  };
  const sorts = ["", "2026/1", "2026/2"];
  beforeEach(async () => {
    await post("/v1/buckets/orders", { ordered: true }, "PUT");
    for (const sort of sorts) for (const value of ["a", "b"]) await put(at(sort), value + sort);
  });

  test("are resolved, put off and undone one by one", async () => {
    expect(await listed()).toEqual(sorts);
    const undos = [];
    for (const sort of ["", "2026/1"]) {
      const { context } = await show(at(sort));
      const { resolution } = (await post(`/v1/conflicts/${at(sort, "/resolve")}`, { context, value: "c" })).json();
      expect(resolution).toMatchObject({ key: "ada", sort });
      undos.push({ resolution: (resolution as { id: string }).id });
    }
    const { resolutions } = (await api.ask("GET", "/v1/resolutions")).json();
    expect(resolutions).toMatchObject([{ undoable: true }, { undoable: true }]);
    expect((await post(`/v1/conflicts/${at("2026/1", "/undo")}`, undos[0] as object)).status).toBe(404);
    expect((await post(`/v1/conflicts/${at("", "/undo")}`, undos[0] as object)).status).toBe(200);
    expect(await Promise.all(sorts.map(async (sort) => (await values(at(sort))).length))).toEqual([2, 1, 2]);

    await post(`/v1/conflicts/${at("2026/2", "/note")}`, { postponed: Date.now() + HOUR_MS, assigned: null }, "PUT");
    expect([await listed("?state=open"), await listed("?state=postponed")]).toEqual([[""], ["2026/2"]]);
  });

  test("are decided by a rule after its preview, come back with its undo, and go when the bucket is emptied", async () => {
    const { results } = (await post("/v1/resolutions", { rule: "newest", dryRun: true })).json();
    const keys = (results as Record<string, string>[]).map(({ bucket, key, sort, seen }) => ({
      bucket,
      key,
      sort,
      seen,
    }));
    const { batch } = (await post("/v1/resolutions", { rule: "newest", keys: keys.slice(1) })).json();
    expect([await listed(), await values(at("2026/2"))]).toEqual([[""], ["b2026/2"]]);
    expect((await post(`/v1/resolutions/${batch as string}/undo`, {})).json()).toMatchObject({ undone: 2 });
    expect(await listed()).toEqual(sorts);
    expect((await post("/v1/buckets/orders/empty", {})).json()).toEqual({ deleted: 3, failed: 0, cursor: null });
  });
});

describe("a save that was concurrent with another write (I1756)", () => {
  const json = { type: "application/json" };
  const patch = (body: string): Promise<Answer> =>
    api.ask("PATCH", "/v1/kv/b/k?siblings=document", {
      headers: { "content-type": "application/merge-patch+json", "kvorum-writer": "sync" },
      body,
    });

  test.each([
    ["a patch", 1, () => patch('{"b":2}')],
    ["a patch of a document that has a conflict", 2, () => patch('{"b":2}')],
    ["a put", 1, () => put("b/k", '{"a":1,"b":2}', { ...json, writer: "sync" })],
  ])("after %s, offers no undo, and a request for one learns why", async (_, versionCount, write) => {
    for (let c = 1; c <= versionCount; c++) await put("b/k", `{"a":1,"b":1,"c":${c}}`, json);
    const { context, state } = (await api.ask("GET", "/v1/conflicts/b/k?reading=true")).json();
    await write();
    const edit = { context, state, value: `{"a":2,"b":1,"c":${versionCount}}`, document: versionCount > 1 };
    const { resolution } = (await post("/v1/conflicts/b/k/resolve", edit)).json() as { resolution: { id: string } };
    const saved = await values("b/k");
    const refused = await post("/v1/conflicts/b/k/undo", { resolution: resolution.id });
    expect(await values("b/k")).toEqual(saved);
    expect(refused.json()["detail"]).toContain("concurrent with another write");
    expect(resolution).toMatchObject({ undoable: false });
    expect((await show("b/k")).history).toMatchObject([{ undoable: false }]);
    expect((await api.ask("GET", "/v1/resolutions")).json()).toMatchObject({ resolutions: [{ undoable: false }] });
  });
});

describe("a bucket's settings", () => {
  const create = (bucket: string): Promise<Answer> =>
    api.ask("PUT", `/v1/buckets/${bucket}`, { headers: { "if-none-match": "*" }, body: '{"conflicts":"lww"}' });

  test("I1757: with If-None-Match, are stored only for a bucket that has neither settings nor keys", async () => {
    await post("/v1/buckets/configured", { ttl: 60 }, "PUT");
    await put("written/k", "v");
    for (const bucket of ["configured", "written"]) {
      const answer = await create(bucket);
      expect([answer.status, answer.json()["detail"]]).toEqual([
        412,
        expect.stringContaining(`${bucket} already exists`),
      ]);
      expect(node.bucketConfig(bucket).conflicts).toBe("siblings");
      await api.ask("DELETE", `/v1/buckets/${bucket}`);
      expect((await create(bucket)).status).toBe(200);
    }
    const both = await Promise.all([create("new"), create("new")]);
    expect(both.map(({ status }) => status).sort((a, b) => a - b)).toEqual([200, 412]);
  });

  test("I1758: last write wins takes its conflicts out of the inbox, and they return with siblings", async () => {
    const inbox = (): Promise<unknown[]> =>
      Promise.all(
        ["", "?bucket=b&deletes=true", "?state=open&order=newest&merges=false"].map(
          async (query) => (await api.ask("GET", `/v1/conflicts${query}`)).json()["total"],
        ),
      );
    for (const value of ["one", "two"]) await put("b/k", value);
    const switched = await runCli(["bucket", "b", "--conflicts", "lww", "--url", `http://127.0.0.1:${api.port}`]);
    expect(await values("b/k")).toEqual(["two"]);
    expect(await inbox()).toEqual([0, 0, 0]);
    expect(switched.err).toContain("1 key of b has concurrent versions");
    await post("/v1/buckets/b", { conflicts: "siblings" }, "PUT");
    expect(await inbox()).toEqual([1, 1, 1]);
    expect(await values("b/k")).toEqual(["one", "two"]);
  });
});
