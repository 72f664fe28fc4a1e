/** To-dos without ids. Users append and insert them, tick and untick them, edit their text, and remove them. */
import type { Rng } from "@kvorum/core";
import type { Trace } from "../oracle/traces.js";
import { elementNumbering, numberedIn, type Application } from "./application.js";
import { edit, placeIn } from "./editing.js";

interface Todo {
  text: Trace;
  /** A tick is a trace instead of `true`, so that the oracle can tell whose it is. */
  done: Trace | false;
}

interface Todos {
  readonly todos: Todo[];
}

export function todos(): Application<Todos> {
  const next = elementNumbering();
  const todo = (): Todo => ({ text: next(), done: false });
  const change = ({ todos: list }: Todos, rng: Rng): void => {
    const action = rng.pick(["add", "add", "add", "tick", "tick", "tick", "edit", "edit", "remove"]);
    const at = rng.below(Math.max(1, list.length));
    const chosen = list[at];
    if (chosen === undefined || action === "add") list.splice(placeIn(list, rng), 0, todo());
    else if (action === "tick") chosen.done = chosen.done === false && next(chosen.text);
    else if (action === "edit") chosen.text = next(chosen.text);
    else list.splice(at, 1);
  };
  return {
    bucket: "todos",
    settings: {},
    keys: ["today", "backlog"],
    showsInsertions: true,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    // In the short list users often change the same to-do, and in the long one its neighbors.
    create: (user, key) => user.replace(key, { todos: Array.from({ length: key === "today" ? 2 : 12 }, todo) }),
    visit: (user, key, rng) => edit(user, key, rng, { change: (draft) => change(draft, rng), blank: { todos: [] } }),
  };
}
