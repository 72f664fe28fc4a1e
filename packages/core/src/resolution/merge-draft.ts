/**
 * The text that a person edits to resolve conflicts, in the console or at a terminal. It is the merged value, with
 * Git's conflict markers around each unresolved part. Its lines end with LF, and the saved result gets the original
 * line endings back.
 */
import { indentOf, laidOut } from "./json-layout.js";
import { jsonProblem, STRING_OR_NUMBER } from "../base/json-text.js";
import { withPlainLineEnds } from "./line-ends.js";
import { assembled, letterOf, rowsOf, valueOfPart } from "./merge-view.js";
import type { MergeView, Part, PartValue, Picks } from "./merge-view.js";
import type { Choice } from "./write-back.js";

interface Version {
  readonly value: string;
  readonly origin: { readonly writer?: string | undefined };
}

export function draftOf(merge: MergeView, picks: Picks, versions: readonly Version[]): string {
  // In the text that a person edits, each unresolved conflict is put between conflict markers, as in Git. A conflict
  // about the order of a list gets none. The text has the list's elements in their present order, and the person can
  // move them.
  const isOpen = (part: Part): boolean => valueOfPart(part, picks) === undefined && part.isOrder !== true;
  const open = rowsOf(merge.root).flatMap(({ part }) => (isOpen(part) ? [part] : []));
  const filled = (valueAt: (part: Part, at: number) => string): string => {
    const standIns = open.map((part, at) => [part.id, { value: valueAt(part, at) }] as const);
    return assembled(merge.root, new Map([...picks, ...standIns])) ?? "";
  };
  if (merge.kind === "text") return ended(filled((part) => marked(part, versions, (value) => ended(value ?? ""))));

  // Format the JSON with a placeholder string at each conflict, and then replace the placeholder's line by the conflict
  // markers. The placeholder has a raw control character, which no real value can match. JSON text can have that
  // character only as an escape sequence, and the formatting works on the text, without decoding escape sequences.
  const standIn = "\u0001";
  const indent = indentOf(versions[merge.like]?.value ?? "") ?? "  ";
  const text = `${laidOut(
    filled((_, at) => `"${standIn} ${at}"`),
    indent,
  )}\n`;
  const lines = new RegExp(`^([ \\t]*)([^\\n]*)"${standIn} (\\d+)"(,?)\\n`, "gm");
  return text.replace(lines, (_, margin: string, name: string, at: string, comma: string) =>
    marked(open[Number(at)] as Part, versions, (value) =>
      value === null ? "" : `${margin}${name}${laidOut(value, indent).replaceAll("\n", `\n${margin}`)}${comma}\n`,
    ),
  );
}

function marked(part: Part, versions: readonly Version[], linesOf: (value: PartValue) => string): string {
  const name = (at: number): string => `${letterOf(at)} ${versions[at]?.origin.writer ?? ""}`.trim();
  // The conflict markers show the value of each version. But if at least two versions are known to have changed this
  // part, they show only those, and leave out the rest.
  const places = [...part.values.keys()].filter((at) => part.changedBy.length < 2 || part.changedBy.includes(at));
  const [first = 0, ...others] = places;
  const last = others.at(-1) ?? first;
  return [
    `<<<<<<< ${name(first)}\n${linesOf(part.values[first] ?? null)}`,
    part.ancestor === undefined || part.ancestor === null ? "" : `||||||| before\n${linesOf(part.ancestor)}`,
    ...others.map((at) => `=======${at === last ? "" : ` ${name(at)}`}\n${linesOf(part.values[at] ?? null)}`),
    `>>>>>>> ${name(last)}\n`,
  ].join("");
}

export type Edited = { readonly ok: true; readonly choice: Choice } | { readonly ok: false; readonly why: string };

/** Why the edited text cannot be saved; undefined if it can. */
export function draftProblem(saved: string, { kind }: MergeView, versions: readonly Version[]): string | undefined {
  const text = withPlainLineEnds(saved);
  if (text.trim() === "") return "The result is empty";
  const marks = text.match(/^(<{7}|\|{7}|={7}|>{7})( .*)?$/gm) ?? [];
  // The edited text is rejected if it still has a conflict marker. A line that only looks like one is allowed if one of
  // the conflicting versions has that very line. A line of equal signs is always allowed, because it may underline a
  // heading.
  const isMark = (mark: string): boolean =>
    mark !== "=======" && !versions.some(({ value }) => withPlainLineEnds(value).split("\n").includes(mark));
  if (marks.some(isMark)) return "The text still contains the conflict markers <<<<<<< and >>>>>>>";
  const problem = kind === "json" ? jsonProblem(withoutLastCommas(text)) : undefined;
  return problem && `It is not JSON: ${problem}`;
}

/**
 * A person resolves a key's conflict by editing its merged value as text. This turns the `saved` text into the
 * resolution to write: one of the conflicting `versions` if the text has the same content, and otherwise the text as a
 * new value. If the text cannot be saved, for example because it still has conflict markers, the result says why.
 */
export function resultOfDraft(saved: string, merge: MergeView, versions: readonly Version[]): Edited {
  const why = draftProblem(saved, merge, versions);
  if (why !== undefined) return { ok: false, why };
  const { kind, like: from } = merge;
  const plain = withPlainLineEnds(saved);
  const text = kind === "json" ? withoutLastCommas(plain) : plain;
  const texts = versions.map(({ value }) => withPlainLineEnds(value));
  const essence = (value: string): string => (kind === "json" ? laidOut(value, "") : ended(value));
  const same = texts.map(essence).indexOf(essence(text));
  if (same !== -1) return { ok: true, choice: { kind: "take", from: same } };
  const like = texts[from] ?? "";
  const isOneLine = kind === "json" && !like.trimEnd().includes("\n");
  const result = isOneLine ? laidOut(text, "") : text.replace(/\n$/, "");
  return { ok: true, choice: { kind: "edit", from, text: like.endsWith("\n") ? `${result}\n` : result } };
}

/**
 * Removes trailing commas from invalid JSON. If a person resolves a conflict by deleting an object's last field, the
 * line before it still ends with a comma, although that line was outside the conflict markers.
 */
function withoutLastCommas(json: string): string {
  if (jsonProblem(json) === undefined) return json;
  const stringOrComma = new RegExp(`${STRING_OR_NUMBER.source}|,(?=\\s*[}\\]])`, "g");
  return json.replace(stringOrComma, (found) => (found === "," ? "" : found));
}

function ended(text: string): string {
  return text === "" || text.endsWith("\n") ? text : `${text}\n`;
}
