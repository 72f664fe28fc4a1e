/** DynamoDB's operations Query and Scan, each of which returns one page of items. */
import { invalid, rewording } from "../../model/errors.js";
import { readExpressions } from "../../model/expressions/read.js";
import { consumedCapacity, isMetered } from "../../model/items/capacity.js";
import { SEGMENTS_MAX } from "../../model/limits.js";
import * as member from "../../model/members.js";
import { selectionOf, type Asked } from "../../model/pages/selection.js";
import { BAD_START_KEY } from "../../model/pages/start-key.js";
import { boolean, integer, readRequest, required, structure, type Read } from "../../model/shapes.js";
import { readItem } from "../../model/values/read.js";
import type { Context, Operation } from "../operation.js";
import { readPage } from "../pages/read-page.js";

const PAGE_MEMBERS = {
  Select: member.select,
  IndexName: member.indexName,
  ReturnConsumedCapacity: member.returnConsumedCapacity,
  TableName: required(member.tableName),
  ExclusiveStartKey: member.attributeMap,
  ConsistentRead: boolean,
};
const QUERY = structure({
  ...PAGE_MEMBERS,
  Limit: integer({ min: 1, isTerse: true }),
  ...member.QUERY_MEMBERS,
  ScanIndexForward: boolean,
});
const SCAN = structure({
  ...PAGE_MEMBERS,
  Limit: integer({ min: 1 }),
  ...member.SCAN_MEMBERS,
  TotalSegments: integer({ min: 1, max: SEGMENTS_MAX }),
  Segment: integer({ min: 0, max: SEGMENTS_MAX - 1 }),
});
type Request = Read<typeof QUERY> & Read<typeof SCAN>;

export const query: Operation = (json, context) => answer(readRequest(QUERY, json), "query", context);
export const scan: Operation = (json, context) => answer(readRequest(SCAN, json), "scan", context);

async function answer(request: Request, kind: "query" | "scan", context: Context): Promise<Uint8Array> {
  const asked = askedIn(request, kind);
  const table = context.table(request.TableName, kind === "scan" ? ["read", "list"] : "read");
  const { page, lastKey } = await readPage(context, selectionOf(table, asked));
  const mode = request.ReturnConsumedCapacity;
  const rest = JSON.stringify({
    Count: page.shown.length,
    ScannedCount: page.scannedCount,
    LastEvaluatedKey: lastKey,
    ConsumedCapacity: isMetered(mode) ? consumedCapacity(mode, request.TableName, page.usage) : undefined,
  });
  if (request.Select === "COUNT") return Buffer.from(rest);
  const parts: Uint8Array[] = [Buffer.from('{"Items":[')];
  for (const item of page.shown) {
    if (parts.length > 1) parts.push(COMMA);
    parts.push(item);
  }
  return Buffer.concat([...parts, Buffer.from(`],${rest.slice(1)}`)]);
}

const COMMA = Buffer.from(",");

function askedIn(request: Request, kind: "query" | "scan"): Asked {
  const { ExclusiveStartKey: start } = request;
  checkSelect(request, kind);
  const segment = segmentIn(request);
  // Amazon prefixes most errors about the values of `ExclusiveStartKey` with `BAD_START_KEY`, but not those about
  // numbers and the members of sets.
  const reword = (problem: string): string =>
    /numeric value|significant digits|magnitude|number set|duplicates/.test(problem)
      ? problem
      : `${BAD_START_KEY}: ${problem}`;
  const startKey = start && rewording(reword, () => readItem(start));
  const { keyCondition, filter, projection } = readExpressions(request, kind);
  return {
    indexName: request.IndexName,
    keyCondition,
    filter,
    isOlder: request.QueryFilter !== undefined,
    projection,
    isWhole: request.Select === "ALL_ATTRIBUTES",
    isConsistent: request.ConsistentRead === true,
    isReverse: request.ScanIndexForward === false,
    segment,
    limit: request.Limit,
    startKey,
  };
}

function checkSelect({ Select, IndexName, ProjectionExpression, AttributesToGet }: Request, kind: string): void {
  const isProjected = ProjectionExpression !== undefined || AttributesToGet !== undefined;
  if (Select === "SPECIFIC_ATTRIBUTES" && !isProjected) {
    throw invalid("Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES");
  }
  if (Select !== undefined && Select !== "SPECIFIC_ATTRIBUTES" && isProjected) {
    const given = ProjectionExpression === undefined ? "AttributesToGet" : "ProjectionExpression";
    throw invalid(`Cannot specify the ${given} when choosing to get ${Select === "COUNT" ? "only the Count" : Select}`);
  }
  if (Select === "ALL_PROJECTED_ATTRIBUTES" && IndexName === undefined) {
    throw invalid(
      `ALL_PROJECTED_ATTRIBUTES can be used only when ${kind === "scan" ? "Scanning" : "Querying"} using an IndexName`,
    );
  }
}

function segmentIn({ Segment: index, TotalSegments: total }: Request): Asked["segment"] {
  if (index === undefined && total === undefined) return undefined;
  if (total === undefined) {
    throw invalid(
      "The TotalSegments parameter is required but was not present in the request when Segment parameter is present",
    );
  }
  if (index === undefined) {
    throw invalid(
      "The Segment parameter is required but was not present in the request when parameter TotalSegments is present",
    );
  }
  if (index < total) return { index, total };
  throw invalid(
    "The Segment parameter is zero-based and must be less than parameter TotalSegments: " +
      `Segment: ${index} is not less than TotalSegments: ${total}`,
  );
}
