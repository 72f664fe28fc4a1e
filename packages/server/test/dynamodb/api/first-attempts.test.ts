/** How SDKs name their calls, and what happens if a test gives all calls one name. */
import { describe, expect, it } from "vitest";
import { attemptIn, hasFixedId, invocationIdIn } from "../../../src/dynamodb/api/sdk-marks.js";
import { adding, at, N, S, VirtualTables } from "../virtual-tables.js";

const RUBY = { "user-agent": "aws-sdk-ruby3/3.200.0" };

it.each([
  ["amz", { "amz-sdk-request": "attempt=1; max=3" }, 1],
  ["amz", { "amz-sdk-request": "ttl=20270101T000000Z; attempt=12; max=20" }, 12],
  ["amz", { "amz-sdk-retry": "0/0/500" }, 1],
  ["amz", { "amz-sdk-retry": "1/25/495" }, 2],
  ["aws", { "aws-sdk-retry": "0/0" }, 1],
  ["aws", { "aws-sdk-retry": "2/50" }, 3],
  ["amz", { ...RUBY, "amz-sdk-request": "attempt=0; max=3" }, 1],
  ["amz", { ...RUBY, "amz-sdk-request": "attempt=1; max=3" }, undefined],
  ["amz", RUBY, undefined],
])("I612: %s-sdk-invocation-id with %j is attempt %s", (prefix, marks, attempt) => {
  const headers = { [`${prefix}-sdk-invocation-id`]: "id", ...marks };
  expect([invocationIdIn(headers), attemptIn(headers)]).toEqual(["id", attempt]);
});

const NODE = "aws-sdk-js/3.900.0 ua/2.1 os/linux lang/js md/nodejs#22.1.0";
const RANDOM = "9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d";

it.each([
  [NODE, "test-uuid", true],
  [NODE, "00000000-0000-4000-8000-000000000001", true],
  ["Boto3/1.35.0 md/Botocore#1.35.0 Botocore/1.35.0", "12345678-1234-5678-1234-567812345678", true],
  [NODE, RANDOM, false],
  ["Mozilla/5.0 Chrome/140.0.0.0", "test-uuid", false],
  ["aws-sdk-php/3.300.0 GuzzleHttp/7", "0cc175b9c0f1b6a831c399e269772661", false],
])("I950: %s has fixed the id %s: %s", (agent, id, isFixed) => {
  expect(hasFixedId({ "user-agent": agent, "amz-sdk-invocation-id": id })).toBe(isFixed);
});

describe("calls with one invocation id", () => {
  const tables = new VirtualTables(4);
  tables.define("consistent");
  tables.define("available", { isAvailable: true });
  let turn = 0;
  const send = (operation: string, request: object, attempt = 1) =>
    tables.call(operation, request, { id: "fixed", hasFixedId: true, attempt, at: `n${(turn++ % 4) + 1}` });
  const itemOf = async (table: string, pk: string) => (await tables.call("GetItem", at(table, pk)))["Item"];

  function putsOf(TableName: string, pk: string): Record<string, object> {
    const Item = { pk: S(pk) };
    const insert = { Statement: `INSERT INTO "${TableName}" VALUE {'pk': '${pk}'}` };
    return {
      PutItem: { TableName, Item },
      UpdateItem: adding(TableName, pk),
      BatchWriteItem: { RequestItems: { [TableName]: [{ PutRequest: { Item } }] } },
      ...(TableName === "consistent" && {
        ExecuteStatement: insert,
        BatchExecuteStatement: { Statements: [insert] },
        ExecuteTransaction: { TransactStatements: [insert] },
        TransactWriteItems: { TransactItems: [{ Put: { TableName, Item } }], ClientRequestToken: "fixed" },
      }),
    };
  }

  describe.each(["consistent", "available"])("in the %s table", (table) => {
    const operations = Object.keys(putsOf(table, ""));

    it.each(operations)("I950: a first attempt that is sent again takes effect once: %s", async (operation) => {
      const pk = `resent ${operation}`;
      const { ClientRequestToken: _, ...put } = putsOf(table, pk)[operation] as Record<string, unknown>;
      const first = await tables.call(operation, put, { id: RANDOM, at: "n1" });
      await tables.call("DeleteItem", at(table, pk));
      for (const member of ["n2", "n3", "n4"])
        expect(await tables.call(operation, put, { id: RANDOM, at: member })).toEqual(first);
      expect(await itemOf(table, pk)).toBeUndefined();
    });

    it("I950: an increment that is sent to all members at once counts once", async () => {
      const add = (member: string) => tables.begin("UpdateItem", adding(table, "once"), { id: RANDOM, at: member });
      await tables.wait(Promise.all(["n1", "n2", "n3", "n4"].map(add)));
      expect(await itemOf(table, "once")).toMatchObject({ n: N(1) });
    });

    it.each(operations)("I611: with a fixed id, each take effect, and their retries do not: %s", async (operation) => {
      const put = putsOf(table, operation)[operation] as object;
      for (let round = 0; round < 3; round++) {
        await send(operation, put);
        expect(await itemOf(table, operation)).toBeDefined();
        await send("DeleteItem", at(table, operation));
        expect(await send(operation, put, 2)).not.toHaveProperty("error");
        expect(await itemOf(table, operation)).toBeUndefined();
      }
    });

    it.each(operations)("are refused where a retry has run in their place: %s", async (operation) => {
      const pk = `late ${operation}`;
      const put = putsOf(table, pk)[operation] as object;
      await send(operation, put, 2);
      await send("DeleteItem", at(table, pk));
      const answer = await send(operation, put);
      expect(answer).not.toHaveProperty("effect", "unknown");
      expect(JSON.stringify(answer)).toMatch(/idempotency-mismatch|has run already/);
      expect(await itemOf(table, pk)).toBeUndefined();
    });

    it("I611: with a fixed id, all count, also many at once", async () => {
      for (let round = 0; round < 8; round++) {
        const add = (_: unknown, call: number) =>
          tables.begin("UpdateItem", adding(table, "sum"), { id: "fixed", hasFixedId: true, at: `n${(call % 4) + 1}` });
        await tables.wait(Promise.all(Array.from({ length: 40 }, add)));
      }
      expect(await itemOf(table, "sum")).toMatchObject({ n: N(320) });
    });
  });
});
