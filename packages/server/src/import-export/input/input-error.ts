/**
 * The input of an import cannot be read any further, or only by guessing what it means. The message is printed after
 * the input's name, so it begins with a verb, as in "is not JSON".
 */
export class InputError extends Error {
  override readonly name = "InputError";
}

/**
 * The most characters that an import buffers of one unfinished record, such as a line or a row, before it refuses the
 * input. It is enough for a value of 16 MiB in which every byte is escaped.
 */
export const RECORD_CHARS_MAX = 128 * 1024 * 1024;

/** Formats a list of names for a message, such as `"a", "b" and 3 more`. */
export function namesOf(names: readonly string[]): string {
  const shown = names.slice(0, 12).map((name) => JSON.stringify(name.length > 40 ? `${name.slice(0, 40)}…` : name));
  return shown.join(", ") + (names.length > shown.length ? ` and ${names.length - shown.length} more` : "");
}
