/** The largest requests of DynamoDB's API. Their items consist of many small values, which cost the most for their size. */
import { send, type RequestCase } from "./case.js";

type Call = readonly [operation: string, request: object];
type Attributes = Readonly<Record<string, object>>;

interface Table {
  readonly TableName: string;
  /** Of the REST API. */
  readonly url: string;
  /** A count at the limit, scaled to the share that is measured. */
  readonly scaled: (count: number) => number;
  readonly call: <T>(...call: Call) => Promise<T>;
  /** Stores the items from 0 to `count` - 1. */
  readonly fill: (count: number, attributes: Attributes) => Promise<void>;
}

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const nameOf = (at: number): string => `a${at.toString(36)}`;
const keyOf = (at: number): Attributes => ({ pk: { S: "p" }, sk: { N: String(at) } });
const numbers = (count: number): object => ({ L: times(count, (at) => ({ N: String(at % 100) })) });
const fields = (count: number, value: object = { NULL: true }): Attributes =>
  Object.fromEntries(times(count, (at) => [nameOf(at), value]));
const shuffled = (count: number, from = 0): string[] => times(count, (at) => String(from + ((at * 7919) % count)));
const anyOf = (count: number, test: string): string => times(count, () => test).join(" OR ");

const ONE = { N: "1" };
/** About as many of each as an item has room for. */
const [NUMBERS, FIELDS, MEMBERS] = [130_000, 60_000, 80_000];
const ADDING = { UpdateExpression: "ADD n :v", ExpressionAttributeValues: { ":v": ONE } };

const keySchema = (range: string): object[] => [
  { AttributeName: "pk", KeyType: "HASH" },
  { AttributeName: range, KeyType: "RANGE" },
];
const definitions = (...names: string[]): object[] =>
  ["pk", ...names].map((AttributeName, at) => ({ AttributeName, AttributeType: at === 0 ? "S" : "N" }));
const indexes = (count: number, ProjectionType: string): object[] =>
  times(count, (at) => ({
    IndexName: `${ProjectionType}${at}`,
    KeySchema: keySchema("n"),
    Projection: { ProjectionType },
  }));
