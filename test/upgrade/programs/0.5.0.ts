/** A program for 0.5.0. It uses what that release added: declared models, `ifExists`, batches in collections, Yjs, hooks and grants with lists. */
import assert from "node:assert/strict";
import { open, signGrant } from "kvorum";
import { useEditor, useLive } from "kvorum/react";
import { openFake } from "kvorum/testing";
import { KvorumProvider, loadDoc } from "kvorum/yjs";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import * as Y from "yjs";
import { z } from "zod";

const kv = await open({ data: String(process.argv[2]) });

// Two versions of a program declare their own models, and run side by side.
const first = z.object({ title: z.string(), count: z.number() });
const v1 = kv.documents("pantry", { schema: first, merge: { "/count": "sum" } });
await v1.put("milk", { title: "Milk", count: 5 });
const v2 = kv.documents("pantry", {
  schema: first.extend({ credits: z.number().default(100) }),
  merge: { "/count": "sum", "/credits": "sum" },
  indexes: { byCredits: { paths: ["/credits"] } },
});
await v2.patch("milk", { increment: { "/credits": -1 } }, { ifExists: true });
await v1.patch("milk", { increment: { "/count": 1 } });
const found = await v2.find("byCredits", { equal: [99] }).toArray();
assert.deepEqual(found[0]?.value, { title: "Milk", count: 6, credits: 99 });
await assert.rejects(v2.patch("tea", {}, { ifExists: true }), { code: "not-found" });

// A list continues past an item that the schema rejects.
await kv.documents("pantry").put("rice", { count: 3 });
const unreadable: string[] = [];
const readable = await v2.entries({ onUnreadable: ({ key }) => unreadable.push(key) }).toArray();
assert.deepEqual([readable.map(({ key }) => key), unreadable], [["milk"], ["rice"]]);

// Two users change different elements of an array without ids.
const lists = kv.documents<{ slots: string[] }>("lists");
const { context } = await lists.put("monday", { slots: ["free", "free"] });
await lists.put("monday", { slots: ["Ada", "free"] }, { context, idempotencyKey: "ada" });
await lists.put("monday", { slots: ["free", "Bob"] }, { context, idempotencyKey: "bob" });
assert.deepEqual((await lists.get("monday"))?.value, { slots: ["Ada", "Bob"] });

await kv.configure("chores", { ordered: true });
const chores = kv.documents<{ done: boolean }>("chores").collection("ada");
for await (const { value, error } of chores.live(() => chores.range().toArray())) {
  if (error) continue;
  if (value.length === 2) break;
  if (value.length === 0)
    await chores.batch([
      { op: "put", sort: "dishes", value: { done: false } },
      { op: "put", sort: "laundry", value: { done: true } },
    ]);
}

await kv.configure("texts", { ordered: true });
const ydoc = new Y.Doc();
const provider = new KvorumProvider(kv, "texts", "agenda", ydoc);
await provider.whenSynced;
ydoc.getText("notes").insert(0, "1. Budget");
await provider.flush();
assert.equal(provider.saved, true);
await provider.destroy();
assert.equal((await loadDoc(kv, "texts", "agenda", new Y.Doc())).getText("notes").toJSON(), "1. Budget");

// On a server, the hooks render their first state.
function Monday() {
  const { value } = useLive(lists, () => lists.get("monday"));
  const { status } = useEditor(lists, "monday");
  return createElement("p", null, value?.value.slots.join() ?? status);
}
assert.equal(renderToString(createElement(Monday)), "<p>loading</p>");
await kv.close();

// One grant covers several buckets and keys, and limits the size of its user's values.
const fake = await openFake();
const token = () =>
  signGrant(fake.grantKey, {
    user: "ada",
    ttl: "15m",
    allow: [{ buckets: ["boards", "comments"], keys: ["red", "blue"], rights: ["read", "write"] }],
    limits: { valueBytes: 100 },
  });
const comments = (await fake.connect({ token })).documents("comments");
await comments.put("blue", { text: "short" });
await assert.rejects(comments.put("red", { text: "long".repeat(100) }), { code: "too-large" });
await assert.rejects(comments.get("green"), { code: "forbidden" });
await fake.close();
console.log("end");
