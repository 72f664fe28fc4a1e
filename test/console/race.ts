/** Conflicts for the console to show, made by plain HTTP writers. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";

/** A string is written as text, and anything else as JSON. Returns the context of the write. */
export async function write(
  node: KvorumNode,
  path: string,
  value: unknown,
  writer: string,
  context?: string,
): Promise<string> {
  const [body, type] = typeof value === "string" ? [value, "text/plain"] : [JSON.stringify(value), "application/json"];
  const headers = { "content-type": type, "kvorum-writer": writer, ...(context && { "kvorum-context": context }) };
  const answer = await node.http.put(`${path}?w=all`, body, headers);
  expect(answer.status).toBe(204);
  return String(answer.headers["kvorum-context"]);
}

/** `changes`: what each writer makes of the ancestor, which all of them have read. Returns the context of that read. */
export async function race(
  node: KvorumNode,
  path: string,
  ancestor: unknown,
  changes: Record<string, unknown>,
): Promise<string> {
  const context = await write(node, path, ancestor, "first");
  for (const [writer, value] of Object.entries(changes)) await write(node, path, value, writer, context);
  return context;
}
