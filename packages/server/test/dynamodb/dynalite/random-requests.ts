/** A random table, and random requests for it. One in eight has one mistake. */
import type { Rng } from "@kvorum/core";
import { COMPARATORS, type Json, KEY_TYPES, type KeyType, NAMES, RandomExpressions } from "./random-expressions.js";

export type Request = readonly [operation: string, members: Json];

/** The key attributes of the table and of its indexes. */
const KEYS = { table: ["pk", "sk"], local: ["pk", "lk"], global: ["gk", "hk"] } as const;

// prettier-ignore
const BAD_VALUES = [
  {}, { S: "a", N: "1" }, { N: "" }, { N: "1x" }, { N: "1e126" }, { N: "1e-131" }, { N: "1".repeat(39) }, { NULL: false },
  { SS: [] }, { NS: [] }, { BS: [] }, { SS: ["a", "a"] }, { NS: ["1", "1.0"] }, { L: [{ M: { a: {} } }] }, { S: 1 }, { B: "a" },
];
// prettier-ignore
const BAD_EXPRESSIONS = ["", "a b", "(", "name", "#gone", "a[x]"];

export class RandomRequests extends RandomExpressions {
  private readonly types: Record<string, KeyType>;
  private readonly hasSortKey: boolean;

  constructor(
    rng: Rng,
    private readonly TableName: string,
  ) {
    super(rng);
    this.hasSortKey = !this.oneIn(4);
    const names = ["pk", "gk", "hk", ...(this.hasSortKey ? ["sk", "lk"] : [])];
    this.types = Object.fromEntries(names.map((name) => [name, rng.pick(KEY_TYPES)]));
  }

  createTable(): Json {
    const schema = (names: readonly string[]): Json[] =>
      names
        .filter((name) => name in this.types)
        .map((name, at) => ({ AttributeName: name, KeyType: at ? "RANGE" : "HASH" }));
    const index = (IndexName: "local" | "global"): Json[] => {
      const ProjectionType = this.rng.pick(["ALL", "KEYS_ONLY", "INCLUDE"]);
      const Projection = { ProjectionType, ...(ProjectionType === "INCLUDE" && { NonKeyAttributes: ["n", "m"] }) };
      return [{ IndexName, KeySchema: schema(KEYS[IndexName]), Projection }];
    };
    return {
      TableName: this.TableName,
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: Object.entries(this.types).map(([AttributeName, AttributeType]) => ({
        AttributeName,
        AttributeType,
      })),
      KeySchema: schema(KEYS.table),
      GlobalSecondaryIndexes: index("global"),
      ...(this.hasSortKey && { LocalSecondaryIndexes: index("local") }),
    };
  }

  /** The table's definition with one mistake. */
  spoiledTable(table: Json): Request {
    const {
      AttributeDefinitions: defined,
      KeySchema: key,
      GlobalSecondaryIndexes: indexes,
    } = table as Record<string, Json[]>;
    const index = (members: Json): Json[] => [{ ...indexes?.[0], ...members }];
    const part = (AttributeName: string, KeyType: string): Json => ({ AttributeName, KeyType });
    const keys = [[], [part("pk", "RANGE")], [part("gone", "HASH")], [part("pk", "HASH"), part("pk", "RANGE")]];
    const mistake = this.rng.pick<Json>([
      { TableName: this.rng.pick([null, "a b c"]) },
      { KeySchema: this.rng.pick([...keys, null, [part("pk", "SOME")], [key?.[0], part("gk", "HASH")]]) },
      { AttributeDefinitions: this.rng.pick([null, defined?.slice(1), [{ AttributeName: "pk", AttributeType: "L" }]]) },
      { BillingMode: this.rng.pick([null, "SOME"]) },
      { ProvisionedThroughput: { ReadCapacityUnits: this.rng.below(2), WriteCapacityUnits: 1 } },
      { GlobalSecondaryIndexes: this.rng.pick([[], [...index({}), ...index({})], index({ IndexName: "a" })]) },
      { GlobalSecondaryIndexes: index({ KeySchema: this.rng.pick(keys) }) },
      {
        GlobalSecondaryIndexes: index({
          Projection: this.rng.pick([null, {}, { ProjectionType: "ALL", NonKeyAttributes: ["a"] }]),
        }),
      },
      { LocalSecondaryIndexes: index({ IndexName: "other" }) },
    ]);
    return ["CreateTable", { ...table, ...mistake }];
  }

