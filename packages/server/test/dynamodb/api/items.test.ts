// tier: more
/** The operations on items, as their clients see them. */
import { describe, expect, it } from "vitest";
import { decodeItem, encodeItem } from "../../../src/dynamodb/model/items/stored.js";
import { FirstInIndex } from "../../../src/dynamodb/model/pages/first-in-index.js";
import { Page } from "../../../src/dynamodb/model/pages/page.js";
import { selectionOf } from "../../../src/dynamodb/model/pages/selection.js";
import type { GlobalIndex, Index } from "../../../src/dynamodb/model/table.js";
import { adding, at, N, S, VirtualTables } from "../virtual-tables.js";

const tables = new VirtualTables();
const call = tables.call.bind(tables);
const pk = { name: "pk", type: "S" } as const;
const byOwner: GlobalIndex = {
  name: "byOwner",
  id: "1",
  status: "ACTIVE",
  capacity: {},
  key: { hash: [{ name: "holder", type: "S" }], range: [] },
  projection: { type: "INCLUDE", attributes: ["shown"] },
};
const byRank: Index = {
  name: "byRank",
  key: { hash: [pk], range: [{ name: "score", type: "N" }] },
  projection: { type: "ALL", attributes: [] },
};
tables.define("plain");
tables.define("other");
tables.define("indexed", {
  key: { hash: [pk], range: [{ name: "sk", type: "N" }] },
  globalIndexes: [byOwner],
  localIndexes: [byRank],
});

const invalid = (text: string): object => ({ error: "ValidationException", message: expect.stringContaining(text) });
const itemOf = async (table: string, key: string): Promise<unknown> => (await call("GetItem", at(table, key)))["Item"];
const setting = (UpdateExpression: string, value: object): object => ({
  UpdateExpression,
  ExpressionAttributeValues: { ":v": value },
});

