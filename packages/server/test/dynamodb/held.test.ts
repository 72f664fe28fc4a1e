/** How a request that the door holds comes to an end before its deadline. */
import { Node } from "@kvorum/core";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { Connections } from "../../src/http/connections.js";
import { type DoorOptions, Doors, eventually, tableInput } from "./door.js";

const PUT = { TableName: "held", Item: { pk: { S: "a" }, sk: { S: "b" } } };

afterEach(() => void vi.restoreAllMocks());

/** A node with a table. It answers the writes of items only when the test does so for it. */
async function stalled(options: DoorOptions = {}) {
  const doors = await new Doors({ requestTimeout: "2m", ...options }).open();
  onTestFinished(() => doors.close());
  const token = { name: "shop", rights: ["write", "configure"], dynamodb: true };
  const made = await doors.rest("POST", "/v1/tokens", token);
  const credentials = (await made.json()) as { accessKeyId: string; secretAccessKey: string };
  const db = doors.client(0, { credentials, maxAttempts: 1 });
  const asked = vi.spyOn(Node.prototype, "isCaughtUp");
  await db.createTable(tableInput(PUT.TableName));
  const node = asked.mock.contexts[0] as Node;
  const run = vi.spyOn(node.functions, "run").mockImplementation(() => {});
  const untilRunning = () => eventually(() => expect(run).toHaveBeenCalled());
  return { doors, db, node, run, untilRunning };
}

test("a request that outlasts the time in which its node stops gets an error that SDKs retry", async () => {
  const { doors, db, untilRunning } = await stalled();
  vi.spyOn(Connections.prototype, "drain").mockImplementationOnce(function (this: Connections) {
    return this.drain(0);
  });
  const answer = db.putItem(PUT).catch((error: unknown) => error);
  await untilRunning();
  await doors.stop(0);
  expect(await answer).toMatchObject({ name: "ServiceUnavailable", $metadata: { httpStatusCode: 503 } });
});
