/**
 * Compares JSON values field by field, and builds a result from a person's choices, in the console and at a terminal.
 */
import { stringifyLike } from "./exact-json.js";
import type { Choice } from "./write-back.js";

/** Undefined if a version does not have the field. */
export type JsonValue = unknown;

export interface JsonField {
  readonly path: readonly string[];
  /** The field's value in each version. */
  readonly values: readonly JsonValue[];
  readonly isSame: boolean;
}

/** The index of a version, or `join`: the elements of all lists, each once. */
export type FieldChoice = number | "join";
/** The choice for each field, by its name. */
export type FieldChoices = ReadonlyMap<string, FieldChoice>;

/**
 * Returns a row for each field. If every version has an object there, its fields are compared separately; all other
 * values are compared as a whole.
 */
export function fieldsOf(versions: readonly JsonValue[], path: readonly string[] = []): readonly JsonField[] {
  if (!versions.every(isObject) || versions.every((version) => Object.keys(version).length === 0)) {
    const [first, ...others] = versions.map(textOf);
    return [{ path, values: versions, isSame: others.every((other) => other === first) }];
  }
  const names = [...new Set(versions.flatMap((version) => Object.keys(version)))];
  return names.flatMap((name) =>
    fieldsOf(
      versions.map((version) => (Object.hasOwn(version, name) ? version[name] : undefined)),
      [...path, name],
    ),
  );
}

export function fieldName({ path }: Pick<JsonField, "path">): string {
  return JSON.stringify(path);
}

export function canJoin({ values }: JsonField): boolean {
  const there = values.filter((value) => value !== undefined);
  return there.length > 1 && there.every(Array.isArray);
}

/** The value of a field in the result; undefined if the result does not have the field. */
export function chosenValue(field: JsonField, choice: FieldChoice): JsonValue {
  if (choice !== "join") return field.values[choice];
  const known = new Map<string, JsonValue>();
  for (const element of field.values.flatMap((value) => (Array.isArray(value) ? (value as JsonValue[]) : [])))
    if (!known.has(textOf(element))) known.set(textOf(element), element);
  return [...known.values()];
}

/** Returns the result, or undefined while a differing field has no choice yet. */
export function resultOf(
  fields: readonly JsonField[],
  choices: FieldChoices,
): { readonly value: JsonValue } | undefined {
  let root: JsonValue = {};
  for (const field of fields) {
    const choice = field.isSame ? 0 : choices.get(fieldName(field));
    if (choice === undefined) return undefined;
    const value = chosenValue(field, choice);
    if (field.path.length === 0) root = value;
    else put(root as Record<string, JsonValue>, field.path, value);
  }
  return { value: root };
}

/**
 * What the choices come to: one version if all name it, or else a merge that is laid out like `like`, the text of the
 * first version. Undefined while a differing field has no choice yet.
 */
export function choiceOfFields(fields: readonly JsonField[], choices: FieldChoices, like: string): Choice | undefined {
  const result = resultOf(fields, choices);
  if (result === undefined) return undefined;
  const [only, other] = new Set(choices.values());
  if (typeof only === "number" && other === undefined) return { kind: "take", from: only };
  return { kind: "merge", from: 0, text: stringifyLike(result.value, like) };
}

function put(root: Record<string, JsonValue>, path: readonly string[], value: JsonValue): void {
  const [name = "", ...rest] = path;
  // Defined instead of assigned, so that a field may be called __proto__.
  const define = (content: JsonValue): void =>
    void Object.defineProperty(root, name, { value: content, enumerable: true, configurable: true, writable: true });
  // The objects around a field remain, even if the result does not have the field.
  if (rest.length === 0) return value === undefined ? undefined : define(value);
  if (!Object.hasOwn(root, name)) define({});
  put(root[name] as Record<string, JsonValue>, rest, value);
}

/** Equal for equal values, even if their fields have another order. */
function textOf(value: JsonValue): string {
  const text = JSON.stringify(value, (_name, part: JsonValue) =>
    isObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  ) as string | undefined;
  return text ?? "";
}

function isObject(value: JsonValue): value is Record<string, JsonValue> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