describe("single calls", () => {
  it("return what was asked for, and nothing where there is nothing", async () => {
    const Item = { pk: S("a"), m: { M: { x: N(1), y: N(2) } } };
    const change = (ReturnValues: string, n: number): Promise<unknown> =>
      call("UpdateItem", { ...at("plain", "a"), ...setting("SET m.x = :v", N(n)), ReturnValues }, { at: "n2" });
    expect(await call("PutItem", { TableName: "plain", Item, ReturnValues: "ALL_OLD" })).toEqual({});
    expect(await change("ALL_OLD", 3)).toEqual({ Attributes: Item });
    expect(await change("UPDATED_OLD", 4)).toEqual({ Attributes: { m: { M: { x: N(3) } } } });
    expect(await change("UPDATED_NEW", 5)).toEqual({ Attributes: { m: { M: { x: N(5) } } } });
    expect(await change("ALL_NEW", 1)).toEqual({ Attributes: Item });
    expect(await call("GetItem", { ...at("plain", "a"), ProjectionExpression: "z" }, { at: "n3" })).toEqual({
      Item: {},
    });
    expect(await call("DeleteItem", { ...at("plain", "a"), ReturnValues: "ALL_OLD" })).toEqual({ Attributes: Item });
    expect(await call("DeleteItem", { ...at("plain", "a"), ReturnValues: "ALL_OLD" })).toEqual({});
    expect(await call("GetItem", at("plain", "a"))).toEqual({});
  });

  it("create an item by an update, unless that only removes", async () => {
    await call("UpdateItem", { ...at("plain", "b"), UpdateExpression: "REMOVE x, y.z" });
    expect(await itemOf("plain", "b")).toBeUndefined();
    await call("UpdateItem", at("plain", "b"));
    expect(await itemOf("plain", "b")).toEqual({ pk: S("b") });
  });

  it("I466: write nothing when the condition or the update fails", async () => {
    const Item = { pk: S("c"), n: S("text") };
    const put = { TableName: "plain", Item, ConditionExpression: "attribute_not_exists(pk)" };
    await call("PutItem", put);
    const failed = { error: "ConditionalCheckFailedException", message: "The conditional request failed" };
    for (const node of ["n1", "n2", "n3"]) {
      expect(await call("PutItem", { ...put, Item: { pk: S("c") } }, { at: node })).toEqual(failed);
      const shown = await call("PutItem", { ...put, ReturnValuesOnConditionCheckFailure: "ALL_OLD" }, { at: node });
      expect(shown).toEqual({ ...failed, Item });
      expect(await call("UpdateItem", adding("plain", "c"), { at: node })).toEqual(invalid("incorrect data type"));
    }
    expect(await itemOf("plain", "c")).toEqual(Item);
  });

  it("take an item of 400 KB, and not a byte more", async () => {
    const Item = { pk: S("d"), v: S("x".repeat(409_600 - 4)) };
    expect(await call("PutItem", { TableName: "plain", Item })).toEqual({});
    expect(await call("PutItem", { TableName: "plain", Item: { ...Item, pk: S("dd") } })).toEqual(
      invalid("Item size has"),
    );
    expect(await call("UpdateItem", adding("plain", "d"))).toEqual(invalid("Item size to update"));
    const unused = { ...at("plain", "d"), ...setting("SET v = if_not_exists(v, :v)", S("x".repeat(409_600))) };
    expect(await call("UpdateItem", { ...unused, ConditionExpression: "a = b" })).toEqual(
      invalid("Item size to update"),
    );
  });

  it("do not count an item's entry in a local index towards its size", async () => {
    const Key = { pk: S("wide"), sk: N(1) };
    const Item = { ...Key, score: N(1), v: S("x".repeat(300_000)) };
    expect(await call("PutItem", { TableName: "indexed", Item })).toEqual({});
    await call("DeleteItem", { TableName: "indexed", Key });
  });

  it("refuse an item that is small only until its numbers are written out", async () => {
    const v = { NS: Array.from({ length: 34_000 }, (_, n) => `${n}e121`) };
    expect(await call("PutItem", { TableName: "plain", Item: { pk: S("e"), v } })).toEqual(invalid("written out"));
  });

  const Key = { pk: S("k"), sk: N(1) };
  const failing = { ConditionExpression: "attribute_exists(pk)" };
  it.each<[string, object, string]>([
    ["GetItem", { Key: { pk: S("k") } }, "does not match the schema"],
    ["GetItem", { Key: { ...Key, more: N(1) } }, "does not match the schema"],
    ["DeleteItem", { Key: { ...Key, pk: S("") } }, "empty string value. Key: pk"],
    ["DeleteItem", { Key, ReturnValues: "ALL_NEW" }, "ALL_OLD or NONE"],
    ["PutItem", { Item: { pk: S("k") } }, "Missing the key sk in the item"],
    ["PutItem", { Item: { ...Key, sk: S("1") } }, "Type mismatch for key sk expected: N actual: S"],
    ["PutItem", { Item: { ...Key, holder: N(1) } }, "Index Key holder Expected: S Actual: N IndexName: byOwner"],
    ["PutItem", { Item: { ...Key, holder: S("") } }, "IndexName: byOwner, IndexKey: holder"],
    [
      "PutItem",
      { Item: { ...Key, holder: S("é".repeat(1025)) } },
      "2050 bytes Max Size: 2048 bytes IndexName: byOwner",
    ],
    ["UpdateItem", { Key, ...setting("SET sk = :v", N(2)) }, "Cannot update attribute sk"],
    ["UpdateItem", { Key, ...setting("SET holder = :v", S("")) }, "attempted to update a secondary index key"],
    ["UpdateItem", { Key, UpdateExpression: "SET score = pk" }, "secondary index key to unsupported type"],
    ["UpdateItem", { Key, ...setting("DELETE holder :v", { SS: ["a"] }) }, "Index Key holder Expected: S Actual: SS"],
    ["UpdateItem", { Key, ...setting("ADD holder :v", N(1)), ...failing }, "Index Key holder Expected: S Actual: N"],
    ["UpdateItem", { Key, ...setting("SET holder = :v + :v", N(1)), ...failing }, "holder Expected: S Actual: N"],
    ["UpdateItem", { Key, UpdateExpression: "SET score = list_append(a, b)" }, "score Expected: N Actual: L"],
  ])("I467: %s refuses %j", async (operation, request, text) => {
    expect(await call(operation, { TableName: "indexed", ...request })).toEqual(invalid(text));
  });

  it("I467: an index leaves out older items whose value could not be its key", async () => {
    tables.define("grown");
    const holders = [S("x".repeat(2048)), S("x".repeat(2049)), S("\ud800"), S(""), N(1)];
    for (const [n, holder] of holders.entries())
      await call("PutItem", { TableName: "grown", Item: { pk: S(`${n}`), holder } });
    tables.define("grown", { globalIndexes: [byOwner] });
    const { Items } = await call("Scan", { TableName: "grown", IndexName: "byOwner" });
    expect(Items).toEqual([{ pk: S("0"), holder: holders[0] }]);
    expect(await call("UpdateItem", adding("grown", "1"))).toEqual({});
  });

  it("the scan of a local index can end a page at an item that the index lacks", async () => {
    const page = new Page(selectionOf(tables.catalog.find("indexed")!, { indexName: "byRank", isConsistent: false }));
    page.add(encodeItem(Key));
    expect([page.scannedCount, page.shown]).toEqual([0, []]);
    const next = await call("Scan", { TableName: "indexed", IndexName: "byRank", ExclusiveStartKey: page.lastKey });
    expect([page.lastKey, next]).toMatchObject([Key, { Count: 0 }]);
  });

  it("a page of an index ends when it has read 256 MB of items", () => {
    const page = new Page(selectionOf(tables.catalog.find("indexed")!, { indexName: "byRank", isConsistent: false }));
    const stored = encodeItem(Key);
    for (let kb = 1; kb < 256 * 1024; kb++) page.add(stored);
    expect(page.room).toBe(Infinity);
    page.add(stored);
    expect(page.room).toBe(0);
  });

  it("a consistent query of a local index keeps only the entries in memory, unless it fetches", () => {
    const index: Index = { ...byRank, projection: { type: "KEYS_ONLY", attributes: [] } };
    const table = { ...tables.catalog.find("indexed")!, localIndexes: [index] };
    const entry = { ...Key, score: N(1) };
    const item = { ...entry, text: S("not projected") };
    const kept = [false, true].map((isWhole) => {
      const selection = selectionOf(table, { indexName: "byRank", isConsistent: true, isWhole });
      const first = new FirstInIndex(selection, index, { hash: [Key.pk], equal: [] });
      first.offer([encodeItem(item)]);
      return first.items.map(decodeItem);
    });
    expect(kept).toEqual([[entry], [item]]);
  });

  it("count the units of the table, and of each index whose entry changes", async () => {
    const metered = { TableName: "indexed", Key: { pk: S("u"), sk: N("1.0") }, ReturnConsumedCapacity: "INDEXES" };
    const units = async (operation: string, more: object = {}): Promise<unknown> =>
      (await call(operation, { ...metered, ...more }))["ConsumedCapacity"];
    const of = (table: number, global = 0, local = 0): object => ({
      TableName: "indexed",
      CapacityUnits: table + global + local,
      Table: { CapacityUnits: table },
      ...(global > 0 && { GlobalSecondaryIndexes: { byOwner: { CapacityUnits: global } } }),
      ...(local > 0 && { LocalSecondaryIndexes: { byRank: { CapacityUnits: local } } }),
    });
    const Item = { pk: S("u"), sk: N(1), holder: S("a"), filler: S("x".repeat(5000)) };
    expect(await units("PutItem", { Item })).toEqual(of(5, 1));
    expect(await units("UpdateItem", setting("SET score = :v", N(1)))).toEqual(of(5, 0, 5));
    expect(await units("UpdateItem", setting("SET holder = :v REMOVE filler", S("b")))).toEqual(of(5, 2, 5));
    expect(await units("GetItem")).toEqual(of(0.5));
    expect(await units("GetItem", { ConsistentRead: true })).toEqual(of(1));
    const deleted = await call("DeleteItem", { ...metered, ReturnItemCollectionMetrics: "SIZE" });
    const ItemCollectionMetrics = { ItemCollectionKey: { pk: S("u") }, SizeEstimateRangeGB: [0, 1] };
    expect(deleted).toEqual({ ConsumedCapacity: of(1, 1, 1), ItemCollectionMetrics });
  });
});

