/** Cuts a merge of texts into runs of lines that a person can pick. All texts here have line feeds only. */
import { textHunks, type TextHunk } from "@kvorum/client/internal";
import type { Merge } from "@kvorum/core";
import { withPlainLineEnds, type Group, type Part } from "@kvorum/core/checks";

type Judged = Omit<Part, "id" | "name" | "values">;

/** `rule`: that of the whole value. */
export function textParts(merge: Merge, texts: readonly string[], old: string | undefined, rule?: string): Group {
  const [open] = merge.open;
  const result = open === undefined && typeof merge.value === "string" ? withPlainLineEnds(merge.value) : undefined;
  if (old !== undefined) {
    // A version that is no candidate has no change that the others have not seen.
    const isStale = (at: number): boolean => open?.candidates.some(({ versions }) => versions.includes(at)) === false;
    const sides = texts.map((text, at) => (isStale(at) ? old : text));
    const hunks = textHunks(old, sides);
    if (result === undefined || hunks.map(({ merged }) => merged ?? "\0").join("") === result) {
      return groupOf(hunks, threeWays);
    }
  }
  if (result !== undefined) {
    const decided = rule === undefined ? ({ state: "merged" } as const) : ({ state: "ruled", rule } as const);
    return groupOf(textHunks(result, texts), ({ ancestor }) => ({ ...decided, changedBy: [], result: ancestor }));
  }
  const changedBy = open?.kind === "conflict" ? [...texts.keys()] : [];
  return groupOf(textHunks(texts[0] ?? "", texts), () => ({ state: open?.kind ?? "unknown", changedBy }));
}

function threeWays({ ancestor, texts, merged }: TextHunk): Judged {
  const changedBy = [...texts.keys()].filter((at) => texts[at] !== ancestor);
  return merged === undefined
    ? { state: "conflict", ancestor, changedBy }
    : { state: "merged", ancestor, changedBy, result: merged };
}

/** Lines are counted in the text that the others were compared with. */
function groupOf(hunks: readonly TextHunk[], judge: (hunk: TextHunk) => Judged): Group {
  let line = 1;
  const parts = hunks.map((hunk): Part => {
    const { ancestor, texts } = hunk;
    const count = ancestor.match(/\n|[^\n]$/g)?.length ?? 0;
    const placed = { id: `${line}+${count}`, name: nameOf(line, count) };
    line += count;
    if (texts.some((text) => text !== ancestor)) return { ...placed, values: texts, ...judge(hunk) };
    return { ...placed, state: "same", values: [], changedBy: [], result: ancestor };
  });
  return { id: "", name: "", of: "text", parts };
}

function nameOf(line: number, count: number): string {
  if (count === 0) return line === 1 ? "before line 1" : `after line ${line - 1}`;
  return count === 1 ? `line ${line}` : `lines ${line}-${line + count - 1}`;
}
