/**
 * The JSON data of a watch's `change` events. Watchers on a node share their `KeyChange` objects, so the JSON is cached
 * for each object, and a change is not merged and serialized again for every watcher.
 */
import { newReadName } from "@kvorum/client/internal";
import type { KeyChange, Primitives } from "@kvorum/core";
import { jsonBytes } from "../../../values/json-pieces.js";
import type { RestContext } from "../exchange.js";
import { itemDocument } from "../keys/envelope.js";
import { ItemMerges, type MergedItem } from "../keys/merged-reads.js";
import { kindOfRead } from "../keys/named-reads.js";
import type { MergedForm } from "../parameters.js";

/**
 * A change of a key as JSON. With `siblings=document`, each watcher gets its own random prefix in the causal context,
 * by which a resend of its next write is recognized (named-reads.ts). A large change is then a list of pieces, so that
 * the watchers share all but that prefix.
 */
export type ChangeJson = Printed | readonly Buffer[];
type Printed = string | Buffer;

const CONTEXT_FIELD = ',"context":"';

/**
 * The JSON of a key's change is kept as a string up to this size, so that a watch can join several events, and send
 * them in one write. Larger JSON stays a buffer, which the watchers share without copying it.
 */
const JOINED_BYTES_MAX = 16 * 1024;

const plain = new WeakMap<KeyChange, Printed>();
const merged: Record<MergedForm, WeakMap<KeyChange, Promise<Printed>>> = {
  merge: new WeakMap(),
  document: new WeakMap(),
};

export function changeJson(primitives: Primitives, change: KeyChange): ChangeJson {
  return plain.getOrInsertComputed(change, () => printed(primitives, change));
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
 * Inserts a new random prefix (a read name) into the context in a change's JSON. A write that is sent with this context
 * is identified by that prefix. So each watcher needs its own, or one watcher's write would be taken for a resend of
 * another's (named-reads.ts).
 */
function named(api: RestContext, { got }: KeyChange, json: Printed): ChangeJson {
  if (got.context.length === 0) return json;
  // The first match is the JSON's field `context`, and not text inside a string: only the key and the sort key come
  // before that field, and any quotes in those are escaped.
  const at = json.indexOf(CONTEXT_FIELD) + CONTEXT_FIELD.length;
  const name = newReadName(kindOfRead(api, got));
  if (typeof json === "string") return json.slice(0, at) + name + json.slice(at);
  return [json.subarray(0, at), Buffer.from(name), json.subarray(at)];
}

function printed(primitives: Primitives, { key, sort, got }: KeyChange, merge?: MergedItem): Printed {
  const item = itemDocument(primitives, got);
  const deleted = item.siblings.length === 0 || merge?.status === 404;
  const json = jsonBytes({ key, sort, deleted, ...item, ...merge?.fields }, Infinity) as Buffer;
  return json.length > JOINED_BYTES_MAX ? json : json.toString();
}
