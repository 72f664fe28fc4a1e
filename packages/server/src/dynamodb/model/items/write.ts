/**
 * The write of one item in two steps. `planWrite` rejects what is invalid whatever the stored item is, and `applyWrite`
 * then tests the condition on the stored item and computes the new one.
 */
import { DynamoError, invalid, itemMismatch, SchemaMismatch } from "../errors.js";
import { holds } from "../expressions/evaluate.js";
import { project } from "../expressions/project.js";
import type { Condition, Update } from "../expressions/tree.js";
import { applyUpdate, broughtBytes, sampleOf, updatedPaths, updateTooLarge } from "../expressions/update.js";
import { ITEM_BYTES_MAX, ITEM_JSON_BYTES_MAX } from "../limits.js";
import { type Index, type Table, WRITES_TAG } from "../table.js";
import type { KeySchema } from "../values/keys.js";
import { itemTooLarge } from "../values/read.js";
import { itemSize } from "../values/size.js";
import type { Item } from "../values/value.js";
import { type Usage, writeUsage } from "./capacity.js";
import { checkIndexKeys } from "./entries.js";
import { attributesOf, checkKey, checkKeyIn, checkKeysAreScalars, keyOf } from "./keys.js";
import { storedSize } from "./outline.js";
import { decodeItem, encodeItem } from "./stored.js";

export type ReturnValues = "NONE" | "ALL_OLD" | "ALL_NEW" | "UPDATED_OLD" | "UPDATED_NEW";

interface Options {
  readonly condition?: Condition | undefined;
  /**
   * The actions of an update. An update without any leaves an item's attributes as they are, and creates a missing item
   * with only its key.
   */
  readonly update?: Update | undefined;
  readonly returns?: ReturnValues | undefined;
  /** Whether the error for a failed condition includes the item (`ReturnValuesOnConditionCheckFailure`). */
  readonly showsFailed?: boolean | undefined;
  readonly isMetered?: boolean | undefined;
}

/** The kinds of write. `check` only tests its condition, and `expire` is the delete of an item whose TTL has passed. */
type Action = "put" | "update" | "delete" | "check" | "expire";

export type WriteRequest = Options &
  ({ readonly action: "put"; readonly item: Item } | { readonly action: Exclude<Action, "put">; readonly key: Item });

/**
 * The write of one item, with all that is needed to apply it on another node or in a worker process, without the
 * table's definition.
 */
export interface ItemWrite {
  readonly rules: WriteRules;
  /** The JSON of the item to store for a put. For all other writes, the JSON of the item's key. */
  readonly given: Uint8Array;
}

/** What a write does, apart from its item or key. It must be plain JSON, because it is sent between nodes. */
export interface WriteRules extends Options {
  readonly action: Action;
  /**
   * The table's key and indexes. Set only if the write needs them: to compute its consumed capacity, or to refuse an
   * update that would give an index's key attribute an invalid value, such as one of the wrong type.
   */
  readonly table?: { readonly key: KeySchema; readonly indexes: readonly Index[] } | undefined;
}

export interface PlannedWrite extends ItemWrite {
  readonly table: Table;
  readonly key: Item;
}

/** The parts of a write's response: the attributes that it returns, and the capacity that it has consumed. */
export interface Written {
  /** The JSON of the attributes that `ReturnValues` asks for; undefined if there are none. */
  readonly attributes?: Uint8Array | undefined;
  readonly usage?: Usage | undefined;
}

export interface Applied {
  /**
   * The item's stored JSON after the write; undefined if there is no item. If the write only checks a condition, this
   * is the very same array that `applyWrite` was given, by which its caller sees that nothing must be stored.
   */
  readonly stored: Uint8Array | undefined;
  readonly written: Written;
}

export const CONDITION_FAILED = "The conditional request failed";

export const conditionFailed = (item: Item | undefined): DynamoError =>
  new DynamoError("ConditionalCheckFailedException", CONDITION_FAILED, item && { Item: item });

/** The error for a feature that an eventually consistent table lacks. `what` names it, such as "A transaction". */
export const needsConsistency = ({ name }: Table, what: string): DynamoError =>
  invalid(
    `${what} needs a consistent table, but ${name} was created with the tag ${WRITES_TAG}=available, and takes writes that no majority has seen`,
  );

/**
 * Rejects an item that is too large, which Amazon does before it looks for the table. An item's size is never above the
 * length of `json`, the request that contains it, so the item is measured only if that request exceeds the limit.
 */
export function checkItemSize(item: Item, json: Uint8Array): void {
  if (json.length > ITEM_BYTES_MAX && itemSize(item) > ITEM_BYTES_MAX) throw itemTooLarge();
}

