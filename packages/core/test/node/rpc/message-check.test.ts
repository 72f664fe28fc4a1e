/** A node checks the messages of other members before it acts on them (I160). */
import { describe, expect, it } from "vitest";
import { MalformedError } from "../../../src/base/bytes.js";
import { limits } from "../../../src/base/limits.js";
import { partitionOf } from "../../../src/base/key-id.js";
import { idProblem, MessageCheck } from "../../../src/node/rpc/message-check.js";
import type { Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { bytesOf } from "../../gossip/world.js";

const check = new MessageCheck({
  primitives: testPrimitives,
  partitions: 64,
  assignmentsProblem: (records) => (records.length > 0 ? "wrong" : undefined),
});

describe("the id of a key in a message", () => {
  it("is valid if it is bucket/key in UTF-8", () => {
    for (const id of ["b/k", "A-z_0.9/ü/x", `${"b".repeat(64)}/${"k".repeat(1_024)}`])
      expect(idProblem(testPrimitives, bytesOf(id))).toBe(undefined);
  });

  it("is invalid otherwise", () => {
    const wrong = ["", "b", "/k", "b/", "ä/k", "a b/k", "[/k", "`/k", "{/k", `${"b".repeat(65)}/k`];
    for (const id of [...wrong, `b/${"k".repeat(1_025)}`, "b/".padEnd(3_000, "k")])
      expect(idProblem(testPrimitives, bytesOf(id))).not.toBe(undefined);
    expect(idProblem(testPrimitives, Uint8Array.of(0x62, 0x2f, 0xfc))).toMatch("UTF-8");
  });
});

describe("an invalid message is refused", () => {
  const wrongId = bytesOf("no-slash");
  const id = bytesOf("b/k");
  const hash = testPrimitives.hash64(id);
  const partition = partitionOf(hash, 64);
  const other = (partition + 1) % 64;
  const many = Array.from({ length: limits.hashesAtOnce + 1 }, () => hash);
  const by = { epoch: 1, phase: 3 } as const;
  const cases: readonly Message[] = [
    { kind: "fetch", id: wrongId, ...by },
    { kind: "digest", id: wrongId, ...by },
    { kind: "store", id: wrongId, body: id, complete: true, ...by },
    { kind: "index", epoch: 1, partition: 64, fromHash: 0n, limit: 1 },
    { kind: "index", epoch: 1, partition: 1, fromHash: 0n, limit: 0 },
    { kind: "index", epoch: 1, partition: 1, fromHash: 0n, limit: 2 ** 31 },
    { kind: "pull", epoch: 1, partition: other, hashes: [hash], bytesMax: 1 } as Message,
    { kind: "pull", epoch: 1, partition, hashes: many, bytesMax: 1 } as Message,
    { kind: "recheck", hashes: many } as Message,
    { kind: "conflicts", bucket: "a/b", limit: 1 } as Message,
    { kind: "conflicts", bucket: "", limit: 2 ** 31 } as Message,
    { kind: "indexed", total: 1, entries: [], more: true, remembered: [] } as unknown as Message,
    { kind: "owners-synced", records: Uint8Array.of(1) } as Message,
  ];

  it.each(cases.map((message) => [message.kind, message] as const))("%s", (_, message) => {
    expect(check.problemOf(message)).toEqual(expect.any(String));
  });

  it("got, whose state would go on to a client", () => {
    const got = { kind: "got", context: id, needed: 1, received: 1, fallbacks: 0 } as const;
    expect(() => check.problemOf({ ...got, body: bytesOf("no state") })).toThrow(MalformedError);
    expect(check.problemOf({ ...got, body: new Uint8Array() })).toBe(undefined);
  });
});
