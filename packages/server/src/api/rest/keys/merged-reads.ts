/** Merges what a request has read: one key, or each item of a page, a batch or a watch (I636). */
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

/** Undefined if there is nothing to merge. @throws NodeFailure */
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
  /** What a read of this key alone answers. */
  readonly status: 200 | 300 | 404;
}

const raw = (value: unknown): RawJson => new RawJson(Buffer.from(JSON.stringify(value)));
const NO_VALUE: MergedItem = { fields: { merged: raw(null), paths: raw([]) }, status: 404 };

/** The items of one answer. One that cannot be merged says so itself, and the others are shown. */
export class ItemMerges {
  /** Paths repeat the names above them, so the size of the values does not bound them. */
  #room = limits.mergeViewBytesMax;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly api: RestContext,
    private readonly form: MergedForm,
  ) {}

  /** One after the other, so that an answer cannot fill the worker's queue. @throws NodeFailure if the node is too busy */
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

/** As for versions that are bytes: the whole value is open. */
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
