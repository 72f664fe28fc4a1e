/** The input cannot be read any further, or only by guessing. The message continues a sentence that begins with the input's name. */
export class InputError extends Error {
  override readonly name = "InputError";
}

/** The longest record that an input may have. It is enough for a value of 16 MiB in which every byte is escaped. */
export const RECORD_CHARS_MAX = 128 * 1024 * 1024;

/** Formats a list of names for a message, such as `"a", "b" and 3 more`. */
export function namesOf(names: readonly string[]): string {
  const shown = names.slice(0, 12).map((name) => JSON.stringify(name.length > 40 ? `${name.slice(0, 40)}…` : name));
  return shown.join(", ") + (names.length > shown.length ? ` and ${names.length - shown.length} more` : "");
}
