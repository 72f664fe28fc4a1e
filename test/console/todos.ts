/** Todo lists that a family shares: some merge, some have questions, and one has been written since. */
import { createHash } from "node:crypto";
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";
import { race } from "./race.js";

const at = (time: string): string => `2026-12-30T${time}Z`;

function listOf(name: string, ...titles: string[]) {
  const idOf = (title: string): string =>
    createHash("md5")
      .update(title)
      .digest("hex")
      .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  const todos = titles.map((title) => ({
    id: idOf(title),
    title,
    done: false,
    assignee: null,
    updatedAt: at("08:00:00"),
  }));
  return (...changes: object[]) => ({ name, todos: todos.map((todo, place) => ({ ...todo, ...changes[place] })) });
}

/** Has questions about who books the ferry, and about that todo's `updatedAt`. */
export async function raceForFerry(node: KvorumNode, path: string): Promise<void> {
  const trip = listOf("Summer trip", "Book the ferry", "Renew passports", "Find a cat sitter");
  await race(node, path, trip(), {
    "ada-phone": trip({ assignee: "Ada", updatedAt: at("09:12:40") }, { done: true }),
    "ben-laptop": trip({ assignee: "Ben", updatedAt: at("09:13:05") }, {}, { assignee: "Cleo" }),
  });
}

/** Writes fields of a document, as a program does. */
export async function patchDocument({ http }: KvorumNode, path: string, fields: object): Promise<void> {
  const headers = { "content-type": "application/merge-patch+json", "kvorum-writer": "cleo-tablet" };
  const answer = await fetch(`${http.url}${path}?siblings=document&w=all`, {
    method: "PATCH",
    headers,
    body: JSON.stringify(fields),
  });
  expect(answer.status).toBe(200);
}

export async function fillTodos(node: KvorumNode): Promise<void> {
  const merging = {
    Groceries: ["Oat milk", "Lemons"],
    Garden: ["Prune the roses", "Order seeds"],
    School: ["Sign the form", "Buy ink"],
  };
  for (const [name, titles] of Object.entries(merging)) {
    const list = listOf(name, ...titles);
    await race(node, `/v1/kv/lists/${name.toLowerCase()}`, list(), {
      "ada-phone": list({ done: true }),
      "ben-laptop": list({}, { assignee: "Ben" }),
    });
  }
  await raceForFerry(node, "/v1/kv/lists/summer-trip");
  const move = listOf("Moving", "Rent a van", "Pack the kitchen", "Cancel the internet");
  await race(node, "/v1/kv/lists/moving", move(), {
    "ada-phone": move({ assignee: "Ada" }, { title: "Pack the kitchen and cellar" }),
    "ben-laptop": move({ assignee: "Ben" }, { title: "Pack the dishes" }),
  });
  await patchDocument(node, "/v1/kv/lists/moving", { name: "Moving to Linz" });
}
