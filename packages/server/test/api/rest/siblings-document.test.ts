/** `?siblings=document` on one key, and the merges of lists, batches and watches. */
import { computedHere, fail, NOT_COMPUTED, type Outcome } from "@kvorum/core";
import { afterAll, describe, expect, test } from "vitest";
import { withoutReadName } from "@kvorum/client/internal";
import { contextOf, documentApi, SHOWN, TODO } from "./document-api.js";
import type { Answer } from "./harness.js";

/** What the worker answers next, instead of doing its work. */
const workerFaults: Outcome<never>[] = [];
const { ask, fork, url, close } = await documentApi(({ primitives }) => ({
  primitives: {
    ...primitives,
    offload(computation, input, done) {
      setImmediate(done, workerFaults.shift() ?? computedHere(primitives, computation, input));
      return () => {};
    },
  },
}));
afterAll(close);

const ENVELOPE = { accept: "application/vnd.kvorum+json" };
const PATCH = { "content-type": "application/merge-patch+json" };
const DECISION = { "content-type": "application/vnd.kvorum.decision+json" };
const QUESTION = { path: "/title", candidates: [{ value: "Oat milk" }, { value: "Soy milk" }] };
const LARGE = JSON.stringify({ text: "x".repeat(70_000) });
const at = (key: string): string => `kv/d/${key}?siblings=document`;
const told = ({ status, headers, body }: Answer) => [status, headers["kvorum-questions"], body.toString()];

