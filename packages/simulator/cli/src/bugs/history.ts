/** Makes patches from git's history, and renews those whose code has changed. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PatchError } from "./bug.js";
import { changeOf, filePatchesOf, textOf, type Change, type FilePatch } from "./patch.js";

const isSource = (path: string): boolean => /^packages\/.*\/(src|bin)\//.test(path);

export class History {
  readonly #changedSince = new Map<string, ReadonlyMap<string, string>>();

  constructor(readonly root: string) {}

  /** The uncommitted changes of the sources. */
  uncommitted(): Change[] {
    return this.#lines("diff", "--name-only", "--no-renames", "HEAD")
      .filter(isSource)
      .map((path) => ({ path, before: this.#textAt("HEAD", path), after: textOf(this.root, path) }));
  }

  /** Takes what a commit did to the sources out of today's code. */
  reverted(commit: string): Change[] {
    return this.#lines("diff", "--name-only", "--no-renames", `${commit}^`, commit)
      .filter(isSource)
      .map((path) => ({ path, before: this.#textAt(commit, path), after: this.#textAt(`${commit}^`, path) }))
      .map((change) => this.#carried(change, commit));
  }

  /** @throws PatchError if the code has changed in the very words that the diff changes */
  renewed(diff: string): Change[] {
    return filePatchesOf(diff).map((patch) => changeOf(patch, textOf(this.root, patch.path)) ?? this.#renewed(patch));
  }

  #renewed(patch: FilePatch): Change {
    // With the reflog, because a rebase replaces the commits of a patch's own branch. The parents have files that are gone.
    const commits = this.#lines("log", "--reflog", "HEAD", "--format=%H%n%H^", "--", patch.path);
    for (const commit of commits) {
      const change = changeOf(patch, this.#textAt(commit, patch.path));
      if (change === undefined) continue;
      // The code may have moved into another file.
      const paths = [...this.#pathsSince(commit).values()].filter(isSource);
      const [moved, ...others] = paths.flatMap((path) => changeOf(patch, textOf(this.root, path), path) ?? []);
      return moved !== undefined && others.length === 0 ? moved : this.#carried(change, commit);
    }
    throw new PatchError(`it applies to no committed version of ${patch.path}`);
  }

  /** Merges a change of a file as it was at `commit` into that file as it is now. */
  #carried(change: Change, commit: string): Change {
    const path = this.#pathsSince(commit).get(change.path) ?? change.path;
    const before = textOf(this.root, path);
    const texts = [before, change.before, change.after];
    // Git refuses to merge changes of the same or of adjacent lines, such as a renaming beside the bug.
    const after = this.#merged(texts) ?? fromWords(this.#merged(texts.map(toWords)));
    if (after === undefined) throw new PatchError(`it conflicts with the changes of ${path} since ${commit}`);
    if (after === before) throw new PatchError(`it no longer changes ${path}`);
    return { path, before, after };
  }

  #merged(texts: readonly string[]): string | undefined {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-merge-"));
    try {
      const files = texts.map((_, i) => join(folder, String(i)));
      texts.forEach((text, i) => writeFileSync(files[i] as string, text));
      return this.#git("merge-file", "--stdout", ...files);
    } finally {
      rmSync(folder, { recursive: true });
    }
  }

  /** Today's path of each file that was added, changed or renamed, by its path at `commit`. */
  #pathsSince(commit: string): ReadonlyMap<string, string> {
    let paths = this.#changedSince.get(commit);
    if (paths === undefined) {
      const rows = this.#lines("diff", "--name-status", "--find-renames=30%", "-l0", commit, "--", "packages");
      paths = new Map(rows.map((row) => row.split("\t")).map(([, old = "", now = old]) => [old, now]));
      this.#changedSince.set(commit, paths);
    }
    return paths;
  }

  #textAt(commit: string, path: string): string {
    return this.#git("show", `${commit}:${path}`) ?? "";
  }

  #lines(...args: string[]): string[] {
    const output = this.#git(...args);
    if (output === undefined) throw new PatchError(`git ${args.join(" ")} has failed`);
    return output.split("\n").filter((line) => line !== "");
  }

  #git(...args: string[]): string | undefined {
    const { status, stdout } = spawnSync("git", args, { cwd: this.root, encoding: "utf8", maxBuffer: 2 ** 28 });
    return status === 0 ? stdout : undefined;
  }
}

/** Puts each word and each sign on a line of its own. */
function toWords(text: string): string {
  return (text.match(/\w+|\s+|./gu) ?? []).map((word) => `${JSON.stringify(word)}\n`).join("");
}

function fromWords(words: string | undefined): string | undefined {
  return words?.replace(/.+\n/g, (line) => JSON.parse(line) as string);
}
