/** Two edits of every element of a large list, by writers that bring no change records (I625, I627). */
import { expect, it, onTestFinished } from "vitest";
import { documentDoor } from "./document-api.js";

const todos = (done: boolean, who?: string): string =>
  JSON.stringify(Array.from({ length: 800 }, (_, n) => ({ id: `todo-${n}`, title: "Call. ".repeat(12), done, who })));

it.each(["", "&siblings=document"])("marking all todos merges with assigning all, above 64 KiB (%s)", async (query) => {
  const door = await documentDoor();
  onTestFinished(() => door.close());
  await door.fork(`lists/all?timeout=60000${query}`, todos(false), todos(true), todos(false, "Ada"));
  const { status, body } = await door.ask("GET", "kv/lists/all?timeout=60000&siblings=merge");
  expect([status, String(body)]).toEqual([200, todos(true, "Ada")]);
});
