/** A shared todo list, and what its applications do to it. */
import type { Rng } from "../../../../core/src/base/rng.js";

export interface Todo {
  readonly id: string;
  text: string;
  done: boolean;
  owner?: string;
}

export interface TodoList {
  title: string;
  updatedAt: string;
  count: number;
  tags: string[];
  todos: Todo[];
  reminder?: { at?: number; note?: string };
}

const TAGS = ["home", "work", "Q3-2027"];
const OWNERS = ["Ada", "Grace", "linus@example.org"];

export const timeOf = (serial: number): string => new Date(1_800_000_000_000 + serial * 1_000).toISOString();
const todoOf = (name: string): Todo => ({ id: `todo-${name}`, text: `Buy item ${name}`, done: false });

export function firstList(todos: number): TodoList {
  const list = { title: "Trip", updatedAt: timeOf(0), count: 1_000, tags: ["home"], reminder: { at: 0 } };
  return { ...list, todos: Array.from({ length: todos }, (_, at) => todoOf(`0.${at}`)) };
}

/**
 * Makes one or two edits. `serial` is different for each write. With `mayRestore`, a path can get a value back that it
 * had before, which only a change record can tell from no change.
 */
export function edit(rng: Rng, list: TodoList, serial: number, mayRestore: boolean): void {
  const { todos, tags } = list;
  // People work at the top of a list, so they meet there.
  const place = (): number => rng.below(Math.max(1, Math.min(todos.length, rng.pick([3, Infinity]))));
  const set = (fields: Partial<Todo>): unknown => Object.assign(todos[place()] ?? {}, fields);
  const owner = mayRestore ? rng.pick(OWNERS) : `user${serial}`;
  const tag = mayRestore ? rng.pick(TAGS) : rng.pick([...tags, `tag${serial}`]);
  const edits: (() => unknown)[] = [
    () => (list.title = `Trip ${serial}`),
    () => (list.count += rng.pick([-3, 1, 1, 2])),
    () => (list.tags = tags.includes(tag) ? tags.filter((each) => each !== tag) : [...tags, tag]),
    () => todos.push(todoOf(`${serial}.0`)),
    () => todos.splice(place(), 0, todoOf(`${serial}.1`)),
    () => set({ text: `Call number ${serial}` }),
    () => set({ done: !mayRestore || rng.chance(0.6) }),
    () => set({ owner }),
    () => todos.splice(place(), 1),
    () => todos.splice(place(), 0, ...todos.splice(place(), 1)),
    rng.pick([() => todos.forEach((todo) => (todo.done = true)), () => todos.forEach((todo) => (todo.owner = owner))]),
    () => {
      if (mayRestore && rng.chance(0.25)) delete list.reminder;
      else list.reminder = { ...list.reminder, ...rng.pick([{ at: serial }, { note: `Note ${serial}` }]) };
    },
  ];
  for (const each of rng.shuffle(edits).slice(0, rng.pick([1, 1, 2]))) each();
  if (rng.chance(0.7)) list.updatedAt = timeOf(serial);
}
