/** The check for members of too old a release, against seeds that give prepared answers (I931). */
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import type { Hello, Refused } from "@kvorum/core";
import { expect, onTestFinished, test } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { frameIn, headerOf } from "../../src/network/tcp/any-protocol.js";
import { refuseOldSeeds } from "../../src/runtime/old-members.js";

const HELLO: Hello = { kind: "hello", role: "member", name: "n1", instance: 1, process: 1 };
const REFUSED: Refused = { kind: "refused", reason: "no" };

/** Asks a seed that answers each greeting in the greeting's protocol version. */
async function ask(answerTo: (protocol: number) => Hello | Refused): Promise<void> {
  const server = createServer((socket) =>
    socket
      .on("error", () => {})
      .once("data", (bytes: Buffer) => {
        const { protocol } = headerOf(bytes)!;
        socket.end(frameIn(protocol, primitives.text, answerTo(protocol)));
      }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const seeds = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  return refuseOldSeeds({ primitives, certificates: undefined, seeds });
}

test("a seed that refuses only today's protocol is too old", async () => {
  await expect(ask((protocol) => (protocol === 2 ? HELLO : REFUSED))).rejects.toThrow("roll all nodes to 0.7.0 first");
});

test("a seed that refuses every greeting, as one does while it starts, is not", async () => {
  await expect(ask(() => REFUSED)).resolves.toBeUndefined();
});
