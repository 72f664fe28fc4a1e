/** Asks a person about one change of a merge: which version the result shall have there, or which other value. */
import { jsonProblem, letterOf, laidOut, type MergeView, type Part, type PartPick } from "@kvorum/core/checks";
import type { Answers } from "./answers.js";
import { versionNamed } from "./letters.js";

interface Asked {
  readonly kind: MergeView["kind"];
  /** Such as `1 of 3: `. */
  readonly place: string;
  /** Why the part can't have this JSON. */
  readonly problemOf: (json: string) => string | undefined;
}

/** Undefined if the person enters `q` or gives no answer. */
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

/** The last line of a text may have no line feed. */
function isEnded(lines: string | null): boolean {
  return lines === null || lines === "" || lines.endsWith("\n");
}

/** What the versions have at a question, each once: their lines, or the elements of their lists. */
function together(part: Part, kind: MergeView["kind"]): string | undefined {
  if (kind === "json") return part.joined;
  const texts = [...new Set(part.values)].filter((value) => value !== null && value !== "" && value !== part.ancestor);
  if (texts.length < 2) return undefined;
  return texts.map((text, at) => (at === texts.length - 1 || isEnded(text) ? text : `${text}\n`)).join("");
}
