/** A read that finds nothing has a context too, so that concurrent creations merge (I1130, I1131). */
import { setTimeout as sleep } from "node:timers/promises";
import { computedHere, decodeState, Reader, type Got, type Outcome } from "@kvorum/core";
import { afterAll, describe, expect, test } from "vitest";
import { withoutReadName } from "@kvorum/client/internal";
import type { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { runCli } from "../../cli/run-cli.js";
import { contextOf, documentApi, ofOtherWriter } from "./document-api.js";

let memory: Awaited<ReturnType<typeof memoryNode>>;
const { ask, url, close } = await documentApi((made) => {
  memory = made;
  // Large values get their record from a worker, as on a real node.
  Object.assign(made.primitives, {
    offload(computation, input, done) {
      setImmediate(done, computedHere(made.primitives, computation, input));
      return () => {};
    },
  } satisfies Partial<typeof made.primitives>);
  return {};
});
afterAll(close);
await ask("PUT", "buckets/sums", '{"merge":{"/n":"sum"}}');
await ask("PUT", "buckets/strict", '{"consistency":"consistent"}');

const ENVELOPE = { accept: "application/vnd.kvorum+json" };
const KEEPING = { prefer: "write-back=false" };
const SIDES = ['{"ada":1}', '{"bob":2}'];
const BOTH = { ada: 1, bob: 2 };

async function merged(path: string): Promise<unknown> {
  const answer = await ask("GET", `kv/${path}?siblings=document`, "", KEEPING);
  expect(answer.headers["kvorum-questions"]).toBe("0");
  return answer.json();
}

/** Whether each of the key's values has a change record. */
async function recorded(key: string): Promise<boolean[]> {
  const { node, primitives } = memory;
  const { id } = node.keyOf("d", key);
  const got = await new Promise<Outcome<Got>>((reply) =>
    node.get(node.request(id, { via: "http" }), { kind: "get", id, r: 1, sloppy: true, local: false, hops: 0 }, reply),
  );
  if (!got.ok) throw new Error(got.failure.detail);
  const { siblings } = decodeState(new Reader(primitives.text, got.value.body));
  return siblings.filter(({ deleted }) => !deleted).map(({ changes }) => changes !== undefined);
}

async function untilMissing(path: string): Promise<void> {
  await expect.poll(async () => (await ask("HEAD", path)).status, { timeout: 30_000 }).toBe(404);
}

describe.each(["", "?siblings=document"])("PUT%s", (query) => {
  const named = (name: string): string => name + query.length;
  const putAll = async (path: string, values: readonly string[], headers: object): Promise<void> => {
    for (const value of values)
      expect((await ask("PUT", `kv/${path}${query}`, value, ofOtherWriter({ ...headers, ...KEEPING }))).status).toBe(
        204,
      );
  };
  const missing = async (path: string): Promise<object> => {
    const answer = await ask("GET", `kv/${path}${query}`);
    expect([answer.status, answer.headers["kvorum-context"]]).toEqual([404, expect.stringMatching(/./)]);
    return contextOf(answer);
  };
  const pasts: Record<string, (path: string) => Promise<unknown>> = {
    "was never written": async () => {},
    "was deleted": async (path) => [await ask("PUT", path, '{"old":0}'), await ask("DELETE", path)],
    "has expired": async (path) => [
      await ask("PUT", path, '{"old":0}', { "kvorum-expires": String(Date.now() + 200) }),
      await untilMissing(path),
    ],
  };

  test.each(Object.entries(pasts))("two creations of a key that %s merge", async (name, prepare) => {
    const key = named(name.replaceAll(" ", "-"));
    await prepare(`kv/d/${key}${query}`);
    await putAll(`d/${key}`, SIDES, await missing(`d/${key}`));
    expect(await merged(`d/${key}`)).toEqual(BOTH);
    expect(await recorded(key)).toEqual([true, true]);
  });

  test("an empty header is that context", async () => {
    await putAll(`d/${named("empty")}`, SIDES, { "kvorum-context": "" });
    expect(await merged(`d/${named("empty")}`)).toEqual(BOTH);
    expect(await recorded(named("empty"))).toEqual([true, true]);
  });

  test("a large first value has its record too", async () => {
    const key = named("large");
    await putAll(`d/${key}`, [JSON.stringify({ text: "x".repeat(900_000) })], await missing(`d/${key}`));
    expect(await recorded(key)).toEqual([true]);
  });

  test("a batch has it too", async () => {
    const batch = async (...operations: object[]) =>
      (await ask("POST", `batch${query}`, JSON.stringify({ operations }))).json()["results"] as { context: string }[];
    const name = { bucket: "d", key: named("batch") };
    const [read] = await batch({ op: "get", ...name });
    expect(read).toMatchObject({ status: 404, context: expect.any(String) });
    await batch(...[read?.context, ""].map((context, at) => ({ op: "put", ...name, value: SIDES[at], context })));
    expect(await merged(`d/${name.key}`)).toEqual(BOTH);
  });

  test("I628: without an initial value, the counters of creations conflict", async () => {
    const path = `sums/${named("n")}`;
    await putAll(path, ['{"n":100,"ada":1}', '{"n":100,"bob":2}'], await missing(path));
    const answer = await ask("GET", `kv/${path}?siblings=document`);
    expect([answer.json(), answer.headers["kvorum-questions"]]).toEqual([{ n: 100, ...BOTH }, "1"]);
  });

  test("a creation does not take over the expiry of a value that it has not seen", async () => {
    const path = `d/${named("stays")}`;
    const seen = await missing(path);
    const expires = Date.now() + 200;
    await putAll(path, ['{"ada":1}'], { ...seen, "kvorum-expires": String(expires) });
    await putAll(path, ['{"bob":2}'], seen);
    await sleep(expires + 50 - Date.now());
    // Documents expire together, and plain values each at their own time.
    expect(await merged(path)).toEqual(query === "" ? { bob: 2 } : BOTH);
  });
});

test("a put without a context gets no record", async () => {
  await ask("PUT", "kv/d/blind", "{}");
  expect(await recorded("blind")).toEqual([false]);
});

test("HEAD, the envelope and the command line tell the same context, which fits no other key", async () => {
  const context = contextOf(await ask("HEAD", "kv/d/told"))["kvorum-context"];
  const kvorum = (...line: string[]) => runCli([...line, "--url", url]);
  expect((await ask("GET", "kv/d/told", "", ENVELOPE)).json()).toMatchObject({ context, siblings: [] });
  expect(withoutReadName((await kvorum("get", "d", "told", "--only-context")).out)).toBe(`${context}\n`);
  expect(await kvorum("get", "d", "told", "--json")).toMatchObject({ exit: 3, json: { context } });
  expect((await ask("PUT", "kv/d/other", "{}", { "kvorum-context": context })).status).toBe(400);
  for (const [at, given] of [context, ""].entries())
    expect((await kvorum("put", "d", "told", SIDES[at] as string, "--document", "--context", given)).exit).toBe(0);
  expect(await merged("d/told")).toEqual(BOTH);
});

test.each([false, true])("the console's creations merge, with document: %s", async (document) => {
  const key = `console-${document}`;
  const { context: read } = (await ask("GET", `kv/d/${key}`, "", ENVELOPE)).json();
  for (const [at, context] of [read, null].entries()) {
    const body = { context, value: SIDES[at], encoding: "utf8", contentType: "application/json", document };
    expect((await ask("POST", `conflicts/d/${key}/resolve`, JSON.stringify(body))).status).toBe(200);
  }
  expect(await merged(`d/${key}`)).toEqual(BOTH);
  expect(await recorded(key)).toEqual([true, true]);
  expect((await ask("GET", `conflicts/d/${key}`)).json()).toMatchObject({ reason: { code: "no-read" } });
});

test("a delete or a rebased put with that context leaves what was created since", async () => {
  const seen = contextOf(await ask("GET", "kv/d/since"));
  await ask("PUT", "kv/d/since", SIDES[0], seen);
  expect((await ask("PUT", "kv/d/since?siblings=document&rebase=true", SIDES[1], seen)).status).toBe(412);
  expect((await ask("DELETE", "kv/d/since", "", seen)).status).toBe(204);
  expect(await merged("d/since")).toEqual({ ada: 1 });
});

test("a consistent bucket still has no contexts", async () => {
  expect((await ask("GET", "kv/strict/k")).headers["kvorum-context"]).toBeUndefined();
  expect((await ask("PUT", "kv/strict/k", "{}", { "kvorum-context": "" })).status).toBe(400);
});
