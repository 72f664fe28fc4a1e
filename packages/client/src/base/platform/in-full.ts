/**
 * Prints any value as text, in runtimes that lack Node's `inspect`, so that values can be compared by their texts.
 * Private and non-enumerable fields are not printed, so values that differ only in those may get the same text.
 */

/**
 * Prints `value` and its contents, to any depth. `around` lists the objects that contain it, in order to detect cycles.
 */
export function inFull(value: unknown, around: readonly object[] = []): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  if (around.includes(value)) return `[Circular ${around.indexOf(value)}]`;
  const inner = (part: unknown): string => inFull(part, [...around, value]);
  if (Array.isArray(value)) return `[${value.map(inner).join(", ")}]`;
  const kind = (Object.getPrototypeOf(value) as object | null)?.constructor?.name ?? "[null prototype]";
  const fields = ArrayBuffer.isView(value) ? [] : Object.entries(value);
  const parts = [...contentsOf(value).map(inner), ...fields.map(([name, part]) => `${inner(name)}: ${inner(part)}`)];
  return `${kind === "Object" ? "" : `${kind} `}{ ${parts.join(", ")} }`;
}

/**
 * Returns the contents of an object that are not in its enumerable fields, such as the entries of a `Map` or the time
 * of a `Date`.
 */
function contentsOf(value: object): unknown[] {
  if (value instanceof Date) return [value.getTime()];
  if (value instanceof ArrayBuffer) return [...new Uint8Array(value)];
  if (ArrayBuffer.isView(value)) return [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)];
  if (value instanceof Map || value instanceof Set) return [...value];
  // Some objects show their contents only through their own `toString`, such as a URL, a regular expression or an
  // error.
  const { toString } = value as { readonly toString?: unknown };
  return typeof toString === "function" && toString !== Object.prototype.toString ? [toString.call(value)] : [];
}
