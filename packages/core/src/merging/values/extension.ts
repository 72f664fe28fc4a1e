/** Tells whether a value is another one with further fields, as a schema's defaults make it. */
import { isJsonList, isJsonObject, memberOf, sameJson, type Json } from "./json.js";

type Leaves = (value: Json | undefined, other: Json) => boolean;

/** Whether `value` has all of `other`, and at any depth perhaps more fields. */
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

/** The same, whichever numbers and texts the fields hold. */
export function hasAllFields(value: Json | undefined, other: Json): boolean {
  return isExtensionOf(value, other, (leaf) => leaf !== undefined && !isJsonObject(leaf) && !isJsonList(leaf));
}
