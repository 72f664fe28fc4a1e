/** Timers of a busy process run after it has read what arrived. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect, test } from "vitest";
import { systemClock } from "../../src/base/system-clock.js";

test("a timer that is due while the process is busy runs after the answer that arrived meanwhile was read", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [peer] = (await once(server, "connection")) as [Socket];
  const order: string[] = [];
  const isRead = new Promise<void>((resolve) => socket.on("data", () => resolve(void order.push("answer"))));
  const isOver = new Promise<void>((resolve) => {
    systemClock.after(1, () => resolve(void order.push("overdue")));
  });
  peer.write("answer");
  const endMs = performance.now() + 20;
  while (performance.now() < endMs);
  await Promise.all([isRead, isOver]);
  expect(order).toEqual(["answer", "overdue"]);
  socket.destroy();
  server.close();
});
