/**
 * The JSON data of a watch's `change` events. All watchers on a node get the same `KeyChange` objects, so each change
 * is merged and serialized only once.
 */
import type { KeyChange, Primitives } from "@kvorum/core";
import { jsonBytes } from "../../../values/json-pieces.js";
import type { RestContext } from "../exchange.js";
import { itemDocument } from "../keys/envelope.js";
import { ItemMerges, type MergedItem } from "../keys/merged-reads.js";
import { kindOfRead, nameOfRead } from "../keys/named-reads.js";
import type { MergedForm } from "../parameters.js";

/**
 * A change as JSON. A large one that differs for each watcher, by its read name, is a list of pieces, so that the
 * watchers share the large pieces.
 */
export type ChangeJson = Printed | readonly Buffer[];
type Printed = string | Buffer;

const CONTEXT_FIELD = ',"context":"';

/**
 * A change up to this size is kept as a string. A larger one stays a buffer, which the watchers share without copying
 * it.
 */
const JOINED_BYTES_MAX = 16 * 1024;

const plain = new WeakMap<KeyChange, Printed>();
const merged: Record<MergedForm, WeakMap<KeyChange, Promise<Printed>>> = {
  merge: new WeakMap(),
  document: new WeakMap(),
};

export function changeJson(primitives: Primitives, change: KeyChange): ChangeJson {
  const json = plain.get(change) ?? printed(primitives, change);
  plain.set(change, json);
  return json;
}

/**
 * The JSON of each change, with the merge of its siblings.
 * @throws NodeFailure if the node is too busy to merge
 */
export async function mergedChangesJson(
  api: RestContext,
  bucket: string,
  changes: readonly KeyChange[],
  form: MergedForm,
): Promise<ChangeJson[]> {
  const merges = new ItemMerges(api, form);
  const known = merged[form];
  const all = [];
  for (const change of changes) {
    let json = known.get(change);
    if (json === undefined) {
      json = merges.of(bucket, change.got).then((item) => printed(api.primitives, change, item));
      known.set(change, json);
      json.catch(() => known.delete(change));
    }
    all.push(form === "document" ? named(api, change, await json) : await json);
  }
  return all;
}

/**
 * Inserts a new read name into the context of a change's JSON, so that each watcher of a document gets a context of its
 * own (named-reads.ts).
 */
function named(api: RestContext, { got }: KeyChange, json: Printed): ChangeJson {
  if (got.context.length === 0) return json;
  // The first match is the real field: only the key and the sort key come before it, and any quotes in those are
  // escaped.
  const at = json.indexOf(CONTEXT_FIELD) + CONTEXT_FIELD.length;
  const name = nameOfRead(api, kindOfRead(api, got));
  if (typeof json === "string") return json.slice(0, at) + name + json.slice(at);
  return [json.subarray(0, at), Buffer.from(name), json.subarray(at)];
}

function printed(primitives: Primitives, { key, sort, got }: KeyChange, merge?: MergedItem): Printed {
  const item = itemDocument(primitives, got);
  const deleted = item.siblings.length === 0 || merge?.status === 404;
  const json = jsonBytes({ key, sort, deleted, ...item, ...merge?.fields }, Infinity) as Buffer;
  return json.length > JOINED_BYTES_MAX ? json : json.toString();
}
