/**
 * Splits a merge of texts into runs of lines, which a person sees as unchanged, merged or conflicting. The line ends of
 * all texts here have been normalized to line feeds.
 */
import { textHunks, type TextHunk } from "@kvorum/client/internal";
import type { Merge, OpenPath } from "@kvorum/core";
import { withPlainLineEnds, type Group, type Part } from "@kvorum/core/checks";
import { isWoven, wovenOffers } from "./offers.js";

type Judged = Omit<Part, "id" | "name" | "values"> & Partial<Pick<Part, "values">>;

/**
 * Splits the merge of `texts` into runs of lines, each of which is a row in the comparison that a person sees. `old` is
 * their common ancestor, if that is known, and `rule` is the bucket's merge rule for the whole value. In the result,
 * `woven` says that the texts among which the person chooses are not the versions' own, but already include the
 * non-conflicting lines of the others (offers.ts).
 */
export function textParts(
  merge: Merge,
  texts: readonly string[],
  old: string | undefined,
  rule?: string,
): { readonly root: Group; readonly woven: boolean } {
  const [open] = merge.open;
  const plain = merge.kind === "text" ? open && withPlainCandidates(open) : undefined;
  if (plain === undefined || !isWoven(plain, texts)) return { root: compared(merge, texts, old, rule), woven: false };
  return { root: amongOffers(plain, texts, old), woven: true };
}

function withPlainCandidates(open: OpenPath): OpenPath {
  const candidates = open.candidates.map((each) => ({ ...each, value: withPlainLineEnds(each.value as string) }));
  return { ...open, candidates };
}

/**
 * Builds the rows of the displayed comparison for a conflict between texts, if the conflicting texts already include
 * the non-conflicting changes of all versions. `texts` are the versions' own, and `old` is their common ancestor. The
 * lines in which the conflicting texts differ are shown as conflicts, and all others as merged or unchanged.
 */
function amongOffers(open: OpenPath, texts: readonly string[], old: string | undefined): Group {
  const offers = wovenOffers(open, texts) as readonly string[];
  const holders = open.candidates.flatMap(({ versions }) => versions).sort((a, b) => a - b);
  return groupOf(textHunks(old ?? (offers[0] as string), [...texts, ...offers]), (hunk) => {
    const own = hunk.texts.slice(0, texts.length);
    const offered = hunk.texts.slice(texts.length);
    const known = old !== undefined && { ancestor: hunk.ancestor };
    if (new Set(offered).size > 1)
      return { state: open.kind, ...known, values: offered, changedBy: open.kind === "conflict" ? holders : [] };
    const changedBy = known ? [...own.keys()].filter((at) => own[at] !== hunk.ancestor) : [];
    return { state: "merged", ...known, values: own, changedBy, result: offered[0] as string };
  });
}

/**
 * Builds the rows of the displayed comparison from `texts`, the versions' own texts, whose common ancestor is `old` if
 * that is known. This is for a merge without a conflict, and for a conflict in which a person chooses among those texts
 * as they are, with no lines of other versions merged in.
 */
function compared(merge: Merge, texts: readonly string[], old: string | undefined, rule?: string): Group {
  const [open] = merge.open;
  const result = open === undefined && typeof merge.value === "string" ? withPlainLineEnds(merge.value) : undefined;
  if (old !== undefined) {
    // If there is a conflict, a version that holds none of the conflicting texts has no change that the others have not
    // seen. It is compared as if it were equal to the ancestor.
    const isStale = (at: number): boolean => open?.candidates.some(({ versions }) => versions.includes(at)) === false;
    const sides = texts.map((text, at) => (isStale(at) ? old : text));
    const hunks = textHunks(old, sides);
    const merged = hunks.map((hunk) => hunk.merged);
    if ((merged.includes(undefined) ? undefined : merged.join("")) === result) return groupOf(hunks, threeWays);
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

/**
 * Turns the hunks of a diff into the rows that a person sees. `judge` says how a hunk in which the texts differ is
 * shown, such as merged or conflicting. The rows' line numbers refer to the base text, with which the others were
 * compared.
 */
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