function storable(item: Item): Uint8Array {
  const bytes = encodeItem(item);
  if (bytes.length <= ITEM_JSON_BYTES_MAX) return bytes;
  throw invalid(`${itemTooLarge().message}: with its numbers written out, its JSON is larger than 4 MB`);
}

/**
 * Validates a write against its table, and encodes it. This throws those errors that do not depend on the stored item.
 */
export function planWrite(table: Table, request: WriteRequest): PlannedWrite {
  const { action, condition, update, returns, showsFailed, isMetered } = request;
  const indexes = [...table.localIndexes, ...table.globalIndexes];
  const given = request.action === "put" ? request.item : request.key;
  const encoded = storable(given);
  if (action === "put") {
    if (encoded.length > ITEM_BYTES_MAX && storedSize(encoded) > ITEM_BYTES_MAX) throw itemTooLarge();
    checkKeyIn(table.key, given);
    checkIndexKeys(indexes, given, "put");
  } else {
    checkKey(table.key, given);
  }
  if (update !== undefined) checkUpdate(table, indexes, update);
  if (table.isAvailable && condition !== undefined && action !== "expire") throw needsConsistency(table, "A condition");
  const needsTable = isMetered === true || (update !== undefined && indexes.length > 0);
  const ofTable = needsTable ? { key: table.key, indexes } : undefined;
  const rules = { action, condition, update, returns, showsFailed, isMetered, table: ofTable };
  return { table, key: keyOf(table.key, given), given: encoded, rules };
}

function checkUpdate(table: Table, indexes: readonly Index[], update: Update): void {
  for (const action of update) {
    const [name] = action.path;
    if (attributesOf(table.key).some((attribute) => attribute.name === name))
      throw itemMismatch(`Cannot update attribute ${name}. This attribute is part of the key`);
    const sample = action.path.length === 1 ? sampleOf(action) : undefined;
    if (sample !== undefined) checkIndexKeys(indexes, { [name]: sample }, "update");
  }
  checkKeysAreScalars(table, updatedPaths(update));
  // As at Amazon, an update whose SET actions alone bring more data than an item may hold is rejected before the item
  // is read, even if its condition would fail, or `if_not_exists` would leave the item small.
  if (broughtBytes(update.filter(({ op }) => op === "SET")) > ITEM_BYTES_MAX)
    throw new SchemaMismatch(updateTooLarge().message);
}

export const looksAtItem = ({ action, condition, returns = "NONE", isMetered }: WriteRules): boolean =>
  action === "update" || condition !== undefined || returns !== "NONE" || isMetered === true;

/**
 * Computes the result of a write on the `stored` item. Throws if the condition fails, or if the update does not fit the
 * item. Items are parsed only where that is needed.
 */
export function applyWrite({ rules, given }: ItemWrite, stored: Uint8Array | undefined): Applied {
  const { action, condition, isMetered, table } = rules;
  const before = looksAtItem(rules) && stored !== undefined ? decodeItem(stored) : undefined;
  if (condition !== undefined && !holds(condition, before))
    throw conditionFailed(rules.showsFailed === true ? before : undefined);

  let after: Item | undefined;
  let next: Uint8Array | undefined;
  if (action === "put") {
    after = isMetered === true ? decodeItem(given) : undefined;
    next = given;
  } else if (action === "update") {
    after = updated(rules, before, given);
    next = after && storable(after);
  } else if (action === "check") {
    after = before;
    next = stored;
  }
  const usage = isMetered === true && table ? writeUsage(table.key, table.indexes, before, after) : undefined;
  return { stored: next, written: { attributes: returned(rules, before, after), usage } };
}

function updated({ update = [], table }: WriteRules, before: Item | undefined, key: Uint8Array): Item | undefined {
  const onlyRemoves = update.length > 0 && update.every(({ op }) => op === "REMOVE" || op === "DELETE");
  if (before === undefined && onlyRemoves) return undefined;
  const after = applyUpdate(update, before ?? decodeItem(key));
  if (itemSize(after) > ITEM_BYTES_MAX) throw updateTooLarge();
  if (table !== undefined) checkIndexKeys(table.indexes, project(updatedPaths(update), after), "result");
  return after;
}

/**
 * The JSON of the attributes that a write returns, as its `ReturnValues` (`returns`) asks: of the item `before` or
 * `after` it, either all or only the updated ones. Undefined if there are none.
 */
export function returned(
  { returns = "NONE", update = [] }: WriteRules,
  before: Item | undefined,
  after: Item | undefined,
): Uint8Array | undefined {
  const item = returns === "ALL_OLD" || returns === "UPDATED_OLD" ? before : after;
  if (returns === "NONE" || item === undefined) return undefined;
  if (returns === "ALL_OLD" || returns === "ALL_NEW") return encodeItem(item);
  const touched = project(updatedPaths(update), item);
  return Object.keys(touched).length === 0 ? undefined : encodeItem(touched);
}
