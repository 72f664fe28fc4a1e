/** A real node in memory behind the HTTP API, with the calls that tests of documents share. */
import { randomUUID } from "node:crypto";
import { expect } from "vitest";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import type { RestApiOptions } from "../../../src/api/rest/rest-api.js";
import { serveRest, type Answer } from "./harness.js";

export const contextOf = ({ headers }: Answer) => ({ "kvorum-context": String(headers["kvorum-context"]) });

/** An idempotency key of its own lets a second writer save with a context that was used. */
export const ofOtherWriter = (headers: object) => ({ ...headers, "idempotency-key": randomUUID() });

/** Its sides disagree on the title, and each has changed another field too. */
export const TODO = [
  '{"title":"Milk","n":1,"price":1.50}',
  '{"title":"Oat milk","n":2,"price":1.50}',
  '{"title":"Soy milk","n":1,"price":2.50}',
] as const;
export const SHOWN = '{"title":"Soy milk","n":2,"price":2.50}';

export async function documentApi(
  more: (node: Awaited<ReturnType<typeof memoryNode>>) => Partial<RestApiOptions> = () => ({}),
  clock?: Parameters<typeof memoryNode>[0],
) {
  const memory = await memoryNode(clock);
  const api = await serveRest({}, 0, { node: memory.node, primitives: memory.primitives, ...more(memory) });
  const ask = (method: string, path: string, body?: string | Uint8Array, headers = {}): Promise<Answer> =>
    api.ask(method, `/v1/${path}`, { body, headers: { "content-type": "application/json", ...headers } });
  return {
    url: `http://127.0.0.1:${api.port}`,
    ask,
    async fork(this: void, path: string, base: string, ...sides: readonly string[]): Promise<void> {
      const seen = contextOf(await ask("PUT", `kv/${path}`, base));
      for (const side of sides) expect((await ask("PUT", `kv/${path}`, side, ofOtherWriter(seen))).status).toBe(204);
    },
    async close(this: void): Promise<void> {
      await api.api.close();
      await memory.close();
    },
  };
}
