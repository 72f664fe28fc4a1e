/**
 * Merges the siblings of a read, for `?siblings=merge` and `?siblings=document`. Numbers in the result keep the digits
 * with which they were written.
 */
import { mergeText } from "@kvorum/client/internal";
import {
  fail,
  ok,
  printJsonWithin,
  limits,
  showDocument,
  siteField,
  stampMs,
  writerField,
  type Primitives,
  type Computation,
  type Held,
  type Json,
  type MergeRules,
  type OpenPath,
  type Sibling,
} from "@kvorum/core";
import { merged as mergedItem } from "../../../dynamodb/model/items/merging.js";
import { decodeItem } from "../../../dynamodb/model/items/stored.js";
import { weightOfView } from "../../../conflicts/computations.js";
import { mergerWith } from "../../../conflicts/merging.js";
import { RawJson } from "../../../values/json-pieces.js";
import type { MergedForm } from "../parameters.js";
import type { EnvelopeDocument } from "./envelope.js";

export interface MergeOrder {
  /** The key's versions that have a value, in the order in which the HTTP response lists them as `siblings`. */
  readonly versions: readonly Sibling[];
  /** The deletes that conflict with `versions`. They are passed only for `siblings=document`, which reports them. */
  readonly deletes?: readonly Sibling[];
  readonly rules: MergeRules;
  readonly form: MergedForm;
  /**
   * What the response shows, and so what the merge must produce. `envelope`: the JSON response with all siblings and a
   * description of their merge. `value`: only the merged bytes, or the envelope if the merge gives no single value.
   * `item`: as one item of a list or batch, only the merged value and its conflicting paths.
   */
  readonly shows: "value" | "envelope" | "item";
  /**
   * For an item of an eventually consistent DynamoDB table: all its versions, including deletes. The item that the
   * DynamoDB API would return is computed from them. It is set only if `form` is `document` or `shows` is `item`.
   */
  readonly ofTable?: readonly Sibling[] | undefined;
}

export interface MergedRead {
  /**
   * The HTTP status. 300 means that the versions conflict or cannot be merged, so that there is no single value to
   * return. A JSON document (`siblings=document`) gets 200 despite conflicts, because it takes the newest value
   * wherever the versions conflict. 404 means that a DynamoDB table's item is deleted.
   */
  readonly status: 200 | 300 | 404;
  readonly questions: number;
  /** If the versions could not be merged at all, the reason. */
  readonly unmerged: string | undefined;
  /**
   * The merged value, if the request wants only the value and `status` is 200. Otherwise `fields` describes the merge.
   */
  readonly bytes: Uint8Array | undefined;
  readonly contentType: string;
  /**
   * The description of the merge for a JSON response, already serialized, in this order: `merged` (the value), `paths`
   * (the conflicts) and, if they are shown, the common `ancestor` and each sibling's `changed` paths. Empty if the
   * response has only the merged bytes.
   */
  readonly fields: readonly (Uint8Array | undefined)[];
}

const VIEW_TOO_LARGE = fail(
  "too-large",
  `the description of this merge is above ${limits.mergeViewBytesMax} bytes; read the siblings instead`,
);

export const MERGE_READ: Computation<MergeOrder, MergedRead> = {
  name: "merge",
  weightOf: (order) =>
    order.versions.length === 1 ? (order.versions[0] as Sibling).value.length : weightOfView(order),
  run(order, primitives) {
    const { status, value, bytes, contentType, open, unmerged, history } =
      asDocument(order, primitives) ?? asMerge(order, primitives);
    const fields: (Uint8Array | undefined)[] = [];
    const isValue = order.shows === "value" && status === 200;
    const read = { status, questions: open.length, unmerged, bytes: isValue ? bytes : undefined, contentType, fields };
    if (isValue) return ok(read);
    let room = limits.mergeViewBytesMax;
    for (const field of [value, open.map(pathDocument), ...(order.shows === "item" ? [] : (history?.() ?? []))]) {
      const json = field === undefined ? "" : printJsonWithin(room, field);
      if (json === undefined) return VIEW_TOO_LARGE;
      room -= json.length;
      fields.push(json === "" ? undefined : Buffer.from(json));
    }
    return ok(read);
  },
};

