/** A document whose writer has found nothing is stored with the change record of a creation, and is otherwise a put (I1131). */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, expect, test } from "vitest";
import { meet, sites } from "../../../core/test/merging/sites.js";
import { bytesOf, NOTHING_READ } from "../../../core/test/merging/support.js";
import { json } from "../../src/index.js";
import { recentRead, recordOfCreation } from "../../src/values/merging/recent-reads.js";
import { withoutReadName } from "../../src/base/results/read-names.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
await kv.configure("sums", { merge: { "/n": "sum" } });
const documents = kv.documents<object>("sums");

async function recorded(key: string): Promise<unknown> {
  return recentRead(withoutReadName((await documents.get(key))?.context))?.read.versions.map(
    ({ changes }) => changes !== undefined,
  );
}

test("two puts with context: null merge, and conflict at a counter that both may have counted up", async () => {
  await documents.put("put", { ada: 1, n: 100 }, { context: null });
  await documents.put("put", { bob: 2, n: 100 }, { context: null });
  expect(await documents.get("put")).toMatchObject({ value: { ada: 1, bob: 2, n: 100 }, questions: [{ path: "/n" }] });
  expect(await recorded("put")).toEqual([true, true]);
});

test("so do the first saves of two editors", async () => {
  const editors = [documents.edit("edit"), documents.edit("edit")];
  await expect.poll(() => editors.map(({ status }) => status), { timeout: 30_000 }).toEqual(["saved", "saved"]);
  editors.forEach((editor, at) => editor.set({ [at]: true, n: 100 }));
  await Promise.all(editors.map((editor) => editor.close()));
  expect((await documents.get("edit"))?.value).toEqual({ 0: true, 1: true, n: 100 });
  expect(await recorded("edit")).toEqual([true, true]);
});

test("an element of a creation that was stored twice stays replaced", () => {
  const written = { value: bytesOf('{"list":["draft","b"]}'), contentType: "application/json" };
  const [a, b] = sites(undefined);
  for (const site of [a, b]) {
    const changes = recordOfCreation({ merging: {} } as never, written, "one call");
    site.store({ ...written, changes }, NOTHING_READ.context, site.node);
  }
  a.update(({ list }) => (list[0] = "final"));
  expect([meet(a, b).value, a.questions]).toEqual([{ list: ["final", "b"] }, {}]);
});

test("the client keeps the version of a creation with a list, which its next save may have to send along", async () => {
  const { context } = await documents.put("list", { list: ["a"] }, { context: null });
  expect(recentRead(withoutReadName(context))?.read.versions).toHaveLength(1);
});

test("such a value expires at its own time", async () => {
  const expires = Date.now() + 200;
  await documents.update("expiry", () => ({ ada: 1 }));
  await documents.put("expiry", { bob: 2 }, { context: null, expires });
  await sleep(expires + 50 - Date.now());
  expect((await documents.get("expiry"))?.value).toEqual({ ada: 1 });
});

test("a bucket's put, which has not read, gets no record", async () => {
  await kv.bucket("sums", { codec: json() }).put("blind", {}, { context: null });
  expect(await recorded("blind")).toEqual([false]);
});
