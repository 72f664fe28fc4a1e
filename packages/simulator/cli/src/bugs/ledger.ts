/**
 * Remembers which known bugs were seen to be found, so that CI need not replay them all. An entry is a fingerprint of the
 * patch, of the files that it changes, and of its test or scenario. So it needs no history of git, and ends with any change of those.
 */
import { hash } from "node:crypto";
import { appendFileSync, globSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Bug, Finder } from "./bug.js";
import { filePatchesOf, textOf } from "./patch.js";

const KEPT = "test/runner/found-bugs.txt";
/** Searches note their findings here, where git ignores them. */
const NOTED = "test-results/found-bugs.txt";
const SIMULATOR = "packages/simulator/src";
/** A change in any other file can hide a bug too. So one in this many of the unchanged entries is replayed as well. */
const SAMPLE_ONE_IN = 16;

export class Ledger {
  readonly #entries: ReadonlyMap<Finder, string>;
  readonly #kept: ReadonlySet<string>;
  /** Draws the sample. It is the same in each run of one commit, and another when any entry has changed. */
  readonly #seed: string;

  constructor(
    readonly root: string,
    bugs: readonly Bug[],
  ) {
    const texts = (...patterns: string[]): string[] =>
      globSync(patterns, { cwd: root })
        .toSorted()
        .map((path) => textOf(root, path));
    const checkers = hash("sha256", texts(`${SIMULATOR}/**/check/**/*.ts`, `${SIMULATOR}/excuses.ts`).join());
    const scenarios = texts(`${SIMULATOR}/**/scenarios/*.ts`);
    const randomRuns = hash("sha256", texts(`${SIMULATOR}/{faults,retrying,run,workload}/**/*.ts`).join());
    const judgesOf = (finder: Finder): string[] => {
      if (finder.kind === "test") return [textOf(root, finder.file)];
      if (finder.kind === "seeds") return [checkers, randomRuns];
      // A scenario's name may be computed, and then stands in no file.
      const naming = scenarios.filter((text) => text.includes(finder.name));
      return [checkers, ...(naming.length > 0 ? naming : scenarios)];
    };
    const entryOf = ({ name, diff }: Bug, finder: Finder): string => {
      const patched = filePatchesOf(diff).map(({ path }) => textOf(root, path));
      return `${name} ${hash("sha256", JSON.stringify([finder, diff, patched, judgesOf(finder)])).slice(0, 16)}`;
    };
    this.#entries = new Map(bugs.flatMap((bug) => bug.finders.map((finder) => [finder, entryOf(bug, finder)])));
    this.#kept = new Set(textOf(root, KEPT).split("\n"));
    this.#seed = hash("sha256", [...this.#entries.values()].toSorted().join());
  }

  /** Whether the finder was seen to find its bug in today's files. */
  has(finder: Finder): boolean {
    return this.#kept.has(this.#entries.get(finder) as string);
  }

  /** Whether a short run must replay the bug with this finder. */
  isDue(finder: Finder): boolean {
    const drawn = hash("sha256", `${this.#seed} ${this.#entries.get(finder)}`, "buffer").readUInt32BE();
    return !this.has(finder) || drawn % SAMPLE_ONE_IN === 0;
  }

  /** Notes that these finders have just found their bug. */
  note(finders: readonly Finder[]): void {
    const file = join(this.root, NOTED);
    mkdirSync(dirname(file), { recursive: true });
    appendFileSync(file, finders.map((finder) => `${this.#entries.get(finder)}\n`).join(""));
  }

  /** Adds what was noted to the ledger, and drops the entries of files that have changed. Returns how many it has now. */
  keep(): number {
    const found = this.#kept.union(new Set(textOf(this.root, NOTED).split("\n")));
    const lines = [...this.#entries.values()].filter((entry) => found.has(entry)).toSorted();
    mkdirSync(dirname(join(this.root, KEPT)), { recursive: true });
    writeFileSync(join(this.root, KEPT), lines.map((line) => `${line}\n`).join(""));
    return lines.length;
  }
}