interface Shown extends Pick<MergedRead, "status" | "bytes" | "contentType"> {
  readonly value: Json;
  readonly open: readonly OpenPath[];
  readonly unmerged?: string | undefined;
  /**
   * Computes the details that only the full JSON response with all siblings shows, as a list. Its first element is the
   * versions' common ancestor. Each further one belongs to one version, and lists the paths that this version has
   * changed.
   */
  readonly history?: () => readonly (Json | undefined)[];
}

/**
 * Merges the versions into one JSON document. Where they conflict at a path, it has the newest of the conflicting
 * values. Undefined if the request is for neither a document nor a DynamoDB table's item, or if no version is JSON.
 */
function asDocument(
  { versions, deletes = [], rules, form, ofTable }: MergeOrder,
  primitives: Primitives,
): Shown | undefined {
  if (form !== "document" && ofTable === undefined) return undefined;
  const shown = showDocument([...versions, ...deletes], rules, {
    text: primitives.text,
    keyedHash: primitives.keyedHash,
    mergeText,
  });
  if (shown === undefined) return undefined;
  const { value, contentType, questions: open } = shown;
  if (ofTable === undefined) return { status: 200, value, bytes: shown.bytes, contentType, open };
  const { bytes } = mergedItem(primitives, ofTable);
  if (bytes === undefined) return { status: 404, value: null, bytes, contentType, open: [] };
  const status = form === "merge" && open.length > 0 ? 300 : 200;
  return { status, value: decodeItem(bytes) as Json, bytes, contentType, open };
}

function asMerge({ versions, rules, form }: MergeOrder, primitives: Primitives): Shown {
  const merge = mergerWith(rules, primitives).merge(versions);
  const { value = null, bytes, contentType, open, reason } = merge;
  const unmerged = reason ?? (form === "document" && bytes === undefined ? "no version is JSON" : undefined);
  const history = (): (Json | undefined)[] => {
    const ancestor = merge.ancestor();
    return [ancestor && heldDocument(ancestor), ...merge.changed().map((each) => each.map(({ path }) => path))];
  };
  return { status: bytes === undefined ? 300 : 200, value, bytes, contentType, open, unmerged, history };
}

export interface MergedFields {
  readonly merged: RawJson;
  readonly paths: RawJson;
  readonly unmerged?: string | undefined;
}

/**
 * The fields that a merge adds to a JSON response: the `merged` value, the conflicting `paths`, and the reason if the
 * versions are `unmerged`. Do not pass a merge that was run only for the value's bytes (`shows: "value"`), because its
 * `fields` may be empty.
 */
export function mergedFields({ fields: [merged, paths], unmerged }: MergedRead): MergedFields {
  return { merged: new RawJson(merged as Uint8Array), paths: new RawJson(paths as Uint8Array), unmerged };
}

/**
 * Adds the description of a merge to an envelope, the JSON response with all siblings of a key. The merge must be that
 * of the envelope's siblings, in their order.
 */
export function mergedEnvelope(envelope: EnvelopeDocument, merge: MergedRead): object {
  const [ancestor, ...changed] = merge.fields.slice(2).map((json) => json && new RawJson(json));
  const siblings = envelope.siblings.map((sibling, at) => ({ ...sibling, changed: changed[at] }));
  return { ...envelope, siblings, ...mergedFields(merge), ancestor };
}

function pathDocument({ path, kind, ancestor, candidates }: OpenPath): Json {
  return {
    path,
    kind,
    ...(ancestor !== undefined && { ancestor: heldDocument(ancestor) }),
    candidates: candidates.map((candidate) => ({
      ...heldDocument(candidate),
      siblings: candidate.versions,
      timestamp: stampMs(candidate.stamp),
      ...siteField(candidate.site),
      ...writerField(candidate.writer),
    })),
  };
}

function heldDocument({ value }: Held): Record<string, Json> {
  return value === undefined ? {} : { value };
}