describe("one key", () => {
  test("a question blocks nothing, and only a change of its path decides it", async () => {
    await fork("d/a", ...TODO);
    const read = await ask("GET", at("a"));
    expect(told(read)).toEqual([200, "1", SHOWN]);
    expect(told(await ask("HEAD", at("a")))).toEqual([200, "1", ""]);
    expect(told(await ask("PUT", at("a"), SHOWN.replace(":2,", ":3,"), contextOf(read)))).toEqual([204, "1", ""]);
    expect(told(await ask("PATCH", at("a"), '{"n":2}', PATCH))).toEqual([200, "1", SHOWN]);
    expect((await ask("GET", at("a"), "", ENVELOPE)).json()).toMatchObject({
      merged: JSON.parse(SHOWN),
      paths: [QUESTION],
    });
    expect(told(await ask("PUT", at("a"), '{"title":"Tea"}'))).toEqual([204, "0", ""]);
    expect(told(await ask("GET", at("a")))).toEqual([200, "0", '{"title":"Tea"}']);
    expect((await ask("DELETE", at("a"))).status).toBe(204);
    expect(told(await ask("HEAD", at("a")))).toEqual([404, "0", ""]);
  });

  test("I637: the context of an answer fits the value that its caller holds", async () => {
    const first = await ask("PUT", at("b"), '{"mine":0,"theirs":0}');
    await ask("PATCH", at("b"), '{"theirs":1}', PATCH);
    const second = await ask("PUT", at("b"), '{"mine":1,"theirs":0}', contextOf(first));
    const third = await ask("PUT", at("b"), '{"mine":2,"theirs":0}', { ...contextOf(second), ...ENVELOPE });
    expect(third.json()).toMatchObject({ merged: { mine: 2, theirs: 1 }, paths: [] });
    await ask("PUT", at("b"), '{"mine":2,"theirs":0}', contextOf(third));
    expect(told(await ask("GET", at("b")))).toEqual([200, "0", '{"mine":2,"theirs":0}']);
  });

  test("I637: a repeated patch counts once, and has the context of the value that it shows", async () => {
    const patch = () => ask("PATCH", at("r"), '{"n":1}', { ...PATCH, "idempotency-key": "once" });
    await patch();
    await ask("PUT", at("r"), '{"n":2}');
    const again = await patch();
    const tokens = [again, await ask("GET", at("r"))].map(({ headers }) => withoutReadName(headers["kvorum-context"]));
    expect([again.json(), tokens[0]]).toEqual([{ n: 2 }, tokens[1]]);
  });

  test.each([
    ["shown", '{"/title":"Soy milk"}', SHOWN],
    ["removed", '[["/title"]]', '{"n":2,"price":2.50}'],
  ])("a decision: %s", async (key, decision, value) => {
    await fork(`d/${key}`, ...TODO);
    const headers = { ...DECISION, ...contextOf(await ask("GET", at(key))) };
    expect(told(await ask("PATCH", at(key), decision, headers))).toEqual([200, "0", value]);
  });

  test("writers that rebase count exactly, from the refusals alone", async () => {
    const count = async (): Promise<void> => {
      for (let n = 0, seen = {}; ;) {
        const answer = await ask("PUT", `${at("n")}&rebase=true`, `{"n":${n + 1}}`, seen);
        if (answer.status === 204) return;
        expect(answer.json()).toMatchObject({ status: 412, effect: "none", paths: [] });
        n = (answer.json()["merged"] as { n: number }).n;
        seen = contextOf(answer);
      }
    };
    await Promise.all(Array.from({ length: 5 }, count));
    expect((await ask("GET", "kv/d/n")).json()).toEqual({ n: 5 });
  });

  test("expiry, If-None-Match, and a value without a type", async () => {
    const headers = { "if-none-match": "*", "kvorum-ttl": "1h", "content-type": "text/plain;charset=UTF-8" };
    const expires = (await ask("PUT", at("e"), "42", headers)).headers["kvorum-expires"];
    expect(Number(expires)).toBeGreaterThan(Date.now());
    expect((await ask("PUT", at("e"), "43", headers)).json()).toMatchObject({ type: "urn:kvorum:exists" });
    expect((await ask("GET", at("e"))).headers).toMatchObject({
      "kvorum-expires": expires,
      "content-type": "application/json",
    });
  });

  test.each([
    ["PUT", at("x"), "{oops", {}, "line 1, column 2"],
    ["PUT", at("x"), "{}", { "kvorum-changes": "unknown" }, "leave out Kvorum-Changes"],
    ["PUT", "kv/d/x?rebase=true", "{}", {}, "needs siblings=document"],
    ["PUT", "kv/d/x?siblings=merge", "{}", {}, "only siblings=document"],
    ["PUT", `${at("x")}&rebase=true`, "{}", { "kvorum-context": "current" }, "Kvorum-Context of a read"],
    ["PATCH", "kv/d/x", '{"/a":1}', DECISION, "needs siblings=document"],
    ["PATCH", at("x"), "{}", DECISION, "a resolution must be JSON such as"],
    ["GET", "kv/d?values=true&siblings=newest", "", {}, "all or merge or document"],
  ])("%s %s is refused: %s %j", async (method, path, body, headers, words) => {
    expect((await ask(method, path, body, headers)).json()["detail"]).toContain(words);
    expect((await ask("GET", "kv/d/x")).status).toBe(404);
  });
});

