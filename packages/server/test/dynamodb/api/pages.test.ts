// tier: more
/** Query and Scan on four members: against a sorted list of the items, and at their limits. */
import type { AttributeValue, CreateTableInput, QueryInput, ScanInput } from "@aws-sdk/client-dynamodb";
import { Rng } from "@kvorum/core";
import { beforeAll, describe, expect, test } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { eventually, useServedNodes } from "../served.js";

type Item = Record<string, AttributeValue>;
type Type = "S" | "N" | "B";

const served = useServedNodes({ count: 4 });

const keys = (hash: string[], range: string[]) => [
  ...hash.map((AttributeName) => ({ AttributeName, KeyType: "HASH" as const })),
  ...range.map((AttributeName) => ({ AttributeName, KeyType: "RANGE" as const })),
];
const defined = (types: Record<string, Type>) =>
  Object.entries(types).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));

/** Each list is in DynamoDB's order, which for strings is not JavaScript's. */
const ordered: Record<Type, AttributeValue[]> = {
  S: ["\0", "a", "a\0", "a\0b", "aa", "b", "é", "\uffff", "😀"].map((S) => ({ S })),
  N: ["-100", "-2.5", "-2", "0", "0.001", "2", "10", "10.5", `1${"0".repeat(40)}`].map((N) => ({ N })),
  B: [[0], [0, 0], [0, 255], [1], [127], [128], [255], [255, 0], [255, 255]].map((B) => ({ B: Uint8Array.from(B) })),
};
const textOf = (value: AttributeValue): string => value.S ?? value.N ?? Buffer.from(value.B!).toString("latin1");
const rankOf = (type: Type, value: AttributeValue): number =>
  ordered[type].findIndex((each) => textOf(each) === textOf(value));

