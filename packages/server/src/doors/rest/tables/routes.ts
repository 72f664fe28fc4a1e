/**
 * The items of a table, for `import` and `export`. They run DynamoDB's own Scan and PutItem, so the same rules hold. A
 * token is enough for them, and DynamoDB's door need not be open.
 */
import { ok, type Outcome, type Right } from "@kvorum/core";
import { DynamoError } from "../../../dynamodb/errors.js";
import { textOf } from "../../../dynamodb/items/stored.js";
import { readBody } from "../../../http/body.js";
import { eachOf } from "../../../inbox/at-once.js";
import { NodeFailure } from "../../../inbox/node-keys.js";
import { contextOf } from "../../dynamodb/call.js";
import type { Context } from "../../dynamodb/operation.js";
import { putItem } from "../../dynamodb/operations/items.js";
import { scan } from "../../dynamodb/operations/pages.js";
import type { Exchange } from "../exchange.js";
import { readDocument } from "../json-body.js";
import { ProblemError, type ProblemName } from "../problem.js";
import type { Route } from "../routes.js";
import { decodeSegment, parseQuery, type Target } from "../target.js";
import { tableDocuments } from "./schemas.js";

const PATH = "/v1/tables/:name/items";
const NO_BODY = new Uint8Array();

// The rights are on the table's name, which may be longer than a bucket's.
export const tableRoutes: readonly Route[] = [
  { method: "GET", path: PATH, needs: "credential", operation: "list", handle: listItems },
  { method: "POST", path: PATH, needs: "credential", operation: "batch", handle: putItems },
];

function listItems(exchange: Exchange, target: Target): void {
  const { name: TableName, isAvailable } = tableOf(exchange, target, ["read", "list"]);
  const cursor = parseQuery(target.query, ["cursor"]).get("cursor");
  const request = { TableName, ConsistentRead: !isAvailable, ExclusiveStartKey: cursor ? keyIn(cursor) : undefined };
  answer(exchange, async () => {
    const page = await scan(request, callOf(exchange, "Scan"));
    const { Items: items, LastEvaluatedKey: last } = (page instanceof Uint8Array ? JSON.parse(textOf(page)) : page) as {
      readonly Items: unknown;
      readonly LastEvaluatedKey?: object;
    };
    return { items, cursor: last === undefined ? null : Buffer.from(JSON.stringify(last)).toString("base64url") };
  });
}

function putItems(exchange: Exchange, target: Target): void {
  const { batchBytesMax, batchOperationsAtOnce } = exchange.door.limits;
  const { name: TableName } = tableOf(exchange, target, ["write"]);
  parseQuery(target.query, []);
  const put = ([index, Item]: readonly [number, unknown]): Promise<object[]> =>
    putItem({ TableName, Item }, callOf(exchange, "PutItem")).then(
      () => [],
      (error: unknown) => {
        if (problemNameOf(error) !== "bad-parameter") throw error;
        return [{ index, reason: (error as DynamoError).message }];
      },
    );
  readBody(exchange, batchBytesMax, (body) => {
    const { items } = readDocument(tableDocuments.TableItems, body);
    answer(exchange, async () => ({
      refused: (await eachOf([...items.entries()], put, batchOperationsAtOnce)).flat(),
    }));
  });
}

function tableOf(exchange: Exchange, { path }: Target, needs: readonly Right[]): ReturnType<Context["table"]> {
  const name = decodeSegment(path[PATH.split("/").indexOf(":name")] ?? "", "the table's name");
  try {
    return callOf(exchange, needs.includes("write") ? "PutItem" : "Scan").table(name, needs);
  } catch (error) {
    if (problemNameOf(error) !== "not-found") throw asProblem(error);
    throw new ProblemError("not-found", `there is no table ${name}; DynamoDB's CreateTable makes one`);
  }
}

/** Each write needs a context of its own, which names it. */
function callOf(exchange: Exchange, operation: string): Context {
  const { caller, door } = exchange;
  if (door.tables === undefined) throw new ProblemError("not-found", "this node has no tables");
  return contextOf(door.tables, exchange, { caller, accessKeyId: "", region: "local" }, { operation, body: NO_BODY });
}

function keyIn(cursor: string): unknown {
  try {
    return JSON.parse(Buffer.from(cursor, "base64url").toString());
  } catch {
    throw new ProblemError("bad-parameter", "the cursor is not one that a page of this table has given");
  }
}

function answer(exchange: Exchange, work: () => Promise<object>): void {
  const failed = (error: unknown): Outcome<never> => {
    if (!(error instanceof NodeFailure)) throw asProblem(error);
    return { ok: false, failure: error.problem };
  };
  exchange.ask<object>(
    (reply) =>
      void work()
        .then(ok, failed)
        .then(reply, (error: unknown) => exchange.caught(error)),
    (document) => exchange.json(200, document),
  );
}

function problemNameOf(error: unknown): ProblemName | undefined {
  if (!(error instanceof DynamoError)) return undefined;
  if (error.type === "AccessDeniedException") return "forbidden";
  if (error.type === "ResourceNotFoundException") return "not-found";
  return error.type === "ValidationException" || error.type === "SerializationException"
    ? "bad-parameter"
    : "overloaded";
}

function asProblem(error: unknown): unknown {
  const name = problemNameOf(error);
  return name === undefined ? error : new ProblemError(name, (error as DynamoError).message);
}
