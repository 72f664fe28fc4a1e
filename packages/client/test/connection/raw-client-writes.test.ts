/** The fields of a write message: value, context, options, and the operation id that comes from the idempotency key. */
import { describe, expect, test } from "vitest";
import { limits, type OperationTag } from "@kvorum/core";
import { ValidationError } from "@kvorum/client/internal";
import { bytes, cluster, connected } from "../fake-cluster.js";
import { type FakeNode, putDone } from "../fake-node.js";
import { rejection } from "../rejection.js";

describe("the message of a write", () => {
  test("has no value if it is a delete, and the caller's context or none", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes);
    for (const context of [undefined, bytes(5, 6)]) {
      const removed = client.delete("b", "k", context === undefined ? {} : { context });
      const { message, reply } = await node.inbox.take("put");
      expect(message).toMatchObject({ value: undefined, context: context ?? bytes() });
      reply(putDone());
      await removed;
    }
  });

  test("has the options of the call; without options it has no context, and its value is plain bytes", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes);
    const plain = client.put("b", "k", bytes(1, 2));
    const first = await node.inbox.take("put");
    expect(first.message).toMatchObject({
      value: bytes(1, 2),
      contentType: "application/octet-stream",
      context: bytes(),
      w: undefined,
      sloppy: true,
      ifAbsent: false,
      operation: undefined,
    });
    first.reply(putDone());
    await plain;
    const options = { context: bytes(7), contentType: "text/plain", w: "all", sloppy: false, ifAbsent: true } as const;
    const full = client.put("b", "k", bytes(3), options);
    const second = await node.inbox.take("put");
    expect(second.message).toMatchObject(options);
    second.reply(putDone());
    await full;
  });

  test("has the same operation id for every attempt with one idempotency key, and another checksum for another value", async () => {
    const nodes = await cluster(1);
    const [node] = nodes as [FakeNode];
    const client = await connected(nodes);
    const tagOf = async (value: number, attempt?: number): Promise<OperationTag | undefined> => {
      const options = attempt === undefined ? {} : { attempt };
      const write = client.put("b", "k", bytes(value), { idempotencyKey: "order-7", ...options });
      const { message, reply } = await node.inbox.take("put");
      reply(putDone());
      await write;
      return message.operation;
    };
    const first = await tagOf(1, 1);
    const retry = await tagOf(1, 2);
    const unsaid = await tagOf(1);
    const other = await tagOf(2, 1);
    expect([first?.maybeRetry, retry?.maybeRetry, unsaid?.maybeRetry]).toEqual([false, true, true]);
    expect(retry).toEqual({ ...first, maybeRetry: true });
    expect(other?.id).toEqual(first?.id);
    expect(other?.check).not.toBe(first?.check);
  });

  test.each(["", "k".repeat(limits.idempotencyKeyBytesMax + 1)])(
    "needs an idempotency key that is neither empty nor too long",
    async (idempotencyKey) => {
      const client = await connected(await cluster(1));
      expect(await rejection(client.put("b", "k", bytes(1), { idempotencyKey }))).toBeInstanceOf(ValidationError);
    },
  );
});
