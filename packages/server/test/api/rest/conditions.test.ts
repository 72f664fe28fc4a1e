/** Entity tags and conditions over HTTP and at the command line, on a real node in memory (RFC 9110 §13). */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { runCli, type CliRun } from "../../cli/run-cli.js";
import { serveRest, type Answer, type Harness } from "./harness.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
  await configure("seats", { consistency: "consistent" });
});
afterAll(async () => {
  await api.api.close();
  await close();
});

const configure = (bucket: string, change: object): Promise<Answer> =>
  api.ask("PUT", `/v1/buckets/${bucket}`, { body: JSON.stringify(change) });

function ask(method: string, key: string, headers: Record<string, string> = {}): Promise<Answer> {
  const type = { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" };
  const body = method === "PUT" || method === "PATCH" ? { body: '{"a":1}' } : {};
  return api.ask(method, `/v1/kv/${key}`, { ...body, headers: { ...type, ...headers } });
}

let keys = 0;
const methods = ["GET", "HEAD", "PUT", "PATCH", "DELETE"];
const HOLDS = [200, 200, 204, 200, 204];
const FAILS = [412, 412, 412, 412, 412];
const UNMODIFIED = [304, 304, 412, 412, 412];

test.each([
  ["if-match", '"TAG"', HOLDS],
  ["if-match", "TAG", HOLDS],
  ["if-match", ', "a,b" ,W/"c", "TAG",', HOLDS],
  ["if-match", "*", HOLDS],
  ["if-match", '"other"', FAILS],
  ["if-match", '""', FAILS],
  ["if-match", 'W/"TAG"', FAILS],
  ["if-none-match", '"other"', HOLDS],
  ["if-none-match", '"other", W/"TAG"', UNMODIFIED],
  ["if-none-match", "*", UNMODIFIED],
])("%s: %s, for a key with a value", async (name, condition, statuses) => {
  for (const [at, method] of methods.entries()) {
    const key = `seats/${++keys}`;
    const { etag = "" } = (await ask("PUT", key)).headers;
    const answer = await ask(method, key, { [name]: condition.replace("TAG", JSON.parse(etag) as string) });
    expect([method, answer.status]).toEqual([method, statuses[at]]);
    const now = (await ask("GET", key)).headers.etag;
    expect(now === etag).toBe(at < 2 || answer.status === 412);
    if (answer.status !== 412) expect(answer.headers.etag).toBe(now);
  }
});

test.each([
  ["if-match", "*", [404, 404, 412, 412, 412]],
  ["if-match", '"other"', [404, 404, 412, 412, 412]],
  ["if-none-match", "*", [404, 404, 204, 200, 204]],
])("%s: %s, for a key without a value", async (name, condition, statuses) => {
  const answers = await Promise.all(methods.map((method) => ask(method, `seats/${++keys}`, { [name]: condition })));
  expect(answers.map(({ status }) => status)).toEqual(statuses);
});

test("an available bucket refuses what it cannot honour, and changes nothing (I382)", async () => {
  const asked = [
    ...methods.map((method) => ask(method, "carts/k", { "if-match": '"tag"' })),
    ...["GET", "HEAD", "PUT", "DELETE"].map((method) => ask(method, "carts/k", { "if-match": "*" })),
    ask("PUT", "carts/k?siblings=document", { "if-match": "*" }),
    ask("PUT", "carts/k", { "if-none-match": '"tag"' }),
    ask("PATCH", "carts/k", { "if-none-match": "*" }),
    ask("DELETE", "carts/k", { "if-none-match": "*" }),
  ];
  for (const { status } of await Promise.all(asked)) expect(status).toBe(400);
  expect((await ask("GET", "carts/k?local=true")).headers).not.toHaveProperty("kvorum-context");
});

test.each(["carts/plain", "carts/document?siblings=document", "seats/exists"])(
  "a PATCH of %s with If-Match: * changes a value, and creates none (I1220)",
  async (path) => {
    const [key = ""] = path.split("?");
    const patch = (): Promise<Answer> => ask("PATCH", path, { "if-match": "*" });
    expect((await patch()).json()).toMatchObject({ status: 412, type: "urn:kvorum:condition-failed", effect: "none" });
    await ask("PUT", key);
    expect((await patch()).status).toBe(200);
    await ask("DELETE", key);
    expect([(await patch()).status, (await ask("GET", key)).status]).toEqual([412, 404]);
  },
);

test.each(["if-match", "if-none-match"])(
  "a bucket is neither changed nor deleted on the condition %s (I382)",
  async (name) => {
    await ask("PUT", "guarded/k");
    const headers = { [name]: "*" };
    expect((await api.ask("PUT", "/v1/buckets/guarded", { headers, body: '{"ttl":5}' })).status).toBe(
      name === "if-match" ? 400 : 412,
    );
    expect((await api.ask("DELETE", "/v1/buckets/guarded", { headers })).json()["detail"]).toContain("are for keys");
    expect((await ask("GET", "guarded/k")).status).not.toBe(404);
  },
);

test("no change is made on the condition of a date (I382)", async () => {
  await ask("PUT", "dated/k");
  const operations = [{ op: "put", bucket: "seats", key: "dated", value: "1" }];
  const changes = [
    ["PUT", "/v1/kv/dated/k", 2],
    ["POST", "/v1/batch", { operations }],
    ["POST", "/v1/transactions", { operations }],
    ["POST", "/v1/conflicts/dated/k/resolve", { context: null, value: "2" }],
    ["POST", "/v1/buckets/dated/empty", {}],
  ] as const;
  const headers = { "if-unmodified-since": "Sat, 29 Oct 1994 19:43:31 GMT" };
  for (const [method, path, body] of changes) {
    const answer = await api.ask(method, path, { headers, body: JSON.stringify(body) });
    expect(answer.json()).toMatchObject({ status: 400, effect: "none", detail: expect.stringContaining("dates") });
  }
  expect((await api.ask("DELETE", "/v1/buckets/dated", { headers })).status).toBe(400);
  expect([(await ask("GET", "dated/k")).json(), (await ask("GET", "seats/dated")).status]).toEqual([{ a: 1 }, 404]);
});

test("I1735: a write with a Kvorum header that is unknown, or that its route would ignore, is refused", async () => {
  const operations = [{ op: "put", bucket: "headers", key: "k", value: "2" }];
  await api.ask("PUT", "/v1/kv/headers/k", { body: "1" });
  const cases = [
    ["PUT", "/v1/kv/headers/k", "Kvorum-TLL", "did you mean Kvorum-TTL?"],
    ["PUT", "/v1/kv/headers/k", "X-Kvorum-Context", "did you mean Kvorum-Context?"],
    ["PATCH", "/v1/kv/headers/k", "Kvorum-Expires-In", "Kvorum-Expires"],
    ["DELETE", "/v1/kv/headers/k", "Kvorum_Contex", "did you mean Kvorum-Context?"],
    ["POST", "/v1/batch", "Kvorum-TTL", "give each operation"],
    ["POST", "/v1/transactions", "Kvorum-Expires", "give each operation"],
  ] as const;
  for (const [method, path, name, advice] of cases) {
    const body = method === "DELETE" ? undefined : JSON.stringify({ operations });
    const answer = await api.ask(method, path, { headers: { [name]: "60" }, body });
    expect(answer.json()).toMatchObject({ status: 400, effect: "none", detail: expect.stringContaining(advice) });
  }
  expect((await ask("GET", "headers/k", { "kvorum-tll": "60" })).json()).toBe(1);
});

test("I1740: a merge patch that is no object does not replace an object", async () => {
  const headers = { "content-type": "application/merge-patch+json" };
  for (const path of ["patched/k", "patched/k?siblings=document", "seats/patched"]) {
    await api.ask("PUT", `/v1/kv/${path}`, { headers: { "content-type": "application/json" }, body: '{"a":1}' });
    for (const body of ['[{"op":"replace","path":"/a","value":2}]', "[]", '"{}"', "null"]) {
      const answer = await api.ask("PATCH", `/v1/kv/${path}`, { headers, body });
      expect(answer.json()).toMatchObject({ status: 400, effect: "none", detail: expect.stringContaining("fields") });
    }
  }
  expect((await ask("GET", "seats/patched")).json()).toEqual({ a: 1 });
});

test("a date beside If-Match does not count, nor do the dates and ranges of a read", async () => {
  const date = "Sat, 29 Oct 1994 19:43:31 GMT";
  const dates = { "if-unmodified-since": date, "if-modified-since": date, "if-range": date, range: "bytes=0-1" };
  for (const [at, method] of methods.entries()) {
    const { etag = "" } = (await ask("PUT", "seats/both")).headers;
    expect((await ask(method, "seats/both", { ...dates, "if-match": '"other"' })).status).toBe(412);
    expect((await ask(method, "seats/both", { ...dates, "if-match": etag })).status).toBe(HOLDS[at]);
  }
});

test("a weak tag is named as the reason of a refusal", async () => {
  const ifMatch = `W/${(await ask("PUT", "seats/weak")).headers.etag}`;
  const body = JSON.stringify({ operations: [{ op: "delete", bucket: "seats", key: "weak", ifMatch }] });
  const refusal = { status: 412, detail: expect.stringContaining(`${ifMatch} is a weak ETag`) };
  for (const method of ["GET", "PUT", "PATCH", "DELETE"])
    expect((await ask(method, "seats/weak", { "if-match": ifMatch })).json()).toMatchObject(refusal);
  expect((await api.ask("POST", "/v1/transactions", { body })).json()).toMatchObject(refusal);
  expect((await api.ask("POST", "/v1/batch", { body })).json()).toMatchObject({ results: [refusal] });
});

test("a transaction tells a value's expiry, and can write it back", async () => {
  const transact = (operation: object): Promise<Answer> => {
    const body = JSON.stringify({ operations: [{ bucket: "seats", key: "held", ...operation }] });
    return api.ask("POST", "/v1/transactions", { body });
  };
  const expires = Number((await ask("PUT", "seats/held", { "kvorum-ttl": "600" })).headers["kvorum-expires"]);
  expect((await transact({ op: "get" })).json()).toMatchObject({ results: [{ expires }] });
  expect((await transact({ op: "put", value: "2", expires })).json()).toMatchObject({ results: [{ expires }] });
  for (const wrong of [{ op: "delete" }, { op: "put", value: "3", ttl: 5 }, { op: "put", value: "3", expires: 600 }])
    expect((await transact({ expires, ...wrong })).status).toBe(400);
  expect((await ask("GET", "seats/held")).headers["kvorum-expires"]).toBe(String(expires));
});

test("a tag means the same in a header, a batch and a transaction", async () => {
  const statusesFor = async (tag: string): Promise<unknown[]> => {
    const body = JSON.stringify({
      operations: [{ op: "put", bucket: "seats", key: "tags", value: "1", ifMatch: tag }],
    });
    const { results } = (await api.ask("POST", "/v1/batch", { body })).json() as { results: [{ status: number }] };
    const transaction = await api.ask("POST", "/v1/transactions", { body });
    return [(await ask("PUT", "seats/tags", { "if-match": tag })).status, results[0].status, transaction.status];
  };
  await ask("PUT", "seats/tags");
  expect(await statusesFor("*")).toEqual([204, 204, 200]);
  expect(await statusesFor('"*"')).toEqual([412, 412, 412]);
  expect(await statusesFor("")).toEqual([400, 400, 400]);
  expect(await statusesFor('"open')).toEqual([400, 400, 400]);
  const current = async (): Promise<string> => String((await ask("GET", "seats/tags")).headers.etag);
  expect(await statusesFor(`W/${await current()}`)).toEqual([412, 412, 412]);
  // The batch comes first and changes the version. A transaction has no lists.
  expect(await statusesFor(`"other", ${await current()}`)).toEqual([412, 204, 400]);
});

test("a consistent bucket refuses contexts, decisions, and quorums of its own", async () => {
  const context = String((await ask("PUT", "carts/other")).headers["kvorum-context"]);
  const asked = [
    ask("PUT", "seats/k", { "kvorum-context": context }),
    ask("PUT", "seats/k?w=one"),
    ask("PUT", "seats/k?sloppy=true"),
    api.ask("POST", "/v1/conflicts/seats/k/resolve", { body: '{"context":null,"result":{"value":"x"}}' }),
  ];
  for (const { status } of await Promise.all(asked)) expect(status).toBe(400);
  expect((await configure("seats", { consistency: "available" })).json()["type"]).toBe("urn:kvorum:kind-fixed");
});

test("a retry with the same Idempotency-Key gets the first answer, also after later writes", async () => {
  const headers = { "if-none-match": "*", "idempotency-key": "once" };
  const first = await ask("PUT", "seats/retried", headers);
  const { etag } = (await ask("PUT", "seats/retried", { "kvorum-context": "current" })).headers;
  const again = await ask("PUT", "seats/retried", headers);
  expect([again.status, again.headers.etag]).toEqual([204, first.headers.etag]);
  const envelope = (await ask("GET", "seats/retried", { accept: "application/vnd.kvorum+json" })).json();
  expect(envelope).toMatchObject({ context: null, version: JSON.parse(etag ?? ""), siblings: [{ value: '{"a":1}' }] });
});

describe("the command line", () => {
  const kvorum = (line: string, stdin = ""): Promise<CliRun> =>
    runCli([...line.split(" "), "--url", `http://127.0.0.1:${api.port}`], { stdin });
  const versionIn = ({ err }: CliRun): string | undefined => /^version (.*)$/m.exec(err)?.[1];

  test.each(["carts cli", "carts cli-document --document", "seats cli"])(
    "patch %s --if-exists exits with 3 for a missing key (I1220)",
    async (names) => {
      const { exit, json } = await kvorum(`patch ${names} {"n":1} --if-exists --json`);
      expect([exit, json]).toMatchObject([3, { type: "urn:kvorum:not-found" }]);
      await kvorum(`put ${names} {}`);
      expect(await kvorum(`patch ${names} {"n":1} --if-exists`)).toMatchObject({ exit: 0, out: '{"n":1}\n' });
    },
  );

  test("writes, patches and deletes by version", async () => {
    expect((await kvorum("bucket names --consistent")).out).toMatch(/consistency +consistent/);
    const first = versionIn(await kvorum('put names ada {"n":1} --if-absent'));
    expect((await kvorum("put names ada 2 --if-absent")).exit).toBe(1);
    const read = await kvorum("get names ada");
    expect([read.out, versionIn(read)]).toEqual(['{"n":1}', first]);
    const second = versionIn(await kvorum(`patch names ada {"increment":{"/n":1}} --if-version ${first}`));
    expect((await kvorum("get names ada --only-version")).out).toBe(`${second}\n`);
    for (const line of ["put names ada 3", "patch names ada {}", "delete names ada"]) {
      const { exit, json } = await kvorum(`${line} --if-version ${first} --json`);
      expect([exit, json]).toMatchObject([1, { type: "urn:kvorum:condition-failed" }]);
    }
    expect((await kvorum(`delete names ada --if-version "${second}"`)).exit).toBe(0);
    expect((await kvorum("put names ada 4 --if-version *")).exit).toBe(1);
    const { json } = await kvorum("put names ada 4 --json");
    expect(json).toMatchObject({ version: expect.any(String) });
    // A proxy that compresses answers makes their tags weak.
    const weak = `put names ada 4 --if-version W/"${(json as { version: string }).version}"`;
    expect([(await kvorum(weak)).exit, (await kvorum(weak)).exit]).toEqual([0, 1]);
    expect((await kvorum("put names ada 5 --if-version *")).exit).toBe(0);
    expect((await kvorum("hot --limit 50")).out).toContain("names/ada");
  });

  test.each([
    "put carts k v --if-version 1",
    "put seats k v --blind",
    "put seats k v --if-version=",
    "put seats k v --if-version 1 --if-absent",
    "import seats - --blind",
  ])("refuses %s", async (line) => {
    expect((await kvorum(line, '{"key":"k","value":"v"}\n')).exit).toBe(2);
  });

  test("says that a repeated patch has taken effect, if its value is not known any more", async () => {
    await kvorum("put seats large", JSON.stringify({ text: "x".repeat(20_000) }));
    const patch = (key: string): Promise<CliRun> =>
      kvorum(`patch seats large {"increment":{"/n":1}} --idempotency-key ${key}`);
    await patch("first");
    await patch("second");
    expect(await patch("first")).toMatchObject({
      exit: 1,
      err: expect.stringMatching(/has taken effect.*read the key\n$/),
    });
  });

  test.each([
    ['{"price":59.0}', "object"],
    ['{"price": 59.0, "name": "Zo\\u00eb"}', "object"],
    ["[1.50,1e3,1E+2,-0,-0.0,1e-07,0.10000000000000001]", "object"],
    ['{"b":1,"2":1}', "object"],
    ["[1234567890123456789,1.0]", "string"],
    ["[1e400]", "string"],
    ["[1.0,\r2]", "string"],
    ["[1.0] ", "string"],
    ['{"a":1.0},"key":{}', "string"],
  ])("exports %j as %s, from which an import makes the same bytes", async (body, type) => {
    const bucket = `numbers${++keys}`;
    await api.ask("PUT", `/v1/kv/${bucket}/k`, { body, headers: { "content-type": "application/json" } });
    const { out } = await kvorum(`export ${bucket}`);
    expect((JSON.parse(out) as { value: unknown }).value).toBeTypeOf(type as "object");
    expect((await kvorum(`export ${bucket} --json`)).out).toContain(out.trim());
    await kvorum(`import ${bucket}-copy -`, out);
    expect((await kvorum(`get ${bucket}-copy k`)).out).toBe(body);
  });

  test("exports a consistent bucket, which an import creates again", async () => {
    await kvorum("bucket source --consistent");
    await kvorum("put source a 1");
    const { out } = await kvorum("export source --settings");
    const imported = await kvorum("import copy -", `${out}{"key":"b","siblings":[{"value":"1"},{"value":"2"}]}\n`);
    expect(imported.err).toContain("failed: b: has siblings");
    expect(out).toContain('"key":"a"');
    expect((await kvorum("export copy --settings")).out).toBe(out);
    expect((await kvorum("buckets")).out).toMatch(/copy +1 +consistent/);
  });
});

test("a batch with sloppy=true refuses the keys of a consistent bucket, as requests of their own do", async () => {
  const operations = ["seats", "carts"].flatMap((bucket) => [
    { op: "put", bucket, key: "sloppy", value: "1", context: "current" },
    { op: "get", bucket, key: "sloppy" },
  ]);
  const statusesFor = async (query: string): Promise<number[]> => {
    const answer = await api.ask("POST", `/v1/batch${query}`, { body: JSON.stringify({ operations }) });
    return (answer.json() as { results: { status: number }[] }).results.map(({ status }) => status);
  };
  expect(await statusesFor("?sloppy=true")).toEqual([400, 400, 204, 200]);
  expect(await statusesFor("")).toEqual([204, 200, 204, 200]);
});
