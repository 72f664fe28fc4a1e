import { once } from "node:events";
import { createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { reservePorts } from "../../src/testing/reserved-ports.js";

test("ports that no node has bound yet go to no other cluster, and to no socket that the system numbers", async () => {
  const both = await Promise.all([reservePorts(0), reservePorts(0)]);
  onTestFinished(() => both.forEach((ports) => ports.release()));
  const numbers = both.flatMap(({ http, peer, dynamodb }) => [http, peer, dynamodb]);
  expect(new Set(numbers).size).toBe(6);
  expect(Math.max(...numbers)).toBeLessThan(32_768);
});

test("a port on which another program listens is passed over", async () => {
  const first = await reservePorts(500);
  await using other = createServer().listen(first.peer, "127.0.0.1");
  await once(other, "listening");
  first.release();
  const second = await reservePorts(500);
  second.release();
  expect(second.peer).not.toBe(first.peer);
});
