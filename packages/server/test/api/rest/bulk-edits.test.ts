/** Two edits of every element of a large list, by writers that bring no change records (I625, I627). */
import { expect, it, onTestFinished } from "vitest";
import { documentApi } from "./document-api.js";

const todos = (done: boolean, who?: string): string =>
  JSON.stringify(Array.from({ length: 800 }, (_, n) => ({ id: `todo-${n}`, title: "Call. ".repeat(12), done, who })));

it.each(["", "&siblings=document"])("marking all todos merges with assigning all, above 64 KiB (%s)", async (query) => {
  const api = await documentApi();
  onTestFinished(() => api.close());
  await api.fork(`lists/all?timeout=60000${query}`, todos(false), todos(true), todos(false, "Ada"));
  const { status, body } = await api.ask("GET", "kv/lists/all?timeout=60000&siblings=merge");
  expect([status, String(body)]).toEqual([200, todos(true, "Ada")]);
});
