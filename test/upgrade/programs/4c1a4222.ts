/** A program for 0.4.0. It uses what that release added: initial values, `set`, indexes, cursors, `live`, `edit` and grants. */
import assert from "node:assert/strict";
import { open, signGrant, type Editor } from "kvorum";
import { connect } from "kvorum/client";
import { startCluster } from "kvorum/testing";

async function all<T>(results: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const result of results) found.push(result);
  return found;
}

interface Issue {
  owner: string | null;
  votes: number;
  tags: string[];
}

const kv = await open({ data: String(process.argv[2]) });
await kv.configure("issues", {
  merge: { "/votes": "sum", "/tags": "set" },
  indexes: { byVotes: { paths: ["/votes"] }, byTag: { paths: ["/tags/*", "/owner"] } },
});
const issues = kv.documents<Issue>("issues", { initial: { owner: "ada", votes: 1, tags: [] } });
await issues.update("login", (issue) => ({ ...issue, votes: issue.votes + 4, tags: ["bug"] }), { ttl: "1h" });
await issues.update("export", (issue) => ({ ...issue, tags: ["idea"] }));
const patched = await issues.patch("crash", {
  set: { "/owner": null },
  increment: { "/votes": 2 },
  add: { "/tags": ["bug"] },
});
assert.deepEqual(patched.value, { owner: null, votes: 3, tags: ["bug"] });

const keysOf = async (results: AsyncIterable<{ readonly key: string }>) => (await all(results)).map(({ key }) => key);
assert.deepEqual(await keysOf(issues.find("byTag", { equal: ["bug"] })), ["crash", "login"]);
assert.deepEqual(await keysOf(issues.find("byVotes", { start: 2, reverse: true })), ["login", "crash"]);
const [least] = await all(issues.find("byVotes", { limit: 1 }));
assert.deepEqual(await keysOf(issues.find("byVotes", { cursor: least!.cursor })), ["crash", "login"]);
const [first] = await all(issues.entries());
assert.equal((await all(issues.entries({ cursor: first!.cursor }))).length, 2);

// Two users save from one read: insertions into a list without ids merge, and a delete that raced a change is a question.
const lists = kv.documents<{ items: string[] }>("lists");
await lists.put("shopping", { items: ["tea", "milk"] });
const { context } = (await lists.get("shopping"))!;
await lists.put("shopping", { items: ["figs", "tea", "milk"] }, { context, idempotencyKey: "ada" });
await lists.put("shopping", { items: ["tea", "milk", "rice"] }, { context, idempotencyKey: "bob" });
assert.deepEqual((await lists.get("shopping"))?.value, { items: ["figs", "tea", "milk", "rice"] });
await lists.delete("shopping", { context });
const [question] = (await lists.get("shopping"))!.questions;
assert.equal(question?.path, "");
assert.equal(question.candidates[0]?.value, undefined);

await kv.configure("chores", { ordered: true, indexes: { byDone: { paths: ["/done"], local: true } } });
const chores = kv.documents<{ done: boolean }>("chores");
const ada = chores.collection("ada");
const openChores = async () => (await all(ada.find("byDone", { equal: [false] }))).map(({ sort }) => sort);
for await (const { value, error } of chores.live(openChores, { key: "ada" })) {
  if (error) continue;
  if (value.length > 0) {
    assert.deepEqual(value, ["dishes"]);
    break;
  }
  await ada.put("dishes", { done: false });
}

await kv.configure("minutes", { merge: { "/text": "text" } });
const minutes = kv.documents("minutes", { initial: { text: "Topics\nDecisions\n" } });
const editor = await new Promise<Editor<{ text: string }>>((loaded) => {
  const opened = minutes.edit("monday", { onChange: () => loaded(opened) });
});
editor.set({ text: "Topics\n- Budget\nDecisions\n" });
assert.equal(editor.status, "unsaved");
await minutes.update("monday", ({ text }) => ({ text: `${text}- Hire\n` }));
await editor.close();
assert.equal((await minutes.get("monday"))?.value.text, "Topics\n- Budget\nDecisions\n- Hire\n");
await kv.close();

// A user's application connects by URL, with a grant for its own key.
const cluster = await startCluster(1, { flags: ["--auth"] });
try {
  const url = String(cluster.urls[0]);
  const created = await fetch(`${url}/v1/tokens`, {
    method: "POST",
    headers: { authorization: `Bearer ${cluster.token}`, "content-type": "application/json" },
    body: JSON.stringify({ name: "app", rights: ["read", "write"], grants: true }),
  });
  const { grantKey } = (await created.json()) as { grantKey: string };
  const token = () =>
    signGrant(grantKey, {
      user: "ada",
      ttl: "15m",
      allow: [{ bucket: "carts", key: "ada", rights: ["read", "write"] }],
    });
  const user = await connect([url], { token, name: "ada", timeout: "1m" });
  const carts = user.documents("carts");
  const read = await carts.patch("ada", { pen: 1 });
  for (const pen of [2, 3]) await carts.put("ada", { pen }, { context: read.context, idempotencyKey: `pen ${pen}` });
  const writers = (await carts.get("ada"))?.questions[0]?.candidates.map(({ writer }) => writer);
  assert.deepEqual(writers, ["ada", "ada"]);
  await assert.rejects(carts.get("bob"), { code: "forbidden" });
  await user.close();
} finally {
  await cluster.close();
}
console.log("end");
