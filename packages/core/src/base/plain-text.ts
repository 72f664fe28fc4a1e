/** Makes a text from another site or from a worker fit to be shown in terminals and logs. */

/** Truncates the text, and replaces its control characters. */
export function plainText(text: string, charsMax = 500): string {
  return text.slice(0, charsMax).replace(/[\p{Cc}\p{Cs}]/gu, " ");
}
