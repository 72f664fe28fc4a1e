/** A program whose schema knows neither owners nor reminders, and has a default that no other program knows. */
import { z } from "zod";
import { jsonCodec } from "../../../../client/src/values/codecs/json-codec.js";
import { aidsOf } from "../../../../client/src/values/codecs/merge-aids.js";
import { withSchema } from "../../../../client/src/values/codecs/schema.js";
import { bytesOf, textOf } from "../../../../core/test/merging/support.js";
import type { TodoList } from "./todo-list.js";

const todo = z.object({ id: z.string(), text: z.string(), done: z.boolean(), stars: z.number().default(0) });
const schema = z.object({
  title: z.string(),
  updatedAt: z.string(),
  count: z.number(),
  tags: z.array(z.string()),
  todos: z.array(todo),
});
const codec = withSchema(jsonCodec(true, false), schema, {});

/** The program makes those edits that it can. Returns what it `meant` to store, and what its client has `sent`. */
export function byOlderProgram(stored: TodoList, edited: TodoList): { meant: TodoList; sent: unknown } {
  const olds = new Map(stored.todos.map((each) => [each.id, each]));
  const todos = edited.todos.map(({ id, text, done }) => ({ ...(olds.get(id) ?? { stars: 0 }), id, text, done }));
  const sent = aidsOf(codec).schema?.edit(schema.parse(edited), { bytes: bytesOf(JSON.stringify(stored)) }, undefined);
  return { meant: { ...edited, reminder: stored.reminder, todos }, sent: JSON.parse(textOf(sent as Uint8Array)) };
}
