/** A PATCH with `Prefer: return=minimal` responds without the value, and without a context for it (I2921). */
import { afterAll, beforeAll, expect, test } from "vitest";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { serveRest, type Harness } from "./harness.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const started = await memoryNode(systemClock);
  close = started.close;
  api = await serveRest({}, 0, { node: started.node, primitives: started.primitives, clock: systemClock });
  const settings = { headers: { "content-type": "application/json" }, body: '{"consistency":"consistent"}' };
  expect((await api.ask("PUT", "/v1/buckets/seats", settings)).status).toBe(200);
});
afterAll(async () => {
  await api.api.close();
  await close();
});

test.for(["/v1/kv/notes/a?siblings=document", "/v1/kv/notes/b", "/v1/kv/seats/c"])("%s", async (path) => {
  const patch = (body: string) =>
    api.ask("PATCH", path, {
      headers: { "content-type": "application/merge-patch+json", prefer: "return=minimal" },
      body,
    });
  for (const body of ['{"a":1}', '{"b":2}']) {
    const { status, headers } = await patch(body);
    expect([status, headers["preference-applied"]]).toEqual([204, "return=minimal"]);
    expect(headers["kvorum-context"] ?? headers["etag"]).toBeUndefined();
  }
  expect((await patch("[1]")).status).toBe(400);
  expect((await api.ask("GET", path)).json()).toEqual({ a: 1, b: 2 });
});
