/** Tells whether a value equals another apart from additional fields, such as those that a schema adds as defaults. */
import { isJsonList, isJsonObject, memberOf, sameJson, type Json } from "./json.js";

type Leaves = (value: Json | undefined, other: Json) => boolean;

/** Whether `value` equals `other`, except that its objects, at any depth, may have additional fields. */
export function isExtensionOf(value: Json | undefined, other: Json, leaves: Leaves = sameJson): boolean {
  if (isJsonList(other))
    return (
      isJsonList(value) &&
      value.length === other.length &&
      other.every((element, at) => isExtensionOf(value[at], element, leaves))
    );
  if (!isJsonObject(other)) return leaves(value, other);
  return (
    isJsonObject(value) &&
    Object.entries(other).every(([name, part]) => isExtensionOf(memberOf(value, name), part, leaves))
  );
}

/**
 * Whether `value` has every field that `other` has, at any depth. Unlike {@link isExtensionOf}, this compares only the
 * structure, and ignores the numbers, strings and other scalars in the fields.
 */
export function hasAllFields(value: Json | undefined, other: Json): boolean {
  return isExtensionOf(value, other, (leaf) => leaf !== undefined && !isJsonObject(leaf) && !isJsonList(leaf));
}
