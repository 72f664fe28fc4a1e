/** Versions are called A, B, C, as in the console. Each has a colour of its own, and none is the colour of an error. */
import { letterOf } from "@kvorum/core/checks";
import type { Colours } from "../../terminal/output.js";

/**
 * The version that an answer names: `B`, and also `b` for the first four, whose small letters are no commands. Undefined for any other answer.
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
