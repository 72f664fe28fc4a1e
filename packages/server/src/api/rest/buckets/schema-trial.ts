/** Checks a bucket's stored values against a JSON Schema that is not set yet, a page at a time. */
import { bucketChangeProblem, checkPut, MERGED_VALUE, schemaText } from "@kvorum/core";
import type { ItemPage, JsonSchema } from "@kvorum/core";
import type { z } from "zod";
import { readBody } from "../../../network/http/body.js";
import type { Exchange } from "../exchange.js";
import { siblingsOf } from "../keys/envelope.js";
import { keysOf, work } from "../keys/key-work.js";
import { optionsOf } from "../keys/pages.js";
import { bucketOf, timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";
import { settingsIn } from "./handlers.js";
import { schemaTrial, type schemaTried } from "./schemas.js";

type Tried = z.infer<typeof schemaTried>;

const PAGE_ITEMS = 500;
const ISSUES_MAX = 3;

export function trySchema(exchange: Exchange, target: Target): void {
  const { limits, primitives } = exchange.api;
  const bucket = bucketOf(target);
  const timeoutMs = timeoutOf(exchange, target.query);
  readBody(exchange, limits.httpDocumentBytesMax, (body) => {
    const { schema, cursor } = settingsIn(schemaTrial, body);
    const problem = bucketChangeProblem({ schema }) ?? primitives.schemas?.problemOf(schemaText(schema));
    if (problem !== undefined) throw new ProblemError("bad-parameter", `the schema is refused: ${problem}`);
    work(exchange, tried(exchange, { bucket, cursor: cursor ?? undefined }, schema, timeoutMs), (page) => page);
  });
}

/** Checks each key's merged value, as applications read it, or each of its siblings if they do not merge. */
async function tried(
  exchange: Exchange,
  { bucket, cursor }: { readonly bucket: string; readonly cursor: string | undefined },
  schema: JsonSchema,
  timeoutMs: number,
): Promise<Tried> {
  const { node, primitives } = exchange.api;
  const keys = keysOf(exchange, timeoutMs);
  const query = { bucket, prefix: "", r: undefined, limit: PAGE_ITEMS, ...(cursor !== undefined && { cursor }) };
  const page = await keys.ask<ItemPage>((reply) => node.ranges.scan(query, optionsOf(exchange, timeoutMs), reply));
  const config = { ...node.bucketConfig(bucket), merge: undefined, schema };
  const rules = keys.rulesOf(bucket);
  const mismatches: Tried["mismatches"] = [];
  for (const { key, sort, got } of page.items) {
    const versions = siblingsOf(primitives, got);
    const merged = versions.length > 1 ? await keys.computeIfPossible(MERGED_VALUE, { versions, rules }) : undefined;
    const issues = (merged === undefined ? versions : [merged]).flatMap((written) => {
      const outcome = checkPut(primitives, config, written);
      return outcome.ok ? [] : (outcome.failure.issues ?? []);
    });
    if (issues.length > 0) mismatches.push({ key, sort, issues: issues.slice(0, ISSUES_MAX) });
  }
  return { checked: page.items.length, mismatches, cursor: page.cursor };
}
