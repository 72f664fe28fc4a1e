/** What a write must leave of a question: it decides only if it removes the disputed part, or loses no other candidate (I622). */
import { isDeepStrictEqual } from "node:util";
import type { DocumentAction } from "../../../../core/src/base/document-action.js";
import type { OpenPath } from "../../../../core/src/checks.js";
import { isWithin } from "../../../src/check/path-history.js";
import { leavesOf } from "../../../src/workload/documents.js";

export type Leaves = ReadonlyMap<string, unknown>;

export function candidateLeaves(path: string, value: unknown): Leaves {
  return path.startsWith("/tags/") && value !== undefined ? new Map([[path, "there"]]) : leavesOf(value, path);
}

/** The candidates with the edit from `before` to `after`, which are whole documents. Undefined if the edit decides. */
export function candidatesAfter(
  { path, ancestor, candidates }: OpenPath,
  before: Leaves,
  after: Leaves,
  action: DocumentAction | undefined,
): Leaves[] | undefined {
  const shown = partOf(before, path);
  const own = partOf(after, path);
  const all = candidates.map(({ value }) => candidateLeaves(path, value));
  if (isDeepStrictEqual(shown, own)) return all;
  const rivals = all.slice(0, -1);
  const isIncrement = path === "/count" && action === "patch";
  if (!isIncrement && rivals.every((rival) => isDeepStrictEqual(rival, own))) return undefined;

  if (path === "/count" && (isIncrement || action === "update")) {
    const from = Number(shown.get(path));
    const to = Number(own.get(path));
    const numbers = all.map((leaves) => Number(leaves.get(path)));
    const start = Number(ancestor?.value);
    if (!isIncrement && to === numbers.reduce((sum, each) => sum + each - start, start)) return undefined;
    return numbers.map((each) => new Map([[path, each + to - from]]));
  }
  if (own.size === 0) return undefined;
  if (own.get(path) !== "there" || path.startsWith("/tags/"))
    return [...rivals.filter((rival) => !isDeepStrictEqual(rival, own)), own];
  const hasChangesOf = (rival: Leaves): boolean =>
    ancestor !== undefined && isDeepStrictEqual(edited(own, candidateLeaves(path, ancestor.value), rival), own);
  const left = rivals
    .filter((rival) => rival.size === 0 || !hasChangesOf(rival))
    .map((rival) => (rival.size === 0 ? rival : edited(rival, shown, own, (at) => rival.get(at) === shown.get(at))))
    .filter((rival) => !isDeepStrictEqual(rival, own));
  return left.length === 0 ? undefined : [...left, own];
}

function partOf(leaves: Leaves, outer: string): Leaves {
  return new Map([...leaves].filter(([path]) => isWithin(path, outer)));
}

function edited(leaves: Leaves, before: Leaves, after: Leaves, fits = (_path: string) => true): Leaves {
  const changed = [...after].filter(([path, value]) => before.get(path) !== value && fits(path));
  return new Map([...[...leaves].filter(([path]) => after.has(path) || !before.has(path)), ...changed]);
}
