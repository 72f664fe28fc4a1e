/** Applies and writes unified diffs in memory. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { applyPatch, parsePatch, structuredPatch, type StructuredPatch } from "diff";
import { PatchError } from "./bug.js";

/** The part of a diff that changes one file. */
export interface FilePatch extends StructuredPatch {
  /** From the repository's root. */
  readonly path: string;
}

/** A file without and with a bug. The empty text stands for a file that does not exist. */
export interface Change {
  readonly path: string;
  readonly before: string;
  readonly after: string;
}

const NO_FILE = "/dev/null";

export function textOf(root: string, path: string): string {
  return existsSync(join(root, path)) ? readFileSync(join(root, path), "utf8") : "";
}

export function filePatchesOf(diff: string): FilePatch[] {
  try {
    return parsePatch(diff).map((patch) => {
      const name = patch.oldFileName === NO_FILE ? patch.newFileName : patch.oldFileName;
      if (name === undefined || patch.hunks.length === 0) throw new Error("a file has no changed lines");
      return { ...patch, path: name.replace(/^[ab]\//, "") };
    });
  } catch (error) {
    throw new PatchError(`the diff is malformed: ${(error as Error).message}`, { cause: error });
  }
}

/** As with `git apply`, lines may have moved, but each line of the context must match. */
export function changeOf(patch: FilePatch, before: string, path = patch.path): Change | undefined {
  if ((patch.oldFileName === NO_FILE) !== (before === "")) return undefined;
  const after = applyPatch(before, patch);
  return after === false ? undefined : { path, before, after };
}

/** @throws PatchError if the diff does not apply to the files below `root` */
export function changesOf(root: string, diff: string): Change[] {
  return filePatchesOf(diff).map((patch) => {
    const change = changeOf(patch, textOf(root, patch.path));
    if (change !== undefined) return change;
    throw new PatchError(`the patch no longer applies to ${patch.path}; run \`npm run bugs -- --renew\``);
  });
}

export function diffOf(changes: readonly Change[]): string {
  const lines = changes.flatMap(({ path, before, after }) => [
    `--- ${before === "" ? NO_FILE : `a/${path}`}`,
    `+++ ${after === "" ? NO_FILE : `b/${path}`}`,
    ...structuredPatch(path, path, before, after, "", "", { context: 3 }).hunks.flatMap((hunk) => [
      `@@ -${rangeOf(hunk.oldStart, hunk.oldLines)} +${rangeOf(hunk.newStart, hunk.newLines)} @@`,
      ...hunk.lines,
    ]),
  ]);
  return `${lines.join("\n")}\n`;
}

function rangeOf(start: number, lines: number): string {
  return `${lines === 0 ? start - 1 : start},${lines}`;
}
