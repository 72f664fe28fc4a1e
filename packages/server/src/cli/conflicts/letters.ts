/** Labels versions A, B, C and so on, as the console does. Each has a colour, and none is red, the colour of errors. */
import { letterOf } from "@kvorum/core/checks";
import type { Colours } from "../../terminal/output.js";

/**
 * The index of the version that an answer names by its letter. The first four may also be given in lower case, because
 * `a` to `d` are not commands of the dialog. Undefined for any other answer.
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