describe.each(["merge", "document"])("I636: many items with siblings=%s", (form) => {
  const open = { merged: form === "merge" ? { n: 2, price: 2.5 } : JSON.parse(SHOWN), paths: [QUESTION] };

  test("ranges, entries and batches say what a read of each item says", async () => {
    await ask("PUT", `buckets/${form}`, '{"ordered":true}');
    await fork(`${form}/k?sort=0`, ...TODO);
    await fork(`${form}/k?sort=1`, '\ufeff{\r\n "id": 12345678901234567890\r\n}');
    await ask("PUT", `kv/${form}/k?sort=2`, "words", { "content-type": "text/plain" });
    for (const byte of [254, 255]) await ask("PUT", `kv/${form}/k?sort=3`, Uint8Array.of(byte));
    const sorts = ["0", "1", "2", "3"];
    const fields = ({ merged, paths, unmerged }: Record<string, unknown>) => ({ merged, paths, unmerged });
    const alone = await Promise.all(
      sorts.map(async (sort) =>
        fields((await ask("GET", `kv/${form}/k?sort=${sort}&siblings=${form}`, "", ENVELOPE)).json()),
      ),
    );
    expect(alone).toMatchObject([
      open,
      { paths: [] },
      { merged: "words" },
      { merged: null, unmerged: "a version is not UTF-8" },
    ]);
    const operations = sorts.map((sort) => ({ op: "get", bucket: form, key: "k", sort }));
    const answers = {
      items: await ask("GET", `ranges/${form}/k?siblings=${form}`),
      entries: await ask("GET", `kv/${form}?values=true&siblings=${form}`),
      results: await ask("POST", `batch?siblings=${form}`, JSON.stringify({ operations })),
    };
    for (const [name, answer] of Object.entries(answers)) {
      expect((answer.json()[name] as []).map(fields)).toEqual(alone);
      expect(answer.body.toString()).toContain('"merged":{"id":12345678901234567890}');
    }
    expect(answers.results.json()["results"]).toMatchObject(
      [form === "merge" ? 300 : 200, 200, 200, 300].map((status) => ({ status })),
    );
  });

  test("an item that is too large for the worker says so, and a busy worker fails the page", async () => {
    await fork(`l-${form}/large`, "{}", LARGE, '{"b":1}');
    await fork(`l-${form}/small`, "1");
    const list = () => ask("GET", `kv/l-${form}?values=true&siblings=${form}`, "", { prefer: "write-back=false" });
    workerFaults.push(fail("too-large", "no memory"), { ok: false, failure: NOT_COMPUTED });
    const entries = ((await list()).json()["entries"] as { key: string }[]).toSorted((a, b) =>
      a.key.localeCompare(b.key),
    );
    expect(entries).toMatchObject([{ merged: null, unmerged: "no memory", paths: [{ path: "" }] }, { merged: 1 }]);
    expect((await list()).status).toBe(503);
  });

  test("a watch waits for a busy worker, and misses nothing", async () => {
    const { body } = await fetch(`${url}/v1/watch/w-${form}?siblings=${form}`);
    // The body is locked at once, because Node.js cancels an unlocked body when it collects the response as garbage.
    const chunks = body!.pipeThrough(new TextDecoderStream());
    workerFaults.push({ ok: false, failure: NOT_COMPUTED });
    await fork(`w-${form}/large`, LARGE);
    await fork(`w-${form}/k`, ...TODO);
    let text = "";
    for await (const chunk of chunks) {
      text += chunk;
      if (text.includes(`"merged":${LARGE}`) && text.includes("candidates") && text.endsWith("\n\n")) break;
    }
    expect(JSON.parse(/^data: (.*candidates.*)$/m.exec(text)![1]!)).toMatchObject(open);
    expect(workerFaults).toEqual([]);
  });
});

test("a batch writes documents, and reads a consistent bucket, which has none to write", async () => {
  await fork("d/batch", ...TODO);
  await ask("PUT", "buckets/c", '{"consistency":"consistent"}');
  await ask("PUT", "kv/c/batch", "[1]");
  const [context] = Object.values(contextOf(await ask("GET", "kv/d/batch?siblings=document")));
  const operations = ["d", "c"].flatMap((bucket) => [
    { op: "put", bucket, key: "batch", value: '{"title":"Soy milk","n":7}', ...(bucket === "d" && { context }) },
    { op: "get", bucket, key: "batch" },
  ]);
  expect(
    (await ask("POST", "batch?siblings=document", JSON.stringify({ operations }))).json()["results"],
  ).toMatchObject([
    { status: 204, questions: 1 },
    { status: 200, merged: { n: 7 }, paths: [QUESTION] },
    { status: 400, detail: expect.stringContaining("consistent") },
    { status: 200, merged: [1], paths: [], etag: expect.any(String) },
  ]);
});