async function allPages(operation: "query" | "scan", input: QueryInput & ScanInput): Promise<Item[]> {
  const items: Item[] = [];
  for (let at = 0, ExclusiveStartKey: Item | undefined; at === 0 || ExclusiveStartKey !== undefined; at++) {
    const page = await clients[at % 4]![operation]({ ...input, ExclusiveStartKey });
    expect(page.LastEvaluatedKey !== undefined).toBe(page.ScannedCount === input.Limit);
    items.push(...page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  }
  return items;
}

const clients: ReturnType<typeof served.client>[] = [];
beforeAll(() => void clients.push(...[0, 1, 2, 3].map((at) => served.client(at))));

describe.each([
  ["S", "N", "consistent"],
  ["N", "B", "consistent"],
  ["B", "S", "available"],
] as const)("sort keys of type %s, index keys of type %s, %s", (sortType, rankType, writes) => {
  const rng = new Rng(sortType.charCodeAt(0));
  const pick = <T>(list: readonly T[]): T => list[rng.below(list.length)]!;
  const items: Item[] = [];
  let TableName: string;

  beforeAll(async () => {
    const Projection = { ProjectionType: "ALL" } as const;
    TableName = await served.table({
      AttributeDefinitions: defined({ pk: "S", sk: sortType, team: "S", rank: rankType }),
      LocalSecondaryIndexes: [{ IndexName: "local", KeySchema: keys(["pk"], ["rank"]), Projection }],
      GlobalSecondaryIndexes: [{ IndexName: "global", KeySchema: keys(["team"], ["rank"]), Projection }],
      Tags: [{ Key: "kvorum:writes", Value: writes }],
    });
    const write = async (key: Item): Promise<void> => {
      let item: Item | undefined;
      // Overwrites move an item within the indexes, or out of them.
      for (let left = 3; left > 0; left--) {
        item = { ...key, team: { S: pick(["x", "y"]) }, ...(rng.below(5) > 0 && { rank: pick(ordered[rankType]) }) };
        if (rng.below(6) === 0) item = undefined;
        await (item
          ? pick(clients).putItem({ TableName, Item: item })
          : pick(clients).deleteItem({ TableName, Key: key }));
      }
      if (item) items.push(item);
    };
    await Promise.all(["a", "b", "c"].flatMap((S) => ordered[sortType].map((sk) => write({ pk: { S }, sk }))));
  });

  test("a query gives the items of its range in order, with any page size and in both directions", async () => {
    for (let round = 0; round < count(40, 1_000); round++) {
      const IndexName = pick([undefined, "local", "global"]);
      const [hash, value] = IndexName === "global" ? ["team", pick(["x", "y"])] : ["pk", pick(["a", "b", "none"])];
      const [sort, type] = IndexName === undefined ? ["sk", sortType] : ["rank", rankType];
      const [low, high] = [rng.below(9), rng.below(9)].sort((a, b) => a - b) as [number, number];
      const bound = ordered[type][low]!;
      const conditions: [string, (rank: number, own: AttributeValue) => boolean][] = [
        ["", () => true],
        ["#s = :low", (rank) => rank === low],
        ["#s < :low", (rank) => rank < low],
        ["#s <= :low", (rank) => rank <= low],
        [":low < #s", (rank) => rank > low],
        ["#s >= :low", (rank) => rank >= low],
        ["#s BETWEEN :low AND :high", (rank) => rank >= low && rank <= high],
        ["begins_with(#s, :low)", (_, own) => textOf(own).startsWith(textOf(bound))],
      ];
      const [condition, holds] = pick(type === "N" ? conditions.slice(0, -1) : conditions);
      const input = {
        TableName,
        IndexName,
        Limit: pick([1, 2, 5, 100]),
        ScanIndexForward: pick([true, false]),
        ConsistentRead: IndexName !== "global" && writes === "consistent" && pick([true, false]),
        KeyConditionExpression: `#h = :h${condition && ` AND ${condition}`}`,
        ExpressionAttributeNames: { "#h": hash, ...(condition && { "#s": sort }) },
        ExpressionAttributeValues: {
          ":h": { S: value },
          ...(condition && { ":low": bound }),
          ...(condition.includes(":high") && { ":high": ordered[type][high]! }),
        },
      };
      const ranks = (list: Item[]) => list.map((item) => rankOf(type, item[sort]!));
      const wanted = items.filter(
        (item) => item[hash]?.S === value && item[sort] && holds(rankOf(type, item[sort]), item[sort]),
      );
      const compare = async (): Promise<void> => {
        const found = await allPages("query", input);
        expect(new Set(found), JSON.stringify(input)).toEqual(new Set(wanted));
        expect(ranks(found)).toEqual(ranks(wanted).sort((a, b) => (input.ScanIndexForward ? a - b : b - a)));
      };
      // Only an index may be late.
      await (IndexName === undefined || input.ConsistentRead ? compare() : eventually(compare));
    }
  });

  test.each([undefined, "local", "global"])("the segments of a scan of %s have each item once", async (IndexName) => {
    const wanted = items.filter(({ rank }) => IndexName === undefined || rank !== undefined);
    for (const TotalSegments of [1, 3]) {
      await eventually(async () => {
        const segments = Array.from({ length: TotalSegments }, (_, Segment) =>
          allPages("scan", { TableName, IndexName, Segment, TotalSegments, Limit: 4 }),
        );
        const found = (await Promise.all(segments)).flat();
        expect(found).toHaveLength(wanted.length);
        expect(new Set(found)).toEqual(new Set(wanted));
      });
    }
  });
});

describe("limits, projections and refusals", () => {
  const indexes: Partial<CreateTableInput> = {
    AttributeDefinitions: defined({ pk: "S", sk: "S", rank: "N", team: "S" }),
    LocalSecondaryIndexes: [
      { IndexName: "local", KeySchema: keys(["pk"], ["rank"]), Projection: { ProjectionType: "KEYS_ONLY" } },
    ],
    GlobalSecondaryIndexes: [
      {
        IndexName: "global",
        KeySchema: keys(["team", "pk"], ["rank", "sk"]),
        Projection: { ProjectionType: "INCLUDE", NonKeyAttributes: ["note"] },
      },
    ],
  };
  const keyOf = (n: number) => ({ pk: { S: "a" }, sk: { S: `${n}` } });
  const entryOf = (n: number) => ({ ...keyOf(n), rank: { N: `${10 - n}` } });
  const ofA = { KeyConditionExpression: "pk = :a", ExpressionAttributeValues: { ":a": { S: "a" } } };
  let TableName: string;
  const query = (more: Partial<QueryInput>) => clients[1]!.query({ TableName, ...ofA, ...more });

  beforeAll(async () => {
    TableName = await served.table(indexes);
    for (let n = 1; n <= 5; n++) {
      const Item = { ...entryOf(n), team: { S: "x" }, note: { S: `note ${n}` }, text: { S: "t".repeat(300_000) } };
      await clients[0]!.putItem({ TableName, Item });
    }
  });

  test("a page ends with the item that passes 1 MB, also if the filter leaves nothing of it", async () => {
    const filtered = await query({ FilterExpression: "attribute_exists(other_one)", ReturnConsumedCapacity: "TOTAL" });
    expect(filtered).toMatchObject({ Items: [], Count: 0, ScannedCount: 4, LastEvaluatedKey: keyOf(4) });
    expect(filtered.ConsumedCapacity).toEqual({ TableName, CapacityUnits: 146.5 });
    expect(await clients[2]!.scan({ TableName })).toMatchObject({ Count: 4, LastEvaluatedKey: keyOf(4) });
    const counted = await query({ Select: "COUNT", ExclusiveStartKey: { ...keyOf(3), sk: { S: "35" } } });
    expect([counted.Count, counted.Items, counted.LastEvaluatedKey]).toEqual([2, undefined, undefined]);
  });

  test("a local index shows its entries, and fetches the rest on request", async () => {
    const local = { IndexName: "local", ConsistentRead: true, ReturnConsumedCapacity: "INDEXES" } as const;
    const entries = await query(local);
    expect(entries.Items).toEqual([5, 4, 3, 2, 1].map(entryOf));
    expect(entries.ConsumedCapacity).toMatchObject({ CapacityUnits: 1, Table: { CapacityUnits: 0 } });
    const fetched = await query({ ...local, ProjectionExpression: "note", Limit: 1 });
    expect(fetched).toMatchObject({ Items: [{ note: { S: "note 5" } }], LastEvaluatedKey: entryOf(5) });
    expect(fetched.ConsumedCapacity).toMatchObject({ CapacityUnits: 75, Table: { CapacityUnits: 74 } });
    const filtered = await clients[0]!.scan({ TableName, ...local, FilterExpression: "attribute_exists(note)" });
    expect(filtered).toMatchObject({ Count: 0, ScannedCount: 5 });
  });

  test("the items that a local index fetches count towards the page's 1 MB", async () => {
    const local = { TableName, IndexName: "local", ConsistentRead: true, ProjectionExpression: "note" };
    expect(await query(local)).toMatchObject({ Count: 4, LastEvaluatedKey: entryOf(2) });
    expect(await clients[0]!.scan(local)).toMatchObject({ Count: 4, LastEvaluatedKey: entryOf(4) });
    const Statement = `SELECT note FROM "${TableName}"."local" WHERE pk = 'a'`;
    const { Items, NextToken } = await clients[0]!.executeStatement({ Statement, ConsistentRead: true });
    expect([Items?.length, typeof NextToken]).toEqual([4, "string"]);
  });

  test("a global index takes several attributes in each part of its key", async () => {
    const { Items } = await query({
      IndexName: "global",
      KeyConditionExpression: "team = :x AND pk = :a AND #rank = :seven AND sk > :one",
      ExpressionAttributeNames: { "#rank": "rank" },
      ExpressionAttributeValues: { ":x": { S: "x" }, ":a": { S: "a" }, ":seven": { N: "7.0" }, ":one": { S: "1" } },
    });
    expect(Items).toEqual([{ ...entryOf(3), team: { S: "x" }, note: { S: "note 3" } }]);
  });

  test("the size of an index key is limited for each of its attributes, not for their sum", async () => {
    const long = { S: "k".repeat(2048) };
    const own = await served.table(indexes);
    await clients[0]!.putItem({ TableName: own, Item: { ...entryOf(1), team: long, pk: long } });
    const input = { KeyConditionExpression: "team = :a AND pk = :a", ExpressionAttributeValues: { ":a": long } };
    await eventually(async () =>
      expect((await query({ ...input, TableName: own, IndexName: "global" })).Count).toBe(1),
    );
  });

  test("a limit gives a LastEvaluatedKey also at the last key that the range can hold", async () => {
    const ExpressionAttributeValues = { ":a": { S: "a" }, ":3": { S: "3" } };
    const input = { KeyConditionExpression: "pk = :a AND sk = :3", ExpressionAttributeValues, Limit: 1 };
    expect((await query(input)).LastEvaluatedKey).toEqual(keyOf(3));
    const { Items, LastEvaluatedKey } = await query({ ...input, ExclusiveStartKey: keyOf(3) });
    expect([Items, LastEvaluatedKey]).toEqual([[], undefined]);
  });

  test.each<[Partial<QueryInput>, string]>([
    [{ IndexName: "other" }, "The table does not have the specified index: other"],
    [{ IndexName: "global", ConsistentRead: true }, "Consistent reads are not supported on global secondary indexes"],
    [{ FilterExpression: "sk > :a" }, "can only contain non-primary key attributes: Primary key attribute: sk"],
    [{ IndexName: "local", FilterExpression: "note = :a" }, "does not project one or more filter attributes: [note]"],
    [{ ProjectionExpression: "team.x" }, "Key attributes must be scalars"],
    [{ Select: "SPECIFIC_ATTRIBUTES" }, "Must specify the AttributesToGet or ProjectionExpression"],
    [{ Select: "COUNT", ProjectionExpression: "note" }, "Cannot specify the ProjectionExpression"],
    [{ Select: "ALL_PROJECTED_ATTRIBUTES" }, "only when Querying using an IndexName"],
    [{ ExclusiveStartKey: entryOf(1) }, "The provided starting key is invalid"],
    [{ ExclusiveStartKey: keyOf(1), IndexName: "local" }, "The provided starting key is invalid"],
    [{ ExclusiveStartKey: { ...keyOf(1), sk: { N: "1" } } }, "The provided key element does not match the schema"],
    [{ ExclusiveStartKey: { ...keyOf(1), pk: { S: "b" } } }, "outside query boundaries"],
    [{ ExclusiveStartKey: keyOf(1), KeyConditionExpression: "pk = :a AND sk > :a" }, "range key predicate"],
  ])("refuses the query %j", async (more, text) => {
    await expect(query(more)).rejects.toMatchObject({
      name: "ValidationException",
      message: expect.stringContaining(text),
    });
  });

  test.each<[Partial<ScanInput>, string]>([
    [{ IndexName: "global", Select: "ALL_ATTRIBUTES" }, "because its projection type is not ALL"],
    [{ IndexName: "global", AttributesToGet: ["note", "text"] }, "index global does not project [text]"],
    [{ Segment: 0 }, "The TotalSegments parameter is required"],
    [{ TotalSegments: 2 }, "The Segment parameter is required"],
    [{ Segment: 2, TotalSegments: 2 }, "Segment: 2 is not less than TotalSegments: 2"],
    [{ Segment: 7, TotalSegments: 1_000_000, ExclusiveStartKey: keyOf(1) }, "with correct Segment"],
  ])("refuses the scan %j", async (more, text) => {
    await expect(clients[0]!.scan({ TableName, ...more })).rejects.toMatchObject({
      name: "ValidationException",
      message: expect.stringContaining(text),
    });
  });
});
