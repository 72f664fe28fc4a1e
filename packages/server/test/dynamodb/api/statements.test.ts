/** PartiQL through the JavaScript SDK. The grammar has unit tests; these are about what statements do to tables. */
import type { KeySchemaElement } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, type ExecuteStatementCommandInput } from "@aws-sdk/lib-dynamodb";
import { beforeAll, expect, test } from "vitest";
import { eventually, useServedNodes } from "../served.js";

const served = useServedNodes();
let db: DynamoDBDocument;

const keyOf = (hash: string, range: string): KeySchemaElement[] => [
  { AttributeName: hash, KeyType: "HASH" },
  { AttributeName: range, KeyType: "RANGE" },
];

beforeAll(async () => {
  const client = served.client();
  db = DynamoDBDocument.from(client);
  const Projection = { ProjectionType: "KEYS_ONLY" } as const;
  await client.createTable({
    TableName: "songs",
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [
      { AttributeName: "album", AttributeType: "S" },
      { AttributeName: "track", AttributeType: "N" },
      { AttributeName: "year", AttributeType: "N" },
    ],
    KeySchema: keyOf("album", "track"),
    LocalSecondaryIndexes: [{ IndexName: "local", KeySchema: keyOf("album", "year"), Projection }],
    GlobalSecondaryIndexes: [{ IndexName: "global", KeySchema: keyOf("year", "album"), Projection }],
  });
  const Statements = ["a", "b", "c"].flatMap((album) =>
    [1, 2, 3].map((track) => ({
      Statement: "INSERT INTO songs VALUE ?",
      Parameters: [{ album, track, year: 2000 - track, name: album + track }],
    })),
  );
  await db.batchExecuteStatement({ Statements });
});

const run = async (Statement: string, more: Partial<ExecuteStatementCommandInput> = {}): Promise<unknown> =>
  (await db.executeStatement({ Statement, ...more })).Items;
const each = (...statements: string[]) => statements.map((Statement) => ({ Statement }));

/** The names on each page. */
async function pagesOf(Statement: string, Limit: number): Promise<unknown[][]> {
  const pages: unknown[][] = [];
  let NextToken: string | undefined;
  do {
    const page = await db.executeStatement({ Statement, Limit, NextToken });
    pages.push((page.Items ?? []).map((item): unknown => item["name"]));
    NextToken = page.NextToken;
  } while (NextToken !== undefined);
  return pages;
}

test("a SELECT pages through its ranges in order, and Limit counts what is read", async () => {
  const ranges = "SELECT name FROM songs WHERE album IN ['a', 'c'] AND track >= 2 ORDER BY album DESC, track DESC";
  expect(await pagesOf(ranges, 3)).toEqual([["c3", "c2", "a3"], ["a2"]]);
  const keys = "SELECT * FROM songs WHERE album = 'b' AND (track = 3 OR track = 1)";
  expect(await pagesOf(keys, 1)).toEqual([["b1"], ["b3"]]);
  const ends = "SELECT * FROM songs WHERE album = 'b' AND (track <= 1 OR track BETWEEN 3 AND 3)";
  expect(await pagesOf(ends, 1)).toEqual([["b1"], ["b3"]]);
  expect(await pagesOf("SELECT * FROM songs WHERE album = 'a' AND album = 'b'", 1)).toEqual([[]]);
  expect(await pagesOf("SELECT * FROM songs WHERE album = 'a' AND year < 1998", 2)).toEqual([[], ["a3"]]);
  expect((await pagesOf("SELECT * FROM songs WHERE year = 1999", 2)).flat().map(String).sort()).toEqual([
    "a1",
    "b1",
    "c1",
  ]);
});

test("a page of whole keys, or of several ranges, ends with the item that passes 1 MB", async () => {
  const TableName = await served.table();
  for (const name of "abcd") await db.put({ TableName, Item: { pk: "p", sk: name, name, text: "x".repeat(400_000) } });
  const select = `SELECT name FROM "${TableName}" WHERE pk = 'p' AND sk IN ['d', 'c', 'b', 'a', 'none']`;
  expect(await pagesOf(select, 10)).toEqual([["a", "b", "c"], ["d"]]);
  const ranges = `SELECT name FROM "${TableName}" WHERE pk = 'p' AND (sk < 'c' OR sk >= 'c')`;
  expect(await pagesOf(ranges, 10)).toEqual([["a", "b", "c"], ["d"]]);
});

