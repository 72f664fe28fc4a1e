/** Whether the list and a conflict stand side by side. The styles have the same width. */
export function isWide(): boolean {
  return matchMedia("(min-width: 761px)").matches;
}
