/**
 * The routes of the conflict inbox, the console's page for keys with siblings. They list and compare conflicts, resolve
 * one or many, undo that, and postpone a conflict or assign it to a person (docs/guide/console.md).
 */
import {
  conflictOrders,
  findBucketMeant,
  type ConflictQuery,
  type Right,
  type Scope,
  conflictsIfKnown,
  type ConflictViews,
} from "@kvorum/core";
import type { z } from "zod";
import { applyRule, undoRule } from "../../../conflicts/bulk.js";
import { linesOf, readHistory, type Resolution } from "../../../conflicts/history.js";
import { inboxStates, listInbox, showConflict, withQuestions } from "../../../conflicts/inbox.js";
import type { NodeKeys } from "../../../conflicts/node-keys.js";
import { NOTES_MAX, setNote } from "../../../conflicts/notes.js";
import { resolve, type Decision } from "../../../conflicts/resolve.js";
import { tableNameOf } from "../../../conflicts/table-items.js";
import { undo } from "../../../conflicts/undo.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { hasAll, requireAll, scoped } from "../credentials.js";
import * as documents from "./documents.js";
import { bulkOrder, bulkUndoOrder, noteChange, resolveOrder, STATE_CHARS_MAX, undoOrder } from "./schemas.js";
import { valueDocument } from "../../../values/value-document.js";
import type { Exchange } from "../exchange.js";
import { keysOf, order, SMALL, work } from "../keys/key-work.js";
import { checkedBucket, checkedNames, flag, keyNamesOf, oneOf, pageOf, timeoutOf, wholeNumber } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Reach } from "../operation.js";
import { decodeSegment, parameterOf, type Query, type RawTarget, type Target } from "../target.js";
import { checkValueBytes } from "../user-share.js";
import { namedContext, splitContext } from "../keys/named-reads.js";
import { readKinds } from "@kvorum/client/internal";

/**
 * How many keys one request of a bulk resolution handles: by default, and at most (`BULK_MAX`). A bulk resolution
 * applies one rule, such as "newest", to many conflicts.
 */
const BULK_DEFAULT = 100;
const BULK_MAX = 500;
/**
 * The size limit for the body of a request that resolves many conflicts by one rule. It has room for `BULK_MAX` keys of
 * the maximum length, even if JSON escapes each of their bytes with six. The longer keys and sort keys of an ordered
 * bucket fit only if few of their bytes are escaped.
 */
const BULK_BYTES_MAX = 4 * 1024 * 1024;

export function listed({ query }: RawTarget): Reach {
  return { bucket: parameterOf(query, "bucket") };
}

export function list(exchange: Exchange, { query }: Target): void {
  const { api } = exchange;
  const scope = scoped(exchange, ["list"], bucketIn(query).bucket);
  const paging: ConflictQuery = {
    ...pageOf(api, query),
    ageMs: ageOf(query),
    deletes: flag(query, "deletes", false),
    ...(query.get("merges") && { merges: flag(query, "merges", false) }),
    order: oneOf(query, "order", conflictOrders, "key"),
  };
  const timeoutMs = timeoutOf(exchange, query);
  const state = oneOf(query, "state", inboxStates, "all");
  const asksQuestions = flag(query, "questions", false);
  const keys = keysOf(exchange, timeoutMs);
  const asked = bucketMeant(exchange, keys, scope).then((bucket) => ({ ...paging, ...(bucket && { bucket }) }));
  if (query.get("state") === undefined && !asksQuestions) {
    const page = asked.then((all) => keys.conflicts(all)).then(known);
    return work(exchange, page, ({ conflicts, cursor, total, others, unchecked, partial }) => ({
      conflicts: conflicts.map((each) => withTable(keys, each)),
      cursor,
      total,
      others,
      unchecked,
      partial,
    }));
  }
  const mayRead = (name: string): boolean => exchange.caller.may("read", name);
  const page = asked.then((all) => listInbox(keys, all, state)).then(known);
  work(exchange, asksQuestions ? page.then((all) => withQuestions(keys, all, mayRead)) : page, (all) =>
    documents.inboxDocument({ ...all, conflicts: all.conflicts.map((each) => withTable(keys, each)) }),
  );
}

