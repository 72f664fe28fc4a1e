/**
 * In the dialog of `kvorum resolve`, asks the user which value one changed field, list element or range of lines is to
 * have in the merged result: that of one of the versions, or another.
 */
import { jsonProblem, letterOf, laidOut, type MergeView, type Part, type PartPick } from "@kvorum/core/checks";
import type { Answers } from "./answers.js";
import { versionNamed } from "./letters.js";

interface Asked {
  readonly kind: MergeView["kind"];
  /**
   * The position of this conflict among those that the user is being asked about, such as `1 of 3: `. It is printed
   * before the menu, and is empty if there is only one to ask about.
   */
  readonly place: string;
  /**
   * Validates a value that the user has typed. Returns why the field or list element in question cannot have this JSON,
   * or undefined if it can.
   */
  readonly problemOf: (json: string) => string | undefined;
}

/**
 * Asks the user which value one part of a merge (a field, a list element or a range of lines) is to get. Returns
 * undefined if the user enters `q` or ends the input.
 */
export async function askPick(
  answers: Answers,
  part: Part,
  { kind, place, problemOf }: Asked,
): Promise<PartPick | undefined> {
  const { values, ancestor } = part;
  const both = together(part, kind);
  const ways = [
    `${place}take ${values.map((_, at) => letterOf(at)).join(", ")}`,
    ...(ancestor === undefined ? [] : ["w the previous value"]),
    ...(both === undefined ? [] : [kind === "text" ? "j keep the lines of all" : "j join the lists"]),
    kind === "text" ? "= LINE" : "= JSON",
    "q back",
  ];
  for (;;) {
    const answer = await answers.choose(ways, "  ");
    if (answer === undefined || answer === "q") return undefined;
    const at = versionNamed(answer, values.length);
    if (at !== undefined) return at;
    if (answer === "w" && ancestor !== undefined) return { value: ancestor };
    if (answer === "j" && both !== undefined) return { value: both };
    if (!answer.startsWith("=")) continue;
    const typed = answer.replace(/^= ?/, "");
    if (kind === "text") return { value: values.every(isEnded) ? `${typed}\n` : typed };
    const syntax = jsonProblem(typed);
    const why =
      syntax === undefined ? problemOf(typed) : `That is not JSON: ${syntax}. A string needs quotation marks: = "paid"`;
    if (why === undefined) return { value: laidOut(typed, "") };
    answers.io.stderr.write(`  ${why}\n`);
  }
}

/**
 * Whether more lines can be appended to `lines`, a piece of a text, without two lines running together. That is so if
 * the piece is missing, empty or ends with a line feed, which the last line of a text may lack.
 */
function isEnded(lines: string | null): boolean {
  return lines === null || lines === "" || lines.endsWith("\n");
}

/**
 * The value for the menu's choice "join", which resolves a conflict by combining what the versions have at that place.
 * For a text, that is each version's lines, one version after the other, without versions that are repeated or
 * unchanged. For conflicting JSON lists, it is a list with the elements of all of them, each once. Undefined if there
 * is nothing to join.
 */
function together(part: Part, kind: MergeView["kind"]): string | undefined {
  if (kind === "json") return part.joined;
  const texts = [...new Set(part.values)].filter((value) => value !== null && value !== "" && value !== part.ancestor);
  if (texts.length < 2) return undefined;
  return texts.map((text, at) => (at === texts.length - 1 || isEnded(text) ? text : `${text}\n`)).join("");
}
