/** I461: for any text, DynamoDB's parsers answer quickly, with a tree or with one of their own errors. */
import { expect, test } from "vitest";
import { DynamoError } from "../../src/dynamodb/model/errors.js";
import { holds } from "../../src/dynamodb/model/expressions/evaluate.js";
import { keyConditionOf, keyRangeOf } from "../../src/dynamodb/model/expressions/key-condition.js";
import { parseCondition, parseProjection, parseUpdate } from "../../src/dynamodb/model/expressions/parser.js";
import { Placeholders } from "../../src/dynamodb/model/expressions/placeholders.js";
import { project } from "../../src/dynamodb/model/expressions/project.js";
import { readExpressions } from "../../src/dynamodb/model/expressions/read.js";
import type { Update } from "../../src/dynamodb/model/expressions/tree.js";
import { applyUpdate } from "../../src/dynamodb/model/expressions/update.js";
import { UPDATE_MEMBERS } from "../../src/dynamodb/model/members.js";
import { parseStatement } from "../../src/dynamodb/model/partiql/parser.js";
import { readsOf } from "../../src/dynamodb/model/partiql/reads.js";
import { itemNamedBy } from "../../src/dynamodb/model/partiql/where.js";
import { readRequest, structure } from "../../src/dynamodb/model/shapes.js";
import type { KeySchema } from "../../src/dynamodb/model/values/keys.js";
import { readItem } from "../../src/dynamodb/model/values/read.js";
import { bytes, itemOf, set } from "../dynamodb/model/plain.js";
import { fuzz } from "./fuzz.js";

const ITEM = itemOf({ p: "a", s: 1, b: bytes(1), l: [1, [2], { x: "y" }], m: { k: set(1, 2), z: null } });
const SCHEMA: KeySchema = { hash: [{ name: "p", type: "S" }], range: [{ name: "s", type: "N" }] };
const VALUES = itemOf({ ":s": "S", ":n": 1, ":l": [1], ":t": set(2, 3) });
const placeholders = (): Placeholders => new Placeholders({ "#a": "m", "#p": "__proto__" }, VALUES);

/** An update that is accepted gives a valid item in canonical form. */
function checkUpdate(update: Update): void {
  const item = applyUpdate(update, ITEM);
  expect(JSON.stringify(readItem(item))).toBe(JSON.stringify(item));
}

const TARGETS: Record<string, { valid: string[]; read: (text: string) => unknown }> = {
  conditions: {
    valid: [
      "p = :s AND (s BETWEEN :n AND :n)",
      "NOT (size(l[1]) <= :n OR #a.k IN (:t, b)) AND attribute_type(#p, :s)",
      "begins_with(p, :s) or contains(m.k, :n) and attribute_not_exists(l[2].x) and :n <> (s)",
    ],
    read(text) {
      const condition = parseCondition(text, placeholders());
      holds(condition, ITEM);
      keyRangeOf(keyConditionOf(condition), SCHEMA);
    },
  },
  updates: {
    valid: [
      "SET l[7] = s + :n, #p = list_append(if_not_exists(q, :l), l) REMOVE l[0], l[2].x ADD m.k :t",
      "delete #a.k :t add s :n set l[1][0] = (:n - s)",
    ],
    read: (text) => checkUpdate(parseUpdate(text, placeholders())),
  },
  projections: {
    valid: ["p, l[2].x, l[1][0], #a.k, #p"],
    read: (text) => project(parseProjection(text, placeholders()), ITEM),
  },
  statements: {
    valid: [
      `SELECT l[0], "m"['k'] FROM "t"."i" WHERE p IN ['a', 'b'] AND s > -1.5e3 AND s <= 7 ORDER BY p, s DESC`,
      "select * from t /* all */ where (p = 'a' or 'it''s' = p) and not contains(l, 1) and m.z is not missing -- end",
      "INSERT INTO t VALUE {'p': 'a', 'l': [1, {'x': <<1, 2>>}, null, true]};",
      "UPDATE t SET m.k = set_add(m.k, <<3>>), q = s + 1 REMOVE l[0] WHERE p = 'a' AND s = 1 RETURNING ALL NEW *",
      "EXISTS(SELECT * FROM t WHERE p = 'a' AND s = 1 AND size(l) != 2)",
    ],
    read(text) {
      const statement = parseStatement(text);
      if (statement.kind === "insert") return;
      if (statement.kind === "update") checkUpdate(statement.update);
      if (statement.where !== undefined) holds(statement.where, ITEM);
      if (statement.kind === "select") readsOf(statement.where, statement.order, SCHEMA);
      itemNamedBy(statement.where, SCHEMA);
    },
  },
  requests: {
    valid: [
      { AttributeUpdates: { l: { Action: "ADD", Value: { L: [{ M: ITEM }] } }, s: { Value: { N: "-1.50e+3" } } } },
      { Expected: { s: { ComparisonOperator: "IN", AttributeValueList: [{ N: "1" }] }, b: { Exists: false } } },
    ].map((request) => JSON.stringify(request)),
    read(text) {
      const { update = [] } = readExpressions(readRequest(structure(UPDATE_MEMBERS), jsonOf(text)), "update");
      checkUpdate(update);
    },
  },
};

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return {};
  }
}

test.each(Object.entries(TARGETS))("DynamoDB's %s", async (name, { valid, read }) => {
  await fuzz({
    name: `dynamodb-${name}`,
    valid: valid.map((text) => Buffer.from(text)),
    read(input) {
      try {
        read(Buffer.from(input).toString());
      } catch (error) {
        if (!(error instanceof DynamoError)) throw error;
      }
    },
  });
});