describe("batches", () => {
  const put = (key: string, more = {}): object => ({ PutRequest: { Item: { pk: S(key), ...more } } });

  it("write and read over several tables", async () => {
    const RequestItems = { plain: [put("b1"), { DeleteRequest: { Key: { pk: S("b2") } } }], other: [put("b1")] };
    const ConsumedCapacity = [
      { TableName: "plain", CapacityUnits: 2 },
      { TableName: "other", CapacityUnits: 1 },
    ];
    const written = await call("BatchWriteItem", { RequestItems, ReturnConsumedCapacity: "TOTAL" });
    expect(written).toEqual({ UnprocessedItems: {}, ConsumedCapacity });
    const asked = { plain: { Keys: [{ pk: S("b1") }, { pk: S("b2") }] }, other: { Keys: [{ pk: S("b2") }] } };
    const Responses = { plain: [{ pk: S("b1") }], other: [] };
    expect(await call("BatchGetItem", { RequestItems: asked })).toEqual({ Responses, UnprocessedKeys: {} });
  });

  it("list the units in the order of a batch's statements, whichever ends first", async () => {
    for (const names of [
      ["plain", "other"],
      ["other", "plain"],
    ]) {
      // Unlike a delete of a missing item, an insert has to write.
      const Statements = [
        { Statement: `INSERT INTO ${names[0]} VALUE {'pk': 'slow'}` },
        { Statement: `DELETE FROM ${names[1]} WHERE pk = 'quick'` },
      ];
      const { ConsumedCapacity } = await call("BatchExecuteStatement", { Statements, ReturnConsumedCapacity: "TOTAL" });
      expect(ConsumedCapacity).toEqual(names.map((TableName) => ({ TableName, CapacityUnits: 1 })));
    }
  });

  it("have empty collection metrics without a local index, as transactions do", async () => {
    const asking = { ReturnItemCollectionMetrics: "SIZE" };
    const batch = await call("BatchWriteItem", { RequestItems: { plain: [put("b3")] }, ...asking });
    const together = await call("TransactWriteItems", { TransactItems: [{ Delete: at("plain", "b3") }], ...asking });
    expect([batch["ItemCollectionMetrics"], together["ItemCollectionMetrics"]]).toEqual([{}, {}]);
  });

  it("list collection metrics under a table's ARN if the request has it, as transactions do", async () => {
    const TableArn = "arn:aws:dynamodb:local:000000000000:table/indexed";
    const asking = { ReturnItemCollectionMetrics: "SIZE" };
    const Key = { pk: S("arn"), sk: N(1) };
    const batch = await call("BatchWriteItem", { RequestItems: { [TableArn]: [put("arn", Key)] }, ...asking });
    const TransactItems = [{ Delete: { TableName: TableArn, Key } }];
    const together = await call("TransactWriteItems", { TransactItems, ...asking });
    const metrics = { [TableArn]: [{ ItemCollectionKey: { pk: S("arn") }, SizeEstimateRangeGB: [0, 1] }] };
    expect([batch["ItemCollectionMetrics"], together["ItemCollectionMetrics"]]).toEqual([metrics, metrics]);
  });

  it("are checked whole before anything is written", async () => {
    const many = Array.from({ length: 25 }, (_, n) => put(`n${n}`));
    const refused = (other: object[]): Promise<unknown> =>
      call("BatchWriteItem", { RequestItems: { plain: [put("first")], other } });
    expect(await refused([put("x"), put("x")])).toEqual(invalid("contains duplicates"));
    expect(await refused([put("x", { pk: N(1) })])).toEqual(invalid("does not match the schema"));
    expect(await refused(many)).toEqual(invalid("Too many items"));
    expect(await itemOf("plain", "first")).toBeUndefined();
  });

  it("refuse too few keys, and projections of both kinds", async () => {
    const Keys = [{ pk: S("b1") }];
    const reading = (other: object): Promise<unknown> =>
      call("BatchGetItem", { RequestItems: { plain: { Keys, AttributesToGet: ["a"] }, other } });
    expect(await reading({ Keys: [] })).toEqual(invalid("Value at 'RequestItems.other.member.Keys' failed"));
    expect(await reading({ Keys, ProjectionExpression: "a" })).toEqual(invalid("Can not use both"));
  });

  it("leave the keys beyond 16 MB unprocessed", async () => {
    const Keys = Array.from({ length: 42 }, (_, n) => ({ pk: S(`large${n}`) }));
    const v = S("x".repeat(409_000));
    await tables.wait(
      Promise.all(Keys.map((key) => tables.begin("PutItem", { TableName: "other", Item: { ...key, v } }))),
    );
    const { UnprocessedKeys } = await call("BatchGetItem", { RequestItems: { other: { Keys, ConsistentRead: true } } });
    expect(UnprocessedKeys).toEqual({ other: { Keys: Keys.slice(41), ConsistentRead: true } });
    const reading = (count: number): Promise<unknown> =>
      call("TransactGetItems", {
        TransactItems: Keys.slice(0, count).map((Key) => ({ Get: { TableName: "other", Key } })),
      });
    expect(await reading(10)).toHaveProperty("Responses.length", 10);
    expect(await reading(11)).toEqual(invalid("Payload in response is too large."));
    // A write counts what it brings, and not the items that it changes.
    const TransactItems = Keys.slice(0, 11).map(({ pk }) => ({ Update: adding("other", pk.S) }));
    expect(await call("TransactWriteItems", { TransactItems })).toEqual({});
  });
});

