/** Tables on several members: who knows them when, and what creating and deleting them leaves behind. */
import { expect, test } from "vitest";
import { tableInput, useServedNodes } from "../served.js";

const served = useServedNodes({ count: 4 });
const KEY = { pk: { S: "a" }, sk: { S: "b" } };
const members = [0, 1, 2, 3];

test("I445: every member knows a table as soon as it is created, changed or deleted", async () => {
  const clients = members.map((at) => served.client(at));
  for (const [at, client] of clients.entries()) {
    const TableName = "again";
    await client.createTable(tableInput(TableName));
    // A name that is used again inherits nothing.
    for (const other of clients) expect((await other.getItem({ TableName, Key: KEY })).Item).toBeUndefined();
    await clients.at(at - 1)?.putItem({ TableName, Item: KEY });
    await clients
      .at(at - 2)
      ?.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "t" } });
    for (const other of clients)
      expect((await other.describeTimeToLive({ TableName })).TimeToLiveDescription?.AttributeName).toBe("t");
    await clients.at(at - 3)?.deleteTable({ TableName });
    for (const other of clients) await expect(other.describeTable({ TableName })).rejects.toThrow("not found");
  }
});

test("I446: of simultaneous creations of one name one wins, and simultaneous changes all apply", async () => {
  const answers = await Promise.all(members.map((at) => served.raw("CreateTable", tableInput("raced"), {}, at)));
  const [won, ...others] = answers.sort((a, b) => a.status - b.status);
  expect(others.map(({ json }) => json["message"])).toEqual(Array(3).fill("Table already exists: raced"));
  const { TableId, TableArn: ResourceArn } = (won?.json["TableDescription"] ?? {}) as Record<string, string>;
  for (const at of members)
    expect((await served.client(at).describeTable({ TableName: "raced" })).Table).toMatchObject({ TableId });
  await Promise.all([
    served.client(0).updateTable({ TableName: "raced", TableClass: "STANDARD_INFREQUENT_ACCESS" }),
    served.client(1).updateTable({ TableName: "raced", DeletionProtectionEnabled: true }),
    ...members.map((at) => served.client(at).tagResource({ ResourceArn, Tags: [{ Key: `k${at}`, Value: "" }] })),
  ]);
  expect((await served.client(2).listTagsOfResource({ ResourceArn })).Tags).toHaveLength(4);
  expect((await served.client(3).describeTable({ TableName: "raced" })).Table).toMatchObject({
    TableClassSummary: { TableClass: "STANDARD_INFREQUENT_ACCESS" },
    DeletionProtectionEnabled: true,
  });
});

test("I447: a retry through any member succeeds, and does not touch a later table of the name", async () => {
  const send = async (operation: string, id: string, at: number): Promise<unknown> => {
    const body = operation === "CreateTable" ? tableInput("retried") : { TableName: "retried" };
    const { json } = await served.raw(operation, body, { "amz-sdk-invocation-id": id }, at);
    return (json["TableDescription"] as { TableId: string } | undefined)?.TableId ?? json["message"];
  };
  const [first, ...repeated] = await Promise.all(members.map((at) => send("CreateTable", "c1", at)));
  expect(repeated).toEqual([first, first, first]);
  expect(await send("CreateTable", "c2", 0)).toBe("Table already exists: retried");
  expect([await send("DeleteTable", "d1", 1), await send("DeleteTable", "d1", 2)]).toEqual([first, first]);
  expect(await send("CreateTable", "c1", 3)).toBe(first);
  expect((await served.client().listTables({})).TableNames).not.toContain("retried");
  const second = await send("CreateTable", "c3", 3);
  expect(await send("DeleteTable", "d1", 0)).toBe(first);
  expect((await served.client().describeTable({ TableName: "retried" })).Table?.TableId).toBe(second);
  expect(await send("CreateTable", "c1", 1)).toBe(first);
  expect(await send("DeleteTable", "d2", 1)).toBe(second);
  expect(await send("DeleteTable", "d1", 2)).toBe(first);
});

test("I611: first attempts with one invocation id each change the table", async () => {
  const headers = {
    "amz-sdk-invocation-id": "fixed",
    "amz-sdk-request": "attempt=1; max=3",
    "user-agent": "Botocore/1",
  };
  for (const at of members) {
    const isCreated = at % 2 === 0;
    if (isCreated) await served.raw("CreateTable", tableInput("fixed"), headers, at);
    else await served.raw("DeleteTable", { TableName: "fixed" }, headers, at);
    expect((await served.client().listTables({})).TableNames?.includes("fixed")).toBe(isCreated);
  }
});

test("I447: after a retry was refused, its delayed first attempt is refused too", async () => {
  const TableName = "delayed";
  const send = async (operation: string, body: object, attempt: number): Promise<unknown> => {
    const headers = { "amz-sdk-invocation-id": "late", "amz-sdk-request": `attempt=${attempt}; max=3` };
    return (await served.raw(operation, body, headers, attempt)).json;
  };
  const protection = { TableName, DeletionProtectionEnabled: true };
  const notFound = await send("DeleteTable", { TableName }, 2);
  expect(notFound).toMatchObject({ message: "Requested resource not found: Table: delayed not found" });
  expect(await send("UpdateTable", protection, 2)).toEqual(notFound);
  await served.client().createTable(tableInput(TableName));
  expect(await send("DeleteTable", { TableName }, 1)).toEqual(notFound);
  expect(await send("UpdateTable", protection, 1)).toEqual(notFound);

  const inUse = await send("CreateTable", tableInput(TableName), 2);
  expect(inUse).toMatchObject({ message: "Table already exists: delayed" });
  await served.client().deleteTable({ TableName });
  expect(await send("CreateTable", tableInput(TableName), 1)).toMatchObject({
    __type: expect.stringContaining("ResourceInUse"),
  });
  expect((await served.client().listTables({})).TableNames).not.toContain(TableName);
});

test("I447: after a first attempt was refused, a delayed copy of it is refused too", async () => {
  const TableName = "resent";
  const headers = { "amz-sdk-invocation-id": "twice", "amz-sdk-request": "attempt=1; max=3" };
  const { json: notFound } = await served.raw("DeleteTable", { TableName }, headers, 1);
  expect(notFound).toMatchObject({ message: "Requested resource not found: Table: resent not found" });
  await served.client().createTable(tableInput(TableName));
  expect((await served.raw("DeleteTable", { TableName }, headers, 2)).json).toEqual(notFound);
  await served.client().deleteTable({ TableName });
});

test("I445: tables change while a member is down; it learns of that, and later knows them without any other", async () => {
  const gone = await served.table();
  await served.stop(3);
  await served.client(1).deleteTable({ TableName: gone });
  const TableName = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  await served.start(3);
  await served.settled();
  const { TableNames } = await served.client(3).listTables({});
  expect(TableNames).toContain(TableName);
  expect(TableNames).not.toContain(gone);
  await Promise.all(members.map((at) => served.stop(at)));
  await served.start(3);
  expect((await served.client(3).describeTable({ TableName })).Table).toMatchObject({ TableName });
  const { buckets } = (await (await served.rest("GET", "/v1/buckets", undefined, 3)).json()) as {
    buckets: { table: string }[];
  };
  expect(new Set(buckets.map(({ table }) => table))).toEqual(new Set(TableNames));
  expect(served.errors).toEqual([]);
});