const INDEXED = {
  AttributeDefinitions: definitions("sk", "n"),
  GlobalSecondaryIndexes: indexes(20, "ALL"),
  LocalSecondaryIndexes: indexes(1, "KEYS_ONLY"),
};
const STREAMED = { StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" } };
const AVAILABLE = { Tags: [{ Key: "kvorum:writes", Value: "available" }] };

function initOf([operation, request]: Call): RequestInit {
  const api = /Stream|Shard|Records/.test(operation) ? "DynamoDBStreams" : "DynamoDB";
  const authorization =
    "AWS4-HMAC-SHA256 Credential=a/20260101/eu-west-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0";
  return {
    method: "POST",
    headers: { authorization, "x-amz-target": `${api}_20120810.${operation}` },
    body: Buffer.from(JSON.stringify(request)),
  };
}

function onTable(
  title: string,
  plan: (table: Table) => Call | Promise<Call>,
  settings = {},
  status = 200,
): RequestCase {
  return {
    title: `DynamoDB: ${title}`,
    status,
    async prepare({ url, dynamodbUrl, name: TableName }, share) {
      const call = async <T>(...asked: Call): Promise<T> => {
        const answer = await fetch(dynamodbUrl, initOf(asked));
        if (!answer.ok) throw new Error(`${title}: ${await answer.text()}`);
        return (await answer.json()) as T;
      };
      const fill: Table["fill"] = async (count, attributes) => {
        for (let at = 0; at < count; at++) await call("PutItem", { TableName, Item: { ...attributes, ...keyOf(at) } });
      };
      const schema = { KeySchema: keySchema("sk"), AttributeDefinitions: definitions("sk") };
      await call("CreateTable", { TableName, BillingMode: "PAY_PER_REQUEST", ...schema, ...settings });
      const init = initOf(await plan({ TableName, url, scaled: (count) => Math.ceil(count * share), call, fill }));
      return () => send(dynamodbUrl, init);
    },
  };
}

/** A request about one stored item. A Scan ignores its `Key`. */
function onItem(
  title: string,
  operation: string,
  plan: (scaled: Table["scaled"]) => readonly [stored: Attributes, request: object],
  settings = {},
): RequestCase {
  const planned = async ({ TableName, scaled, fill }: Table): Promise<Call> => {
    const [stored, request] = plan(scaled);
    await fill(1, stored);
    return [operation, { TableName, Key: keyOf(0), ...request }];
  };
  return onTable(title, planned, settings);
}

/** A request about so many stored items, each a list of the greatest length. */
function onItems(
  title: string,
  count: number,
  plan: (TableName: string, keys: Attributes[]) => Call,
  settings = {},
): RequestCase {
  const planned = async ({ TableName, scaled, fill }: Table): Promise<Call> => {
    await fill(count, { l: numbers(scaled(NUMBERS)), n: ONE });
    return plan(TableName, times(count, keyOf));
  };
  return onTable(title, planned, settings);
}

const filter = (FilterExpression: string, value: object): object => ({
  FilterExpression,
  ExpressionAttributeValues: { ":v": value },
});
const batchOfLists = ({ TableName, scaled }: Table): Call => {
  const puts = times(25, (at) => ({ PutRequest: { Item: { l: numbers(scaled(50_000)), n: ONE, ...keyOf(at) } } }));
  return ["BatchWriteItem", { RequestItems: { [TableName]: puts } }];
};
const statements = (start: string, keys: Attributes[], end = ""): object[] =>
  keys.map((key) => ({ Statement: `${start} WHERE pk = ? AND sk = ? ${end}`, Parameters: Object.values(key) }));
const hugeList = (count: number): object => ({ L: times(25, () => numbers(count)) });

/** Reads an item with two versions, which only the inbox can make through one node. */
async function merging({ TableName, url, scaled }: Table): Promise<Call> {
  const names = await fetch(`${url}/v1/tables/${TableName}?key=p&sort=0`);
  const { bucket, sort } = (await names.json()) as { bucket: string; sort: string };
  for (const S of ["a", "b"]) {
    const body = JSON.stringify({
      context: null,
      value: JSON.stringify({ ...keyOf(0), ...fields(scaled(28_000), { S }) }),
    });
    const { status } = await send(`${url}/v1/conflicts/${bucket}/p/resolve?sort=${sort}`, { method: "POST", body });
    if (status !== 200) throw new Error(`a version was refused with ${status}`);
  }
  return ["GetItem", { TableName, Key: keyOf(0) }];
}

export const dynamodbCases: readonly RequestCase[] = [
  onTable("batch of 25 lists of 50,000 numbers", batchOfLists),
  onTable("batch of lists, with 21 indexes and a stream", batchOfLists, { ...INDEXED, ...STREAMED }),
  onTable("batch of lists, available", batchOfLists, AVAILABLE),
  onTable("transaction of 100 lists", ({ TableName, scaled }) => {
    const put = (at: number) => ({ Put: { TableName, Item: { l: numbers(scaled(13_000)), ...keyOf(at) } } });
    return ["TransactWriteItems", { TransactItems: times(100, put) }];
  }),
  onTable("25 INSERTs of lists", ({ TableName, scaled }) => {
    const insert = (at: number) => ({
      Statement: `INSERT INTO "${TableName}" VALUE {'pk': 'p', 'sk': ${at}, 'l': ?}`,
      Parameters: [numbers(scaled(50_000))],
    });
    return ["BatchExecuteStatement", { Statements: times(25, insert) }];
  }),
  onTable(
    "refusal of an item of 14 MB",
    ({ TableName, scaled }) => ["PutItem", { TableName, Item: { l: hugeList(scaled(50_000)) } }],
    {},
    400,
  ),
  onTable(
    "refusal of 14 MB of sets",
    ({ TableName, scaled }) => ["PutItem", { TableName, Item: fields(22, { NS: shuffled(scaled(MEMBERS)) }) }],
    {},
    400,
  ),
  onTable(
    "refusal of 14 MB of operands",
    ({ TableName, scaled }) => {
      const ScanFilter = fields(22, {
        ComparisonOperator: "EQ",
        AttributeValueList: [{ NS: shuffled(scaled(MEMBERS)) }],
      });
      return ["Scan", { TableName, ScanFilter }];
    },
    {},
    400,
  ),
  onItem("contains(list, :map), 20,000 × 400", "Scan", (scaled) => [
    { l: { L: times(scaled(20_000), () => ({ M: {} })) } },
    filter("contains(l, :v)", { M: fields(scaled(400)) }),
  ]),
  onItem("150 times contains(list, :number)", "Scan", (scaled) => [
    { l: numbers(scaled(NUMBERS)) },
    filter(anyOf(scaled(150), "contains(l, :v)"), { N: "-1" }),
  ]),
  onItem("contains(text, :text) that nearly fits", "Scan", (scaled) => [
    { s: { S: "a".repeat(scaled(400_000)) } },
    filter("contains(s, :v)", { S: `${"a".repeat(scaled(20_000))}b${"a".repeat(scaled(20_000))}` }),
  ]),
  onItem("100 times size(map)", "Scan", (scaled) => [
    { m: { M: fields(scaled(FIELDS)) } },
    filter(anyOf(scaled(100), "size(m) = :v"), ONE),
  ]),
  onItem("150 comparisons of two maps", "Scan", (scaled) => [
    fields(2, { M: fields(scaled(FIELDS / 2)) }),
    { FilterExpression: anyOf(scaled(150), "a0 <> a1") },
  ]),
  onItem("projection of 1,000 names", "GetItem", (scaled) => [
    fields(scaled(FIELDS)),
    { ProjectionExpression: times(scaled(1_000), (at) => `${"abcdefghij"[at % 10]}${Math.floor(at / 10)}`).join() },
  ]),
  onItem("ADD to a set", "UpdateItem", (scaled) => [
    { n: { NS: shuffled(scaled(MEMBERS / 2)) } },
    { ...ADDING, ExpressionAttributeValues: { ":v": { NS: shuffled(scaled(MEMBERS / 2), MEMBERS) } } },
  ]),
  onItem(
    "update of a wide item, with 21 indexes and a stream",
    "UpdateItem",
    (scaled) => [
      { ...fields(scaled(FIELDS)), n: ONE },
      { ...ADDING, ReturnValues: "ALL_NEW", ReturnConsumedCapacity: "INDEXES" },
    ],
    { ...INDEXED, ...STREAMED },
  ),
  onItem("update of a wide item, available", "UpdateItem", (scaled) => [fields(scaled(FIELDS)), ADDING], AVAILABLE),
  onItem("60,000 AttributeUpdates", "UpdateItem", (scaled) => [
    {},
    { AttributeUpdates: fields(scaled(FIELDS), { Action: "ADD", Value: ONE }) },
  ]),
  onItem(
    "100 counters beside a list, available",
    "UpdateItem",
    (scaled) => {
      const actions = times(scaled(100), (at) => `n${at} = if_not_exists(n${at}, :v) + :v`);
      return [{ l: numbers(scaled(NUMBERS)) }, { ...ADDING, UpdateExpression: `SET ${actions.join()}` }];
    },
    AVAILABLE,
  ),
  onTable("merge of 28,000 attributes", merging, AVAILABLE),
  onTable(
    "update beside 28,000 conflicts",
    async (table) => ["UpdateItem", { ...(await merging(table))[1], ...ADDING }],
    AVAILABLE,
  ),
  onItems("BatchGetItem of 40 full items", 40, (name, Keys) => [
    "BatchGetItem",
    { RequestItems: { [name]: { Keys } } },
  ]),
  onItems("TransactGetItems of 10 full items", 10, (TableName, keys) => [
    "TransactGetItems",
    { TransactItems: keys.map((Key) => ({ Get: { TableName, Key } })), ReturnConsumedCapacity: "TOTAL" },
  ]),
  onItems("transaction that updates 25 full items", 25, (TableName, keys) => [
    "TransactWriteItems",
    { TransactItems: keys.map((Key) => ({ Update: { TableName, Key, ...ADDING } })) },
  ]),
  onItems("25 SELECTs of full items", 25, (name, keys) => [
    "BatchExecuteStatement",
    { Statements: statements(`SELECT * FROM "${name}"`, keys) },
  ]),
  onItems("25 UPDATEs that return full items", 25, (name, keys) => [
    "BatchExecuteStatement",
    { Statements: statements(`UPDATE "${name}" SET n = 2`, keys, "RETURNING ALL NEW *") },
  ]),
  onItems("page of full items", 4, (name) => [
    "ExecuteStatement",
    { Statement: `SELECT * FROM "${name}" WHERE n = 1` },
  ]),
  onItems(
    "page of an index over 25 full items",
    25,
    (TableName) => [
      "Query",
      {
        TableName,
        IndexName: "KEYS_ONLY0",
        KeyConditionExpression: "pk = :v",
        ExpressionAttributeValues: { ":v": { S: "p" } },
      },
    ],
    INDEXED,
  ),
  onItems("DescribeTable with 21 indexes", 2, (TableName) => ["DescribeTable", { TableName }], INDEXED),
  onTable("SELECT of 1,000 keys", ({ TableName, scaled }) => {
    const Parameters = times(scaled(10), (list) => ({ L: times(100, (at) => ({ S: `${list}-${at}` })) }));
    return [
      "ExecuteStatement",
      { Statement: `SELECT * FROM "${TableName}" WHERE (${anyOf(scaled(10), "pk IN ?")}) AND sk = 1`, Parameters },
    ];
  }),
  onTable(
    "GetRecords of full items",
    async ({ TableName, scaled, call, fill }) => {
      await fill(2, { l: numbers(scaled(NUMBERS)) });
      const {
        Streams: [stream],
      } = await call<{ Streams: [object] }>("ListStreams", { TableName });
      const { StreamDescription } = await call<{ StreamDescription: { Shards: [object] } }>("DescribeStream", stream);
      const from = { ...stream, ...StreamDescription.Shards[0], ShardIteratorType: "TRIM_HORIZON" };
      return ["GetRecords", await call<object>("GetShardIterator", from)];
    },
    STREAMED,
  ),
];