describe("transactions", () => {
  const exists = { ConditionExpression: "attribute_exists(pk)" };
  const codesOf = (answer: Record<string, unknown>): unknown =>
    (answer["CancellationReasons"] as { Code: string }[] | undefined)?.map(({ Code }) => Code);

  it("I468: give a reason for each action, and write nothing", async () => {
    const Item = { pk: S("t1"), n: S("text") };
    await call("PutItem", { TableName: "plain", Item });
    await call("PutItem", { TableName: "other", Item });
    const isNew = { ConditionExpression: "attribute_not_exists(pk)", ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    const TransactItems = [
      { Put: { TableName: "plain", Item: { pk: S("t2") } } },
      { Delete: { ...at("other", "t1"), ...isNew } },
      { Update: adding("plain", "t1") },
      { ConditionCheck: { ...at("other", "t2"), ...exists } },
    ];
    const failed = { Code: "ConditionalCheckFailed", Message: "The conditional request failed" };
    expect(await call("TransactWriteItems", { TransactItems })).toEqual({
      error: "TransactionCanceledException",
      message: expect.stringContaining("[None, ConditionalCheckFailed, ValidationError, ConditionalCheckFailed]"),
      CancellationReasons: [
        { Code: "None" },
        { ...failed, Item },
        { Code: "ValidationError", Message: expect.stringContaining("incorrect data type") },
        failed,
      ],
    });
    const gets = [at("plain", "t2"), at("other", "t1"), { ...at("plain", "t1"), ProjectionExpression: "z" }].map(
      (Get) => ({ Get }),
    );
    expect(await call("TransactGetItems", { TransactItems: gets })).toEqual({ Responses: [{}, { Item }, {}] });
  });

  it("keep at most 8 MB of the items that are shown for failed conditions", async () => {
    // JSON takes six bytes for each of these characters.
    const items = ["s1", "s2", "s3", "s4"].map((key) => ({ pk: S(key), v: S("\u0001".repeat(400_000)) }));
    for (const Item of items) await call("PutItem", { TableName: "plain", Item });
    const isNew = { ConditionExpression: "attribute_not_exists(pk)", ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    const TransactItems = [
      ...items.map(({ pk }) => ({ Delete: { ...at("plain", pk.S), ...isNew } })),
      { ConditionCheck: { ...at("plain", "s5"), ...exists } },
    ];
    const reasons = (await call("TransactWriteItems", { TransactItems }))["CancellationReasons"] as object[];
    expect(reasons.map((reason) => "Item" in reason)).toEqual([true, true, true, false, false]);
    expect(reasons.slice(3)).toEqual([
      { Code: "ValidationError", Message: "Payload in response is too large." },
      { Code: "ConditionalCheckFailed", Message: "The conditional request failed" },
    ]);
  });

  it("tell plain errors from keys that do not fit", async () => {
    const beside = (Delete: object): Promise<Record<string, unknown>> =>
      call("TransactWriteItems", { TransactItems: [{ Update: adding("plain", "t3") }, { Delete }] });
    expect(await beside(at("plain", "t3"))).toEqual(invalid("multiple operations on one item"));
    expect(await beside(at("plain", ""))).toEqual(invalid("empty string value"));
    expect(await beside(at("missing", "t3"))).toMatchObject({ error: "ResourceNotFoundException" });
    expect(codesOf(await beside(at("indexed", "t3")))).toEqual(["None", "ValidationError"]);
    const TransactItems = [
      { Update: { ...at("plain", "t3"), UpdateExpression: "REMOVE pk" } },
      { Delete: at("indexed", "t3") },
    ];
    expect(codesOf(await call("TransactWriteItems", { TransactItems }))).toEqual(["ValidationError", "None"]);
  });

  it("count the values of their conditions towards the 4 MB, at each use", async () => {
    const comparing = (count: number): Promise<unknown> =>
      call("TransactWriteItems", {
        TransactItems: Array.from({ length: count }, (_, n) => ({
          ConditionCheck: {
            ...at("plain", `c${n}`),
            ConditionExpression: "a <> :v AND NOT b IN (:v, :v)",
            ExpressionAttributeValues: { ":v": S("x".repeat(400_000)) },
          },
        })),
      });
    expect(await comparing(3)).toEqual({});
    expect(await comparing(4)).toEqual(invalid("cannot exceed 4MB. Payload Size: 4800016"));
  });

  it("refuse an empty action, and a put's condition before its size", async () => {
    const only = (action: object): Promise<unknown> => call("TransactWriteItems", { TransactItems: [action] });
    expect(await only({})).toEqual(invalid("TransactWriteRequest should contain Delete or Put or Update request"));
    const Put = { TableName: "plain", Item: { pk: S("t6"), v: S("x".repeat(409_600)) }, ConditionExpression: "(" };
    expect(await only({ Put })).toEqual(invalid("Invalid ConditionExpression"));
  });

  it("are cancelled by a key that is too long, which a batch refuses in the same words", async () => {
    const TableName = "plain";
    const Key = { pk: S("x".repeat(2049)) };
    const text = "Size of hashkey has exceeded";
    const CancellationReasons = [{ Code: "ValidationError", Message: expect.stringContaining(text) }];
    for (const [operation, action] of [
      ["TransactWriteItems", { Put: { TableName, Item: Key } }],
      ["TransactWriteItems", { Delete: { TableName, Key } }],
      ["TransactGetItems", { Get: { TableName, Key } }],
    ] as const) {
      expect(await call(operation, { TransactItems: [action] })).toMatchObject({ CancellationReasons });
    }
    const RequestItems = { plain: [{ PutRequest: { Item: Key } }] };
    expect(await call("BatchWriteItem", { RequestItems })).toEqual(invalid(text));
  });

  it("I469: take effect once for a token, which a cancellation does not use up", async () => {
    const TransactItems = [{ Update: adding("plain", "t4") }, { ConditionCheck: { ...at("plain", "t5"), ...exists } }];
    const request = { TransactItems, ClientRequestToken: "order-1", ReturnConsumedCapacity: "TOTAL" };
    const send = (id: string, node: string, attempt = 1): Promise<Record<string, unknown>> =>
      call("TransactWriteItems", request, { id, at: node, attempt });
    const cancelled = await send("first", "n1");
    expect(codesOf(cancelled)).toEqual(["None", "ConditionalCheckFailed"]);
    await call("UpdateItem", at("plain", "t5"));
    expect(await send("first", "n2", 2)).toEqual(cancelled);
    const charged = (kind: string): object => ({
      ConsumedCapacity: [{ TableName: "plain", CapacityUnits: 4, [kind]: 4 }],
    });
    expect(await send("second", "n3")).toEqual(charged("WriteCapacityUnits"));
    expect(await send("second", "n1", 2)).toEqual(charged("WriteCapacityUnits"));
    expect(await send("third", "n2")).toEqual(charged("ReadCapacityUnits"));
    const changed = await call("TransactWriteItems", { ...request, TransactItems: TransactItems.slice(0, 1) });
    expect(changed).toMatchObject({ error: "IdempotentParameterMismatchException" });
    expect(await call("TransactWriteItems", { ...request, ReturnConsumedCapacity: "NONE" })).toEqual(changed);
    expect(await itemOf("plain", "t4")).toEqual({ pk: S("t4"), n: N(1) });
  });

  it("I469: are the same request for a token, also if their table was created again", async () => {
    const request = { TransactItems: [{ Update: adding("again", "a") }], ClientRequestToken: "order-2" };
    for (const id of ["first", "second"]) {
      tables.define("again", { id });
      expect(await call("TransactWriteItems", request)).toEqual({});
    }
    expect(await itemOf("again", "a")).toEqual({ pk: S("a"), n: N(1) });
  });

  it("I468: wait for each other and for single writes, and are read at one moment", async () => {
    const transfer = { TransactItems: [{ Update: adding("plain", "from", -1) }, { Update: adding("other", "to") }] };
    const both = { TransactItems: [{ Get: at("plain", "from") }, { Get: at("other", "to") }] };
    const sums: number[] = [];
    const client = async (node: string): Promise<void> => {
      for (let round = 0; round < 3; round++) {
        expect(await tables.begin("TransactWriteItems", transfer, { at: node })).toEqual({});
        expect(await tables.begin("UpdateItem", adding("other", "to", 0), { at: node })).toEqual({});
        const { Responses } = await tables.begin("TransactGetItems", both, { at: node });
        sums.push((Responses as { Item: { n: { N: string } } }[]).reduce((sum, { Item }) => sum + Number(Item.n.N), 0));
      }
    };
    await tables.wait(Promise.all(["n1", "n2", "n3", "n1", "n2", "n3"].map(client)));
    expect([new Set(sums), await itemOf("other", "to")]).toEqual([new Set([0]), { pk: S("to"), n: N(18) }]);
  });
});