function known<Page extends ConflictViews>(page: Page): Page {
  const outcome = conflictsIfKnown(page);
  if (outcome.ok) return page;
  throw new NodeFailure(outcome.failure);
}

export function show(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const name = keyNamesOf(api, target);
  const { query } = target;
  const keys = keysOf(exchange, timeoutOf(exchange, query));
  work(exchange, showConflict(keys, name, flag(query, "reading", false)), (shown) => {
    const kind = shown.story.versions.some(({ deleted }) => !deleted) ? readKinds.value : readKinds.nothing;
    const context = namedContext(shown.context, kind);
    return {
      ...documents.conflictDocument(api.primitives, withTable(keys, name), { ...shown, context }),
      mayConfigure: exchange.caller.may("configure", name.bucket),
    };
  });
}

export function decide(exchange: Exchange, target: Target): void {
  const { limits } = exchange.api;
  const name = keyNamesOf(exchange.api, target);
  // The body has room for the chosen value, for small fields, and for the key's encoded state, which the client got
  // with the conflict and sends back. The value counts six times, because JSON escapes a control character with six
  // bytes.
  const bytesMax = SMALL + 6 * limits.valueBytesMax + STATE_CHARS_MAX;
  order(exchange, target, resolveOrder, bytesMax, async (keys, asked, by) => {
    const { context, how = "", document: isDocument } = asked;
    if (asked.value !== undefined) checkValueBytes(exchange, Buffer.from(asked.value, asked.encoding));
    const state = asked.state === undefined ? undefined : Buffer.from(asked.state, "base64");
    const { readName, token } = splitContext(Buffer.from(context ?? "", "base64url"));
    const decision = { context: token, result: resultOf(asked), how, by, state, isDocument };
    const resolved = await (isDocument && readName !== undefined
      ? exchange.api.saves.run(keys, name, decision, { readName, caller: exchange.caller.name })
      : resolve(keys, name, decision));
    const next = isDocument ? namedContext(resolved.context, readKinds.value) : resolved.context;
    return documents.resolvedDocument({ ...resolved, context: next });
  });
}

function resultOf(asked: z.infer<typeof resolveOrder>): Decision["result"] {
  const { value, encoding = "utf8", contentType, delete: isDelete = false, expires, merge } = asked;
  if (merge !== undefined) {
    const other = (["value", "encoding", "contentType", "delete", "expires"] as const).find((each) => each in asked);
    if (other === undefined) return { merge: merge === "exact" ? "merge" : merge };
    throw new ProblemError("bad-parameter", `the body has "merge", and so cannot have "${other}"`);
  }
  if (isDelete === (value !== undefined)) {
    throw new ProblemError("bad-parameter", 'the body has a "value", "delete": true or "merge", and only one of them');
  }
  if (value === undefined) return { delete: true };
  // The value is decoded and encoded anew, so that valid text always has the encoding `utf8`, even if the client has
  // sent it in base64. The key's versions are encoded the same way for comparison. So if the client has chosen one of
  // them, it is recognized, and its content type is kept unless the client gives one.
  return { ...valueDocument(Buffer.from(value, encoding)), contentType, expires };
}

export function takeBack(exchange: Exchange, target: Target): void {
  const name = keyNamesOf(exchange.api, target);
  order(exchange, target, undoOrder, SMALL, async (keys, { resolution }, by) => ({
    siblings: await undo(keys, name, resolution, by),
  }));
}

export function note(exchange: Exchange, target: Target): void {
  const name = keyNamesOf(exchange.api, target);
  order(exchange, target, noteChange, SMALL, async (keys, { postponed, assigned }, by) => {
    const taken = { postponed, assigned, by: by ?? null, at: keys.nowMs() };
    if (await setNote(keys, name, taken)) return documents.noteDocument(taken);
    const detail = `at most ${NOTES_MAX} conflicts can be put off or assigned, and fewer with very long names; resolve some of them first`;
    throw new ProblemError("overloaded", detail);
  });
}

