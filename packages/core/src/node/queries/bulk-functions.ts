/**
 * The write of one item in a bulk change. It runs where the item's writes are ordered, and checks the filter again
 * there, because the item may have changed since the query read it (I2914).
 */
import { equalBytes, type Reader, type Writer } from "../../base/bytes.js";
import { weightOfVersions } from "../../base/computation.js";
import { ok, type Outcome } from "../../base/failure.js";
import type { Computation, Primitives } from "../../base/primitives.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { RegisterFunction } from "../../consensus/operation.js";
import type { Value } from "../../consensus/register.js";
import { contentOf } from "../../merging/record/contents.js";
import type { Json } from "../../merging/values/json.js";
import { patchTypes } from "../../merging/values/patch.js";
import { EDIT_DOCUMENT } from "../../merging/write/document-edits.js";
import { patched, type SentPatch } from "../../merging/write/patching.js";
import type { Made, VersionsFunction } from "../../merging/write/versions-function.js";
import { documentOf } from "../../queries/examine.js";
import { isSelected, selectionIn, selectsAll } from "../../queries/selection.js";
import { asPurging } from "../../versions/operation.js";
import { blob, fields, flag, oneOf, optional, string, u32, uvarint } from "../../wire/fields.js";
import { quorum } from "../../wire/query-messages.js";

export interface ItemChange {
  /** A `selectionText`. */
  readonly selection: string;
  /** Undefined for a delete. */
  readonly patch?: SentPatch | undefined;
  readonly isPurge: boolean;
  readonly writer?: string | undefined;
  readonly w?: QuorumArg | undefined;
  readonly valueBytesMax: number;
  /** The bucket's schema, for a strongly consistent item. */
  readonly schema?: string | undefined;
  /** A random number, which the result repeats. A result with another one is that of an earlier attempt. */
  readonly nonce: number;
}

/** What a write has done. `missed` means that the item no longer matches. The first byte of a result is its index. */
export const itemEffects = ["missed", "unchanged", "changed", "repeated"] as const;
export type ItemEffect = (typeof itemEffects)[number];

const codec = fields({
  selection: string,
  patch: optional(fields({ type: oneOf(patchTypes), bytes: blob })),
  isPurge: flag,
  writer: optional(string),
  w: quorum,
  valueBytesMax: uvarint,
  schema: optional(string),
  nonce: u32,
});
const encoding = {
  write: (writer: Writer, change: ItemChange): void => codec.write(writer, change),
  read: (reader: Reader): ItemChange => codec.read(reader),
};

function resultOf(effect: ItemEffect, { nonce }: ItemChange): Uint8Array {
  return Uint8Array.of(itemEffects.indexOf(effect), nonce >>> 24, nonce >>> 16, nonce >>> 8, nonce);
}

export function effectIn(result: Uint8Array, change: ItemChange): ItemEffect {
  const effect = itemEffects[result[0] ?? 0] ?? "missed";
  return effect === "missed" || equalBytes(result, resultOf(effect, change)) ? effect : "repeated";
}

/** A delete without a filter also takes the values that are not JSON. */
function isMeant(change: ItemChange, documentOf: () => Json | undefined): boolean {
  const selection = selectionIn(change.selection);
  if (selectsAll(selection) && change.patch === undefined) return true;
  const json = documentOf();
  return json !== undefined && isSelected(selection, json);
}

function weightOfChange({ selection, patch }: ItemChange, stored: number): number {
  return stored * (1 + selectionIn(selection).passes) + 4 * (patch?.bytes.length ?? 0);
}

export const CHANGE_DOCUMENT: VersionsFunction<ItemChange> = {
  name: "bulk change of a document",
  action: "patch",
  quorumOf: ({ w }) => w,
  ...encoding,
  weightOf: ({ argument, versions, attempt }) =>
    attempt === "done" ? 0 : weightOfChange(argument, weightOfVersions(versions)),
  run(input, primitives) {
    const { argument: change, versions, rules, attempt } = input;
    const { patch, writer } = change;
    const done = (effect: ItemEffect, made: Made = { versions: [] }): Outcome<Made> =>
      ok({ ...made, result: resultOf(effect, change) });
    if (attempt === "done") return done("repeated");
    if (versions.every(({ deleted }) => deleted) || !isMeant(change, () => documentOf(versions, rules, primitives)))
      return done("missed");
    if (patch === undefined) {
      const operation = change.isPurge && input.operation ? asPurging(input.operation, "key") : undefined;
      return done("changed", { versions: [{ value: undefined, writer, operation }] });
    }
    const edit = {
      action: "patch",
      value: patch.bytes,
      contentType: patch.type,
      ifAbsent: false,
      writer,
      operation: undefined,
    } as const;
    const valueBytesMax = Math.min(input.valueBytesMax, change.valueBytesMax);
    const made = EDIT_DOCUMENT.run({ ...input, argument: edit, valueBytesMax }, primitives);
    if (!made.ok) return made;
    const [before, other] = versions;
    const after = made.value.versions[0]?.value;
    const isSame =
      other === undefined && before !== undefined && after !== undefined && equalBytes(before.value, after);
    return isSame ? done("unchanged") : done("changed", made.value);
  },
};

interface ChangedValue {
  readonly effect: ItemEffect;
  readonly value?: Pick<Value, "bytes" | "contentType">;
}

export const CHANGE_VALUE: Computation<{ readonly change: ItemChange; readonly old: Value }, ChangedValue> = {
  name: "bulk change of a value",
  weightOf: ({ change, old }) => weightOfChange(change, old.bytes.length),
  run({ change, old }, primitives: Primitives) {
    const { patch, valueBytesMax, schema } = change;
    let json: Json | undefined;
    const parse = (): Json | undefined => {
      const content = contentOf({ value: old.bytes, contentType: old.contentType }, primitives.text);
      return (json = content.kind === "json" ? content.value : undefined);
    };
    if (!isMeant(change, parse)) return ok({ effect: "missed" });
    if (patch === undefined) return ok({ effect: "changed" });
    const result = patched({ patch, old, valueBytesMax, demands: { rules: {}, schema } }, json, primitives);
    if (!result.ok) return result;
    return ok({ effect: equalBytes(result.value.bytes, old.bytes) ? "unchanged" : "changed", value: result.value });
  },
};

export const CHANGE_REGISTER: RegisterFunction<ItemChange> = {
  name: "bulk-change",
  ...encoding,
  workOn: ({ value: old, intent }, change) =>
    old && !intent ? { computation: CHANGE_VALUE, input: { change, old } } : undefined,
  apply({ value: old, intent }, change, { ballot, primitives, computed }) {
    if (intent !== undefined) return { kind: "blocked" };
    if (old === undefined) return { kind: "done", result: resultOf("missed", change) };
    const outcome = (computed as Outcome<ChangedValue> | undefined) ?? CHANGE_VALUE.run({ change, old }, primitives);
    if (!outcome.ok) return { kind: "refused", failure: outcome.failure };
    const { effect, value: typed } = outcome.value;
    const value = typed && { ...typed, expiresAtMs: old.expiresAtMs, writer: change.writer };
    const next = effect === "changed" ? { version: ballot, value, intent: undefined } : undefined;
    return { kind: "done", next, result: resultOf(effect, change) };
  },
};
