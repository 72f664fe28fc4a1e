/**
 * Merges the siblings that a request has read: those of one key, or of each item of a page, a batch or a watch (I636).
 */
import { limits, stampMs, versionsOf, type Got, type Sibling } from "@kvorum/core";
import { stateIn } from "../../../dynamodb/model/items/merging.js";
import { RawJson } from "../../../values/json-pieces.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { computed } from "../../../base/pacing.js";
import type { RestContext } from "../exchange.js";
import type { MergedForm } from "../parameters.js";
import { deletesOf, siblingsOf } from "./envelope.js";
import { MERGE_READ, mergedFields, type MergedFields, type MergedRead, type MergeOrder } from "./merge-document.js";

export interface Found {
  readonly bucket: string;
  readonly got: Got;
  readonly siblings: readonly Sibling[];
}

/**
 * Starts the merge of a read's siblings. Undefined if there is nothing to merge: the key has no value, or the response
 * `shows` only the value and there is a single version, with no delete to merge it with. The promise may reject with a
 * `NodeFailure`.
 */
export function mergeOf(
  { node, primitives, tables }: RestContext,
  { bucket, got, siblings }: Found,
  form: MergedForm,
  shows: MergeOrder["shows"],
): Promise<MergedRead> | undefined {
  const isItem = (form === "document" || shows === "item") && tables?.catalog.ofBucket(bucket)?.isAvailable === true;
  const ofTable = isItem ? versionsOf(stateIn(primitives, got)) : undefined;
  const deletes = form === "document" && !isItem ? deletesOf(primitives, got) : [];
  if (siblings.length === 0 || (shows === "value" && (ofTable ?? siblings).length + deletes.length === 1))
    return undefined;
  const rules = node.bucketConfig(bucket).merge ?? {};
  return computed(primitives, MERGE_READ, { versions: siblings, deletes, rules, form, shows, ofTable });
}

export interface MergedItem {
  readonly fields: MergedFields;
  /**
   * The item's HTTP status: 200 if there is one value to show, and 404 if the key has no value. It is 300 if the key
   * has several versions, and no single value could be made of them.
   */
  readonly status: 200 | 300 | 404;
}

const raw = (value: unknown): RawJson => new RawJson(Buffer.from(JSON.stringify(value)));
const NO_VALUE: MergedItem = { fields: { merged: raw(null), paths: raw([]) }, status: 404 };

/**
 * Merges the siblings of each item in one response, such as a page or a batch. An item that cannot be merged gets the
 * reason in its field `unmerged`, and does not fail the others. But if the node is overloaded, the item's promise
 * rejects with that error.
 */
export class ItemMerges {
  /**
   * How many more bytes the response may spend on `paths`, the items' lists of conflicts. They need a limit of their
   * own: each path repeats the names of the fields above it, so the size of the values does not bound them.
   */
  #room = limits.mergeViewBytesMax;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly api: RestContext,
    private readonly form: MergedForm,
  ) {}

  /**
   * Merges the siblings of one item. The items of a response are merged one after the other, so that a single response
   * cannot fill the queue of the worker process that runs large merges.
   * @throws NodeFailure if the node is too busy
   */
  of(bucket: string, got: Got): Promise<MergedItem> {
    const item = this.#last.then(() => this.#merge({ bucket, got, siblings: siblingsOf(this.api.primitives, got) }));
    this.#last = item.catch(() => {});
    return item;
  }

  async #merge(found: Found): Promise<MergedItem> {
    try {
      const merge = await mergeOf(this.api, found, this.form, "item");
      if (merge === undefined || merge.status === 404) return NO_VALUE;
      const fields = mergedFields(merge);
      if (merge.questions > 0 && fields.paths.bytes.length > this.#room)
        return leftOpen(found, "this response has no room for more conflicting paths; read this key alone");
      this.#room -= fields.paths.bytes.length;
      return { fields, status: merge.status };
    } catch (error) {
      if (!(error instanceof NodeFailure) || error.problem.code === "overloaded") throw error;
      return leftOpen(found, error.message);
    }
  }
}

/**
 * The result for an item that is not merged, with `unmerged` as the reason. If it has several siblings, they are
 * reported as one conflict at the path "", which stands for the whole value, with each sibling as a candidate.
 */
function leftOpen({ siblings }: Found, unmerged: string): MergedItem {
  const candidates = siblings.map(({ origin: { site, writer }, stamp }, at) => ({
    siblings: [at],
    timestamp: stampMs(stamp),
    site,
    writer,
  }));
  const paths = siblings.length > 1 ? [{ path: "", kind: "unknown", candidates }] : [];
  return { fields: { merged: raw(null), paths: raw(paths), unmerged }, status: siblings.length > 1 ? 300 : 200 };
}