export function history(exchange: Exchange, { query }: Target): void {
  const { bucket } = bucketIn(query);
  const limit = wholeNumber(query, "limit", { least: 1, most: 500, unless: 100 });
  const keys = keysOf(exchange, timeoutOf(exchange, query));
  work(exchange, readHistory(keys), (entries) => {
    const isShown = (name: string | null): boolean =>
      name === null ? hasAll(exchange, "list") : exchange.caller.may("list", name);
    const found = linesOf(entries, keys.nowMs()).filter(
      (entry) => (bucket === undefined || entry.bucket === bucket) && isShown(entry.bucket),
    );
    return { resolutions: found.slice(0, limit).map((each) => documents.resolutionDocument(withTable(keys, each))) };
  });
}

export function applyToMany(exchange: Exchange, target: Target): void {
  order(exchange, target, bulkOrder, BULK_BYTES_MAX, async (keys, asked, by) => {
    const { rule, bucket, age = 0, dryRun = false, limit = BULK_DEFAULT, cursor, batch } = asked;
    const ageMs = 1_000 * age;
    // A request that names no keys also needs the permission `list`, because its response reveals which keys exist.
    const needs: readonly Right[] = asked.keys === undefined ? ["read", "write", "list"] : ["read", "write"];
    const allowed = (name: string | undefined): Scope =>
      scoped(exchange, needs, name === undefined ? undefined : checkedBucket(name));
    const previewed = asked.keys?.map((each) => {
      allowed(each.bucket);
      return { ...checkedNames(exchange.api, each), seen: each.seen };
    });
    const [only, other] = new Set(asked.keys?.map((each) => each.bucket));
    if (bucket !== undefined && only !== undefined && (only !== bucket || other !== undefined)) {
      throw new ProblemError("bad-parameter", `"keys" names a key outside of the bucket ${bucket}`);
    }
    const named = other === undefined ? (only ?? bucket) : undefined;
    const most = Math.min(limit, BULK_MAX);
    const page = {
      rule,
      previewed,
      bucket: await bucketMeant(exchange, keys, allowed(named)),
      ageMs,
      merges: asked.merges,
      limit: most,
      cursor: cursor ?? undefined,
      dryRun,
      batch: batch ?? undefined,
      by,
    };
    const done = await applyRule(keys, page);
    return documents.bulkDocument({ ...done, results: done.results.map((each) => withTable(keys, each)) });
  });
}

export function takeBackMany(exchange: Exchange, target: Target): void {
  const id = decodeSegment(target.path[3] ?? "", "the id");
  // This undoes a bulk resolution, which applied one rule to many conflicts. It needs the permission to write all
  // buckets, because that rule may have changed keys in any of them.
  requireAll(exchange, "write");
  order(exchange, target, bulkUndoOrder, SMALL, (keys, { cursor }, by) =>
    undoRule(keys, id, { page: Number(cursor ?? 0), by }),
  );
}

function bucketMeant({ api }: Exchange, keys: NodeKeys, scope: Scope): Promise<string | undefined> {
  return keys.ask((reply) => findBucketMeant(api.node, scope, keys.leftMs(), reply));
}

/**
 * If `about` names an item of a DynamoDB table, adds the table's name and the item's key values. People know the item
 * by these, and not by the bucket and key under which it is stored.
 */
function withTable<T extends Pick<Resolution, "bucket" | "key" | "sort">>(keys: NodeKeys, about: T): T {
  const { bucket, key, sort } = about;
  return bucket === null || key === null
    ? about
    : { ...about, table: tableNameOf(keys.tableOf(bucket), { key, sort }) };
}

function bucketIn(query: Query): { readonly bucket?: string } {
  const bucket = query.get("bucket") ?? "";
  return bucket === "" ? {} : { bucket: checkedBucket(bucket) };
}

function ageOf(query: Query): number {
  return 1_000 * wholeNumber(query, "age", { least: 0, most: 3_155_760_000, unless: 0 });
}
