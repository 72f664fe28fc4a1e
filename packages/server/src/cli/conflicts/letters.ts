/**
 * The letters A, B, C and so on by which a key's versions are shown: parses them, and gives each version a colour. None
 * is red, the colour of errors.
 */
import { letterOf } from "@kvorum/core/checks";
import type { Colours } from "../../terminal/output.js";

/**
 * The dialog of `kvorum resolve` labels a key's versions A, B, C and so on. This returns the index of the version whose
 * letter the user has typed. The first four may also be given in lower case, because `a` to `d` are not commands of the
 * dialog, whereas `e` means "edit". Undefined for any other answer.
 */
export function versionNamed(answer: string, count: number): number | undefined {
  const letter = /^[a-d]$/.test(answer) ? answer.toUpperCase() : answer;
  const at = Array.from({ length: count }, (_, place) => letterOf(place)).indexOf(letter);
  return at === -1 ? undefined : at;
}

export function colourOf(at: number, { cyan, yellow, magenta, blue }: Colours): (text: string) => string {
  const all = [cyan, yellow, magenta, blue] as const;
  return all[at % all.length] as (text: string) => string;
}