  next(): Request {
    const { rng } = this;
    const kinds = [
      "PutItem",
      "PutItem",
      "UpdateItem",
      "UpdateItem",
      "UpdateItem",
      "GetItem",
      "DeleteItem",
      "Query",
      "Query",
      "Scan",
    ] as const;
    if (this.oneIn(10)) return this.oneIn(2) ? this.batchWrite() : this.batchGet();
    const operation = rng.pick(kinds);
    const members = { TableName: this.TableName, ...this[operation](this.oneIn(5)), ...this.placeholders() };
    return [operation, this.oneIn(8) ? { ...members, ...this.mistake(members) } : members];
  }

  private keyValue(name: string): Json {
    const type = this.types[name] as KeyType;
    if (name !== "pk" && name !== "gk") return this.value(type);
    return { [type]: this.rng.pick({ S: ["a", "😀"], N: ["1", "1.0", "-2"], B: ["AA==", "/w=="] }[type]) };
  }

  private keyOf(names: readonly string[]): Json {
    return Object.fromEntries(names.filter((name) => name in this.types).map((name) => [name, this.keyValue(name)]));
  }

  private item(): Json {
    const indexKeys = ["gk", "hk", "lk"].filter(() => !this.oneIn(4));
    return { ...this.attributes(), ...this.keyOf([...KEYS.table, ...indexKeys]) };
  }

  private maybe(times: number, members: () => Json): Json {
    return this.oneIn(times) ? members() : {};
  }

  private conditional(isOlder: boolean): Json {
    return this.maybe(3, () =>
      isOlder ? this.olderConditions("Expected") : { ConditionExpression: this.condition() },
    );
  }

  private projected(isOlder: boolean): Json {
    return this.maybe(3, () =>
      isOlder ? { AttributesToGet: this.some(NAMES, 3) } : { ProjectionExpression: this.projection() },
    );
  }

  PutItem(isOlder: boolean): Json {
    return { Item: this.item(), ReturnValues: this.rng.pick(["NONE", "ALL_OLD"]), ...this.conditional(isOlder) };
  }

  DeleteItem(isOlder: boolean): Json {
    return { Key: this.keyOf(KEYS.table), ReturnValues: "ALL_OLD", ...this.conditional(isOlder) };
  }

  GetItem(isOlder: boolean): Json {
    const ConsistentRead = this.oneIn(2);
    return { Key: this.keyOf(KEYS.table), ConsistentRead, ReturnConsumedCapacity: "TOTAL", ...this.projected(isOlder) };
  }

