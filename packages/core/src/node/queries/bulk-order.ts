/** Validates what a bulk change is to do with its matches. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isConsistentKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { isTableBucket, keyNamesProblem, writerProblem } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { isJsonList, isJsonObject, memberOf, printJson, type Json } from "../../merging/values/json.js";
import {
  MERGE_PATCH_TYPE,
  parsePatch,
  patchRulesProblem,
  patchTypeFor,
  type Patch,
} from "../../merging/values/patch.js";
import type { SentPatch } from "../../merging/write/patching.js";
import type { Names } from "../../queries/paths.js";
import { kindOf, parsing, QueryProblem } from "../../queries/problem.js";
import { flagIn } from "../../queries/query.js";
import { selectsAll } from "../../queries/selection.js";
import type { BucketConfig } from "../api/api.js";
import type { ItemNames } from "../api/ranges.js";
import { tableText } from "../plans/kind-check.js";
import { patchBucketProblem } from "../plans/patch-check.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import type { Prepared } from "./prepare.js";

export interface BulkOrder {
  /** Undefined for a delete. */
  readonly patch: SentPatch | undefined;
  /** The paths that the patch may change. */
  readonly changed: readonly Names[];
  /** Whether applying the patch twice differs from applying it once. */
  readonly counts: boolean;
  readonly isPurge: boolean;
  /** Only lists the matches. A client with a model then checks them, and sends them back as `items`. */
  readonly isDryRun: boolean;
  readonly items: readonly ItemNames[] | undefined;
}

export function bulkOrderOf(primitives: Primitives, prepared: Prepared, config: BucketConfig): Outcome<BulkOrder> {
  const { request, scope, query, selection } = prepared;
  if (isTableBucket(scope.bucket)) return fail("forbidden", tableText(scope.bucket));
  const read = parsing(() => {
    const { given } = query;
    const problem = request.writer === undefined ? undefined : writerProblem(request.writer);
    if (problem !== undefined) throw new QueryProblem(problem);
    if (selectsAll(selection) && !request.prefix && !flagIn(given, "all"))
      throw new QueryProblem(
        `this would ${request.action} every item: pass where or prefix, or all: true if you mean that`,
      );
    const isDryRun = flagIn(given, "dryRun");
    const items = itemsIn(memberOf(given, "items"), prepared);
    if (!isDryRun && items === undefined && (query.model.migrates || query.model.unsure.size > 0))
      throw new QueryProblem(
        "only the client can tell what matches through this model: list the items with dryRun first",
      );
    const patch =
      request.action === "patch" ? patchIn(memberOf(given, "patch"), flagIn(given, "mergePatch")) : undefined;
    return { isDryRun, items, isPurge: flagIn(given, "purge"), patch };
  });
  if (!read.ok) return read;
  const { patch, ...others } = read.value;
  if (patch === undefined) return ok({ ...others, patch, changed: [], counts: false });
  const { parsed, json } = patch;
  const operations = parsed.type === MERGE_PATCH_TYPE ? [] : parsed.operations;
  const needsRules = !isConsistentKind(scope.kind) && operations.length > 0;
  const problem = needsRules
    ? (patchBucketProblem(config) ?? patchRulesProblem(parsed, config.merge ?? {}, scope.bucket))
    : undefined;
  if (problem !== undefined) return unconfirmed(fail("bad-parameter", problem));
  return ok({
    ...others,
    patch: { type: parsed.type, bytes: bytesOfText(json, primitives.text) },
    changed:
      parsed.type === MERGE_PATCH_TYPE
        ? Object.keys(parsed.value as object).map((name) => [name])
        : operations.flatMap((each) => (each.verb === "rename" ? [each.names, each.to] : [each.names])),
    counts: operations.some(({ verb }) => verb === "increment"),
  });
}

function patchIn(patch: Json | undefined, isMergePatch: boolean): { readonly parsed: Patch; readonly json: string } {
  if (!isJsonObject(patch))
    throw new QueryProblem(
      `patch is an object such as {"status":"closed"} or {"increment":{"/views":1}}, not ${kindOf(patch)}`,
    );
  const json = printJson(patch);
  if (json.length > limits.queryBytesMax)
    throw new QueryProblem(
      `the patch has more than ${limits.queryBytesMax} bytes, which is the limit in a bulk change`,
    );
  const read = parsePatch(isMergePatch ? MERGE_PATCH_TYPE : patchTypeFor(json), json);
  if (!read.ok) throw new QueryProblem(read.reason);
  return { parsed: read.patch, json };
}

/** Each item must lie in the request's scope, because only that was checked against the caller's grant. */
function itemsIn(items: Json | undefined, { scope }: Prepared): ItemNames[] | undefined {
  if (items === undefined) return undefined;
  if (!isJsonList(items)) throw new QueryProblem(`items is a list such as [{"key":"a"}], not ${kindOf(items)}`);
  return items.map((item) => {
    const { key, sort } = (isJsonObject(item) ? item : {}) as unknown as ItemNames;
    const problem = keyNamesProblem({ key, sort });
    if (problem !== undefined) throw new QueryProblem(problem);
    if (key !== (scope.key ?? key) || !key.startsWith(scope.keyPrefix))
      throw new QueryProblem("an item lies outside the key or the prefix of the request");
    return { key, sort };
  });
}
