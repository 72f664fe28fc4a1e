import dns from "node:dns";
import { afterEach, expect, test, vi } from "vitest";
import { HttpClient } from "../../src/rest-client/http-client.js";

afterEach(() => void vi.restoreAllMocks());

test("a write whose connection never opens has no effect, and may go to another node", async () => {
  // A lookup that never ends keeps the socket connecting, like a machine that is switched off.
  vi.spyOn(dns, "lookup").mockImplementation(() => {});
  const findOther = vi.fn<() => Promise<undefined>>(async () => undefined);
  const client = new HttpClient("http://switched-off.test:7400", { silenceMs: 20, findOther });
  await expect(client.send({ method: "DELETE", path: "/v1/kv/b/k" })).rejects.toMatchObject({
    effect: "none",
    isUnconnected: true,
  });
  expect(findOther).toHaveBeenCalledOnce();
});