test("a NextToken serves only its own statement", async () => {
  const { NextToken } = await db.executeStatement({ Statement: "SELECT * FROM songs WHERE album = 'a'", Limit: 1 });
  await expect(run("SELECT * FROM songs WHERE album = 'b'", { NextToken })).rejects.toThrow("does not match request");
  await expect(run("SELECT * FROM songs", { NextToken: "bnVsbA==" })).rejects.toThrow("Invalid NextToken");
});

test("a NextToken is accepted, however long the keys in it are", async () => {
  const TableName = await served.table({
    AttributeDefinitions: ["pk", "sk", "team"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    GlobalSecondaryIndexes: [
      { IndexName: "global", KeySchema: keyOf("team", "sk"), Projection: { ProjectionType: "ALL" } },
    ],
  });
  const long = "\u0001".repeat(2048);
  await db.put({ TableName, Item: { pk: long, sk: long.slice(1024), team: long, name: "long" } });
  await eventually(async () => expect(await run(`SELECT name FROM "${TableName}".global`)).toHaveLength(1));
  expect(await pagesOf(`SELECT name FROM "${TableName}".global`, 1)).toEqual([["long"], []]);
});

test("a local index fetches what it lacks, and a global one refuses", async () => {
  expect(await pagesOf("SELECT name FROM songs.local WHERE album = 'a'", 2)).toEqual([["a3", "a2"], ["a1"]]);
  const global = "FROM songs.global WHERE year = 1998 AND album > 'b'";
  expect(await run(`SELECT * ${global}`)).toEqual([{ year: 1998, album: "c", track: 2 }]);
  await expect(run(`SELECT name ${global}`)).rejects.toThrow("does not project [name]");
  await expect(run(`SELECT * ${global} AND name = 'x'`)).rejects.toThrow("one or more filter attributes: [name]");
});

test("only a plain query of an index must keep to its attributes, and other reads filter what they fetch", async () => {
  const either = "SELECT track FROM songs.global WHERE year = 1999 AND name = 'a1' OR year = 1998 AND album = 'c'";
  expect(await run(either)).toEqual([{ track: 2 }]);
  expect(await run("SELECT track FROM songs.local WHERE album = 'a' AND year <> 1 AND name = 'a1'")).toEqual([]);
  expect(await run("SELECT name FROM songs.local WHERE name = 'b2'")).toEqual([{ name: "b2" }]);
  await expect(run("SELECT * FROM songs.global WHERE year IN [1, 2] AND name = 'x'")).rejects.toThrow("[name]");
});

test("a page that Limit has ended names its last key", async () => {
  const lastKey = async (where: string, Limit: number): Promise<unknown> =>
    (await db.executeStatement({ Statement: `SELECT name FROM songs WHERE ${where}`, Limit })).LastEvaluatedKey;
  expect(await lastKey("album = 'a'", 2)).toEqual({ album: "a", track: 2 });
  expect(await lastKey("album IN ['a', 'b'] AND track = 3", 1)).toEqual({ album: "a", track: 3 });
  expect(await lastKey("album = 'a'", 4)).toBeUndefined();
});

test("INSERT never replaces, UPDATE never creates, and the rest of a WHERE is a condition", async () => {
  const where = "WHERE album = 'w' AND track = 1";
  const insert = "INSERT INTO songs VALUE {'album': 'w', 'track': 1, 'plays': 0}";
  await expect(run(`UPDATE songs SET plays = 1 ${where}`)).rejects.toThrow("The conditional request failed");
  expect(await run(`DELETE FROM songs ${where} AND plays = 7`)).toEqual([]);
  expect(await run(insert)).toEqual([]);
  await expect(run(insert)).rejects.toHaveProperty("name", "DuplicateItemException");
  expect(await run(`UPDATE songs SET plays = plays + 2 ${where} RETURNING MODIFIED NEW *`)).toEqual([{ plays: 2 }]);
  await expect(
    run(`DELETE FROM songs ${where} AND plays = 7`, { ReturnValuesOnConditionCheckFailure: "ALL_OLD" }),
  ).rejects.toHaveProperty("Item.plays", { N: "2" });
  await expect(run("DELETE FROM songs WHERE album = 'w'")).rejects.toThrow("mandatory equality on all key attributes");
  expect(await run(`DELETE FROM songs ${where} RETURNING ALL OLD *`)).toEqual([{ album: "w", track: 1, plays: 2 }]);
});

test("a batch reports an error for each statement", async () => {
  const select = "SELECT name FROM songs WHERE album = 'a'";
  const Statements = each(
    `${select} AND track = 1`,
    `${select} AND track = 2 AND year = 1`,
    `${select} AND track = 7`,
    select,
    "SELECT * FROM gone",
  );
  const { Responses = [] } = await db.batchExecuteStatement({ Statements });
  expect(Responses.map(({ Item, Error }) => Error?.Code ?? Item)).toEqual([
    { name: "a1" },
    "ValidationError",
    undefined,
    "ValidationError",
    "ResourceNotFound",
  ]);
  const insert = "INSERT INTO songs VALUE {'album': 'a', 'track': 1}";
  expect(await db.batchExecuteStatement({ Statements: each(insert) })).toHaveProperty(
    "Responses.0.Error.Code",
    "DuplicateItem",
  );
  await expect(db.batchExecuteStatement({ Statements: each(insert, select) })).rejects.toThrow(
    "together in the same batch",
  );
  await expect(db.batchExecuteStatement({ Statements: each(insert, insert) })).rejects.toThrow("contains duplicates");
});

test("a transaction applies all its statements once, or none", async () => {
  const insert = (track: number): string => `INSERT INTO songs VALUE {'album': 't', 'track': ${track}, 'plays': 0}`;
  const select = (track: number): string => `SELECT plays FROM songs WHERE album = 't' AND track = ${track}`;
  await run(insert(1));
  await expect(
    db.executeTransaction({ TransactStatements: each(insert(2), insert(1), `EXISTS(${select(3)} AND plays = 0)`) }),
  ).rejects.toThrow("[None, DuplicateItem, ConditionalCheckFailed]");
  await expect(db.executeTransaction({ TransactStatements: each(insert(2), `EXISTS(${select(1)})`) })).rejects.toThrow(
    "TransactStatements[1]: EXISTS() must contain",
  );
  const update = "UPDATE songs SET plays = plays + 1 WHERE album = 't' AND track = 1";
  const request = { TransactStatements: each(update, insert(3)), ClientRequestToken: "once" };
  await db.executeTransaction(request);
  await db.executeTransaction(request);
  await expect(db.executeTransaction({ ...request, TransactStatements: each(update) })).rejects.toMatchObject({
    name: "IdempotentParameterMismatchException",
    message: "Specified idempotent token was used with different request parameters within the idempotency window",
  });
  const { Responses = [] } = await db.executeTransaction({ TransactStatements: each(select(1), select(2), select(3)) });
  expect(Responses.map(({ Item }) => Item)).toEqual([{ plays: 1 }, undefined, { plays: 0 }]);
  await expect(db.executeTransaction({ TransactStatements: each(update, select(2)) })).rejects.toThrow(
    "both read and write",
  );
});

test("an EXISTS may hold for a missing item, and shows no item when it fails", async () => {
  const exists = (track: number): string =>
    `EXISTS(SELECT * FROM songs WHERE album = 'a' AND track = ${track} AND name IS MISSING)`;
  await db.executeTransaction({ TransactStatements: each(exists(9)) });
  const TransactStatements = [{ Statement: exists(1), ReturnValuesOnConditionCheckFailure: "ALL_OLD" as const }];
  await expect(db.executeTransaction({ TransactStatements })).rejects.toHaveProperty("CancellationReasons", [
    { Code: "ConditionalCheckFailed", Message: "The conditional request failed" },
  ]);
});

test("paths keep their shape in a transaction, and are flat in a batch", async () => {
  await run("INSERT INTO songs VALUE {'album': 'n', 'track': 1, 'by': {'name': 'x', 'age': 1}}");
  const selects = each(`SELECT "by".name FROM songs WHERE album = 'n' AND track = 1`);
  const together = await db.executeTransaction({ TransactStatements: selects });
  expect(together.Responses).toEqual([{ Item: { by: { name: "x" } } }]);
  expect(await db.batchExecuteStatement({ Statements: selects })).toHaveProperty("Responses.0.Item", { name: "x" });
});

test.each([
  ["DELETE FROM songs WHERE album = 'a'", "mandatory equality on all key attributes"],
  ["UPDATE songs SET a = 1 WHERE album = 1 AND track = 'a'", "in table's schema: Key track"],
  ["SELECT * FROM songs WHERE album = 1 AND track = 1", "in table's schema: Key album"],
  ["INSERT INTO songs VALUE {'album': 'a'}", "Key attribute should be present in the item: Key track"],
  ["INSERT INTO songs VALUE {'album': 1, 'track': 1}", "in table's schema: Key album"],
])("%s is refused alone, and cancels a transaction", async (statement, message) => {
  await expect(run(statement)).rejects.toThrow(message);
  await expect(db.executeTransaction({ TransactStatements: each(statement) })).rejects.toThrow("[ValidationError]");
});

test.each(["SELECT *", "DELETE"])("each %s with a wrong key is a reason of the cancellation", async (verb) => {
  const tracks = ["'one'", "9", "'two'"];
  const TransactStatements = each(
    ...tracks.map((track) => `${verb} FROM songs WHERE album = 'a' AND track = ${track}`),
  );
  const misfit = { Code: "ValidationError", Message: "The provided key element does not match the schema" };
  await expect(db.executeTransaction({ TransactStatements })).rejects.toHaveProperty("CancellationReasons", [
    misfit,
    { Code: "None" },
    misfit,
  ]);
});

test.each([
  ["DELETE FROM songs WHERE album = 'a' AND track = 9 AND track = 8", "Multiple conditions on same key track."],
  ['SELECT * FROM "no songs"', "Table name should be within the length [3, 255]"],
  ["SELECT * FROM gone.ix", "Table name should be within the length [3, 255]"],
])("%s is refused", (statement, message) => expect(run(statement)).rejects.toThrow(message));

test("an index with a key of several attributes cannot be read", async () => {
  const KeySchema = [{ AttributeName: "team", KeyType: "HASH" as const }, ...keyOf("sk", "pk")];
  const TableName = await served.table({
    AttributeDefinitions: ["pk", "sk", "team"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    GlobalSecondaryIndexes: [{ IndexName: "wide", KeySchema, Projection: { ProjectionType: "ALL" } }],
  });
  await expect(run(`SELECT * FROM "${TableName}".wide`)).rejects.toThrow("multi-attribute HASH keys");
});

test("a statement that does not fit its table is neither a read nor a write of its batch", async () => {
  const where = "WHERE album = 'a' AND track = 1";
  const Statements = each(
    "SELECT * FROM gone",
    `SELECT * FROM songs.gone ${where}`,
    `UPDATE songs REMOVE track ${where}`,
  );
  expect((await db.batchExecuteStatement({ Statements })).Responses).toEqual([
    { Error: { Code: "ResourceNotFound", Message: "Requested resource not found" } },
    { Error: { Code: "ValidationError", Message: "The table does not have the specified index" } },
    {
      Error: { Code: "ValidationError", Message: expect.stringContaining("part of the key") as string },
      TableName: "songs",
    },
  ]);
});

test("the units of batches and transactions name a table as their statements do", async () => {
  const arn = (await served.client().describeTable({ TableName: "songs" })).Table?.TableArn;
  const other = await served.table();
  const metered = { ReturnConsumedCapacity: "TOTAL" } as const;
  for (const verb of ["SELECT *", "DELETE"]) {
    const statements = each(
      `${verb} FROM "${arn}" WHERE album = 'none' AND track = 1`,
      `${verb} FROM "${other}" WHERE pk = 'a' AND sk = 'b'`,
    );
    const batch = await db.batchExecuteStatement({ Statements: statements, ...metered });
    const together = await db.executeTransaction({ TransactStatements: statements, ...metered });
    for (const { ConsumedCapacity } of [batch, together])
      expect(ConsumedCapacity).toMatchObject([{ TableName: arn }, { TableName: other }]);
  }
});

test("a transaction is refused for its first wrong statement", async () => {
  const TransactStatements = each("SELECT * FROM songs", "DELETE FROM songs", "nonsense");
  await expect(db.executeTransaction({ TransactStatements })).rejects.toThrow("[0]: Select statements within");
});

test("a parameter whose exponent needs more than 32 bits is no number", async () => {
  const messageFor = async (N: string): Promise<unknown> =>
    (
      await served.raw("ExecuteStatement", {
        Statement: "SELECT * FROM songs WHERE a = ?",
        Parameters: [{ L: [{ N }] }],
      })
    ).json["message"];
  expect(await messageFor("-2E-3000000000")).toBe(
    "The parameter cannot be converted to a numeric value: -2E-3000000000",
  );
  expect(await messageFor("2e2000000000")).toContain("Number overflow");
});

test("unlike at Amazon, a page has more than ten keys, and a missing table cancels no transaction", async () => {
  expect(
    await pagesOf("SELECT name FROM songs WHERE album IN ['a', 'b', 'c'] AND track IN [0, 1, 2, 3]", 20),
  ).toHaveLength(1);
  const refused = db.executeTransaction({ TransactStatements: each("DELETE FROM gone WHERE a = 1") });
  await expect(refused).rejects.toHaveProperty("name", "ResourceNotFoundException");
});
