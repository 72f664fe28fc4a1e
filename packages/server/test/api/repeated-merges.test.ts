/** Each interface merges a state once, however often it is read, and never shows an earlier state (I2525, I2526). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "kvorum";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { RivalMoves } from "../../../core/src/merging/read/rival-moves.js";

const data = await mkdtemp(join(tmpdir(), "kvorum-merges-"));
const node = await open({ data, http: "127.0.0.1:0", partitions: 64, timeout: 60_000 });
const api = `http://${node.http}/v1`;
await node.configure("docs", { indexes: { byN: { paths: ["/n"] } } });
await vi.waitUntil(async () => (await (await fetch(`${api}/indexes/docs`)).json()).indexes[0].ready, 60_000);
afterAll(async () => {
  await node.close();
  await rm(data, { recursive: true, force: true });
});

/** Small enough to be merged in this process, where the merges can be counted. */
const text = "x".repeat(2_000);
const get = async (path: string): Promise<string> => (await fetch(`${api}/${path}`)).text();

/** Writes a document, and then two concurrent edits of its field `n`. */
async function race(key: string, ...sides: readonly number[]): Promise<void> {
  const put = (n: number, context: string): Promise<Response> =>
    fetch(`${api}/kv/docs/${key}?timeout=50000`, {
      method: "PUT",
      headers: { "content-type": "application/json", "kvorum-context": context },
      body: JSON.stringify({ text, n }),
    });
  const context = (await put(0, "current")).headers.get("kvorum-context") as string;
  for (const n of sides) expect((await put(n, context)).ok).toBe(true);
}

test.each<[string, number, (key: string, n: number) => Promise<unknown>]>([
  ["a document over HTTP", 10, (key) => get(`kv/docs/${key}?siblings=document`)],
  ["a merge over HTTP", 20, (key) => get(`kv/docs/${key}?siblings=merge`)],
  ["a find over HTTP", 30, (_, n) => get(`indexes/docs/byN?equal=[${n}]&siblings=document`)],
  ["the conflict inbox", 40, (key) => get(`conflicts/docs/${key}`)],
  ["a client's get", 50, async (key) => (await node.documents("docs").get(key))?.value],
])("%s merges only at its first read", async (_, n, read) => {
  await race(`k${n}`, n - 1, n);
  // Each merge of several versions calls this once.
  const merges = vi.spyOn(RivalMoves, "among");
  onTestFinished(() => merges.mockRestore());
  expect(JSON.stringify(await read(`k${n}`, n))).toContain(text);
  expect(merges).toHaveBeenCalled();
  merges.mockClear();
  for (let again = 0; again < 3; again++) expect(JSON.stringify(await read(`k${n}`, n))).toContain(text);
  expect(merges).not.toHaveBeenCalled();
});

test("a read shows new rules and a purge at once", async () => {
  const read = async (): Promise<unknown[]> => {
    const response = await fetch(`${api}/kv/docs/changing?siblings=document`);
    return [(await response.json()).n, (await node.documents("docs").get("changing"))?.value.n];
  };
  await race("changing", 1, 2);
  expect(await read()).toEqual([2, 2]);
  await node.configure("docs", { merge: { "/n": "min" } });
  expect(await read()).toEqual([1, 1]);
  const headers = { "kvorum-context": "current" };
  expect((await fetch(`${api}/kv/docs/changing?purge=true`, { method: "DELETE", headers })).status).toBe(204);
  expect(await read()).toEqual([undefined, undefined]);
});
