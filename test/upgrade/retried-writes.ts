/** Named writes of every kind, which are sent again through other members while these are upgraded. */
import type * as today from "@kvorum/client";
import { expect } from "vitest";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { ask } from "./features.mjs";

type Write = (node: KvorumNode, attempt: number) => Promise<unknown>;

interface Workload {
  writesOf(round: number): readonly Write[];
  expectRounds(node: KvorumNode, rounds: number): Promise<void>;
}

interface Program {
  readonly name: string;
  readonly client: typeof today;
  readonly kvorum: today.Kvorum;
}

const INCREMENT = { increment: { "/n": 1 } };

/** Returns a function that sends new writes, and repeats them and those of its last call. */
export function inRounds(workload: Workload): (nodes: readonly KvorumNode[]) => Promise<void> {
  let rounds = 0;
  let last: readonly Write[] = [];
  return async (nodes) => {
    const writes = workload.writesOf(++rounds);
    for (const [at, write] of writes.entries()) await write(nodes[(rounds + at) % nodes.length] as KvorumNode, 1);
    for (const [at, node] of nodes.entries()) {
      await Promise.all([...last, ...writes].map((write) => write(node, at + 2)));
      await workload.expectRounds(node, rounds);
    }
    last = writes;
  };
}

export async function keyWrites(programs: readonly Program[]): Promise<Workload> {
  await programs[0]?.kvorum.configure("retried", { merge: { "/n": "sum" } });
  const byClient = ({ name, client, kvorum }: Program, round: number): Write[] => {
    const available = kvorum.bucket("retried", { codec: client.json() });
    const consistent = kvorum.consistentBucket("counted", { codec: client.json() });
    const named = (what: string) => ({ idempotencyKey: `${name} ${what} ${round}` });
    return [
      () => available.delete(name, named("delete")),
      () => available.put(name, round, { context: null, ...named("put") }),
      () => available.patch("sum", INCREMENT, named("patch")),
      () => consistent.patch("sum", INCREMENT, named("increment")),
    ];
  };
  // A delete that finds nothing leaves no receipt.
  for (const { name, client, kvorum } of programs)
    await kvorum.bucket("retried", { codec: client.json() }).put(name, 0);
  return {
    writesOf: (round) => [
      ...programs.flatMap((program) => byClient(program, round)),
      async ({ http }) => {
        const headers = { "idempotency-key": `put ${round}`, "kvorum-context": "current" };
        expect((await http.send("PUT", kv("retried", "http"), headers, `${round}`)).status).toBe(204);
      },
    ],
    async expectRounds({ http }, rounds) {
      for (const key of ["http", ...programs.map(({ name }) => name)])
        expect(await http.json(kv("retried", key)), key).toBe(rounds);
      for (const bucket of ["retried", "counted"])
        expect(await http.json(kv(bucket, "sum")), bucket).toEqual({ n: rounds * programs.length });
    },
  };
}

export async function tableWrites(first: KvorumNode): Promise<Workload> {
  const shape = {
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
  };
  await ask(first, "CreateTable", { ...shape, TableName: "consistent" });
  await ask(first, "CreateTable", {
    ...shape,
    TableName: "available",
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
  });
  const tables = ["consistent", "available"];
  const sum = { pk: { S: "sum" } };
  const newest = { pk: { S: "newest" } };
  const add = { Key: sum, UpdateExpression: "ADD n :one", ExpressionAttributeValues: { ":one": { N: "1" } } };
  return {
    writesOf(round) {
      const call =
        (operation: string, request: object): Write =>
        (node, attempt) =>
          ask(node, operation, request, {
            "amz-sdk-invocation-id": `${round}`,
            "amz-sdk-request": `attempt=${attempt}`,
          });
      return [
        ...tables.map((TableName) => call("UpdateItem", { TableName, ...add })),
        ...tables.map((TableName) => call("PutItem", { TableName, Item: { ...newest, n: { N: `${round}` } } })),
        // If it ran again, it would find that the table exists.
        call("CreateTable", { ...shape, TableName: `round${round}` }),
      ];
    },
    async expectRounds(node, rounds) {
      for (const TableName of tables)
        for (const Key of [sum, newest])
          expect(await ask(node, "GetItem", { TableName, Key }), TableName).toEqual({
            Item: { ...Key, n: { N: `${rounds}` } },
          });
    },
  };
}
