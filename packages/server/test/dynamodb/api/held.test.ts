/** How a request that the API holds comes to an end before its deadline. */
import { fail, Node } from "@kvorum/core";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { Connection, Connections } from "../../../src/network/http/connections.js";
import { type ServedOptions, ServedNodes, eventually, tableInput } from "../served.js";

const PUT = { TableName: "held", Item: { pk: { S: "a" }, sk: { S: "b" } } };

afterEach(() => void vi.restoreAllMocks());

/** A node with a table. It answers the writes of items only when the test does so for it. */
async function stalled(options: ServedOptions = {}) {
  const served = await new ServedNodes({ requestTimeout: "2m", ...options }).open();
  onTestFinished(() => served.close());
  const token = { name: "shop", rights: ["write", "configure"], dynamodb: true };
  const made = await served.rest("POST", "/v1/tokens", token);
  const credentials = (await made.json()) as { accessKeyId: string; secretAccessKey: string };
  const db = served.client(0, { credentials, maxAttempts: 1 });
  const asked = vi.spyOn(Node.prototype, "isCaughtUp");
  await db.createTable(tableInput(PUT.TableName));
  const node = asked.mock.contexts[0] as Node;
  const run = vi.spyOn(node.functions, "run").mockImplementation(() => {});
  const untilRunning = () => eventually(() => expect(run).toHaveBeenCalled());
  return { served, db, node, run, untilRunning };
}

test("a request that outlasts the time in which its node stops gets an error that SDKs retry", async () => {
  const { served, db, untilRunning } = await stalled();
  vi.spyOn(Connections.prototype, "drain").mockImplementationOnce(function (this: Connections) {
    return this.drain(0);
  });
  const answer = db.putItem(PUT).catch((error: unknown) => error);
  await untilRunning();
  await served.stop(0);
  expect(await answer).toMatchObject({ name: "ServiceUnavailable", $metadata: { httpStatusCode: 503 } });
});

test.each([
  ["none", "UnrecognizedClientException"],
  ["unknown", "ServiceUnavailable"],
] as const)("a write whose key is revoked is not tried again, and with the effect %s gets %s", async (effect, name) => {
  const { served, db, run, untilRunning } = await stalled({ auth: true });
  const answer = db.putItem(PUT).catch((error: unknown) => error);
  await untilRunning();
  expect((await served.rest("DELETE", "/v1/tokens/shop")).ok).toBe(true);
  const reply = run.mock.calls[0]![3];
  run.mockRestore();
  reply(fail("quorum-not-met", "no majority", effect));
  expect(await answer).toMatchObject({ name });
});

test("a change of a table whose key is revoked is not tried again", async () => {
  const { served, db, node } = await stalled({ auth: true });
  const read = vi.spyOn(node.functions, "read").mockImplementation(() => {});
  const answer = db.deleteTable({ TableName: PUT.TableName }).catch((error: unknown) => error);
  await eventually(() => expect(read).toHaveBeenCalled());
  const reply = read.mock.calls[0]![1];
  read.mockRestore();
  expect((await served.rest("DELETE", "/v1/tokens/shop")).ok).toBe(true);
  reply(fail("quorum-not-met", "no majority"));
  expect(await answer).toMatchObject({ name: "UnrecognizedClientException" });
});

test("a write whose client has hung up is not tried again", async () => {
  const { db, run, untilRunning } = await stalled();
  const answered = vi.spyOn(Connection.prototype, "answered");
  const hangup = new AbortController();
  const answer = db.putItem(PUT, { abortSignal: hangup.signal }).catch(() => {});
  await untilRunning();
  const closed = vi.spyOn(Connection.prototype, "closed");
  hangup.abort();
  await answer;
  await eventually(() => expect(closed.mock.contexts.some((each) => (each as Connection).running)).toBe(true));
  run.mockImplementation((_request, _operation, _ageMs, reply) => reply(fail("storage-failed", "tried again")));
  answered.mockClear();
  run.mock.calls[0]![3](fail("quorum-not-met", "no majority"));
  await eventually(() => expect(answered).toHaveBeenCalled());
  expect(run).toHaveBeenCalledTimes(1);
});
