/** Over HTTP too, a creation that nothing names is not added to itself (I2651). */
import { afterAll, expect, test } from "vitest";
import { documentApi } from "./document-api.js";

const { ask, close } = await documentApi();
afterAll(close);
await ask("PUT", "buckets/tabs", JSON.stringify({ merge: { "/credit": "sum" } }));

const beer = { credit: 70, lines: ["beer"] };
const body = JSON.stringify({ base: { credit: 100, lines: [] }, value: beer });

test.each([
  ["no-key", undefined, beer, "1"],
  ["keys-of-a-library", "unnamed:", beer, "1"],
  ["keys-of-two-users", "user-", { credit: 40, lines: ["beer", "beer"] }, "0"],
])("two equal creations with %s", async (key, prefix, value, questions) => {
  const at = `kv/tabs/${key}?siblings=document`;
  for (const sender of [1, 2]) {
    const headers = { "content-type": "application/vnd.kvorum.save+json", "kvorum-context": "" };
    await ask("PUT", at, body, { ...headers, ...(prefix && { "idempotency-key": prefix + sender }) });
  }
  const found = await ask("GET", at);
  expect([found.json(), found.headers["kvorum-questions"]]).toEqual([value, questions]);
});
