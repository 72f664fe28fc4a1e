/** A member that stops names the last request that it has read. A later write goes to the next member as a first attempt (I913). */
import { expect, test } from "vitest";
import { RetryingTransport } from "../../src/transports/retrying.js";
import { bytes, cluster, connected, inboxOf } from "../fake-cluster.js";
import { putDone } from "../fake-node.js";

test.each([
  ["has read may have had an effect", 0, true],
  ["has not read is still a first attempt", 1, false],
])("a write that a stopping member %s", async (_, unread, maybeRetry) => {
  const nodes = await cluster(2);
  const inbox = inboxOf(nodes);
  const written = new RetryingTransport(await connected(nodes), 60_000).put("b", "k", bytes(1), {});
  const first = await inbox.take("put");
  first.reply({ kind: "pong", lastRead: first.envelope.requestId - unread });
  const again = await inbox.take("put");
  expect(again.node).not.toBe(first.node);
  expect(again.envelope.message).toMatchObject({ operation: { maybeRetry } });
  again.reply(putDone());
  await written;
});