  UpdateItem(isOlder: boolean): Json {
    const indexKey = (): string => `SET hk = ${this.mark(this.keyValue("hk"))}${this.oneIn(3) ? " REMOVE gk" : ""}`;
    return {
      Key: this.keyOf(KEYS.table),
      ReturnValues: this.rng.pick(["NONE", "ALL_OLD", "ALL_NEW", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"]),
      ...(isOlder ? this.olderUpdates() : { UpdateExpression: this.oneIn(8) ? indexKey() : this.update() }),
      ...this.conditional(isOlder),
    };
  }

  private page(source: keyof typeof KEYS, isScan: boolean, isOlder: boolean): Json {
    const filter = (): Json =>
      isOlder ? this.olderConditions(isScan ? "ScanFilter" : "QueryFilter") : { FilterExpression: this.condition() };
    // Dynalite does not fetch what a local index lacks, and refuses no projection or filter for what an index lacks.
    const shown = source === "table" ? this.projected(isOlder) : { IndexName: source };
    const isProjected = "ProjectionExpression" in shown || "AttributesToGet" in shown;
    return {
      ...shown,
      ...((isScan || source === "table") && this.maybe(2, filter)),
      ...this.maybe(2, () => ({ Limit: 1 + this.rng.below(4) })),
      ...(!isProjected && this.maybe(8, () => ({ Select: "COUNT" }))),
    };
  }

  private source(): keyof typeof KEYS {
    return this.rng.pick(["table", "table", "global", this.hasSortKey ? "local" : "global"] as const);
  }

  Scan(isOlder: boolean): Json {
    return this.page(this.source(), true, isOlder);
  }

  Query(isOlder: boolean): Json {
    const source = this.source();
    const [hash, range] = KEYS[source];
    const isBounded = range in this.types && !this.oneIn(3);
    const page = { ...this.page(source, false, isOlder), ScanIndexForward: this.oneIn(2) };
    if (isOlder) {
      const term = (name: string, ComparisonOperator: string): Json => ({
        [name]: { ComparisonOperator, AttributeValueList: [this.keyValue(name)] },
      });
      const bound = isBounded && term(range, this.rng.pick(["EQ", "LT", "LE", "GT", "GE"]));
      return { ...page, KeyConditions: { ...term(hash, "EQ"), ...bound } };
    }
    const value = (): string => this.mark(this.keyValue(range));
    const bound = this.rng.pick([
      () => `${range} ${this.rng.pick(COMPARATORS)} ${value()}`,
      () => `${value()} ${this.rng.pick(COMPARATORS)} ${range}`,
      () => `(${range} BETWEEN ${value()} AND ${value()})`,
      () => `begins_with(${range}, ${value()})`,
    ]);
    const equality = `${this.name(hash)} = ${this.mark(this.keyValue(hash))}`;
    return { ...page, KeyConditionExpression: isBounded ? `${equality} AND ${bound()}` : equality };
  }

  private several<T>(make: () => T): T[] {
    return Array.from({ length: 1 + this.rng.below(3) }, make);
  }

  private batchWrite(): Request {
    const writes = this.several(() =>
      this.oneIn(4) ? { DeleteRequest: { Key: this.keyOf(KEYS.table) } } : { PutRequest: { Item: this.item() } },
    );
    return ["BatchWriteItem", { RequestItems: { [this.TableName]: writes } }];
  }

  private batchGet(): Request {
    const Keys = this.several(() => this.keyOf(KEYS.table));
    const read = { Keys, ...this.projected(this.oneIn(5)), ...this.placeholders() };
    return ["BatchGetItem", { RequestItems: { [this.TableName]: read } }];
  }

  /** Members that spoil the request. */
  private mistake(members: Json): Json {
    const { rng } = this;
    const mistakes: Json[] = [
      { TableName: rng.pick(["missing", "ab", "a b c", null, 7]) },
      { ReturnConsumedCapacity: "SOME" },
      {
        ExpressionAttributeNames: rng.pick([
          {},
          { a: "a" },
          { ...(members["ExpressionAttributeNames"] as Json), "#unused": "a" },
        ]),
      },
    ];
    for (const [member, given] of Object.entries(members)) {
      const withMember = (name: string, value: unknown): Json => ({ [member]: { ...(given as Json), [name]: value } });
      if (member.endsWith("Expression")) mistakes.push({ [member]: rng.pick(BAD_EXPRESSIONS) });
      if (member === "Key" || member === "Item") {
        mistakes.push(withMember("pk", undefined), withMember("pk", { BOOL: true }), withMember("gk", { NULL: true }));
        mistakes.push(withMember("x", rng.pick(BAD_VALUES)), { [member]: null });
      }
      if (member === "ExpressionAttributeValues") {
        mistakes.push(withMember(":v0", rng.pick(BAD_VALUES)), withMember(":unused", { S: "" }), { [member]: null });
      }
      if (member === "ProjectionExpression") mistakes.push({ AttributesToGet: ["s"] });
      if (member === "ConditionExpression") mistakes.push({ Expected: { s: { Exists: false } } });
      if (member === "ReturnValues") mistakes.push({ [member]: "Item" in members ? "ALL_NEW" : "SOME" });
      if (member === "Limit") mistakes.push({ Limit: 0 }, { ExclusiveStartKey: { x: { S: "a" } } });
      if (member === "IndexName") mistakes.push({ IndexName: "missing" });
      if (member === "KeyConditionExpression") mistakes.push({ ConsistentRead: true });
    }
    return rng.pick(mistakes);
  }
}
