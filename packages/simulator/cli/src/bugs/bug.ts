/** A known bug is a file `bugs/NAME.patch` in the folder of its test: a header that says what must find it, and a unified diff. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../../../../../", import.meta.url));

/** For each of the `cases`, a test in `file` that has this text in its name must fail. */
export interface TestFinder {
  readonly kind: "test";
  readonly file: string;
  readonly cases: readonly string[];
  /** A regular expression that the failures' messages must match. */
  readonly fails: string | undefined;
}

interface Simulated {
  /** Each must be in the invariant or the description of a violation. Without any, each violation counts. */
  readonly violates: readonly string[];
  /** The seed that is tried first. */
  readonly seed: number;
  /** Whether only `npm run test:long` has the time for it. */
  readonly isLong: boolean;
}

export interface ScenarioFinder extends Simulated {
  readonly kind: "scenario";
  readonly name: string;
}

/** Random runs with the seeds from 1 to `seeds`; with `retrying`, small ones with that workload. */
export interface SeedsFinder extends Simulated {
  readonly kind: "seeds";
  readonly seeds: number;
  readonly retrying: string | undefined;
}

export type Finder = TestFinder | ScenarioFinder | SeedsFinder;

export interface Bug {
  readonly name: string;
  /** From the repository's root. */
  readonly file: string;
  readonly what: string;
  /** Each of them must find the bug. */
  readonly finders: readonly Finder[];
  readonly header: string;
  readonly diff: string;
}

/** Something is wrong with a bug's patch, and the message says what. */
export class PatchError extends Error {}

export function readBugs(root: string): Bug[] {
  const folders = ["test", ...readdirSync(join(root, "packages")).map((name) => `packages/${name}/test`)];
  const bugs = folders
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => patchesIn(root, folder))
    .map((file) => parseBug(file, readFileSync(join(root, file), "utf8")));
  const twin = bugs.find((bug) => bugs.find(({ name }) => name === bug.name) !== bug);
  if (twin !== undefined) throw new PatchError(`two bugs are named ${twin.name}`);
  return bugs;
}

function patchesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : patchesIn(root, path);
    return path.endsWith(".patch") ? [path] : [];
  });
}

export function parseBug(file: string, text: string): Bug {
  const start = text.search(/^(diff --git |--- )/m);
  if (start < 0) throw new PatchError(`${file} has no diff`);
  const header = text.slice(0, start);
  const fields = new Fields(file, header);
  const what = fields.take("Bug");
  const finders = [finderIn(fields)];
  while (fields.next !== undefined) finders.push(finderIn(fields));
  return { name: basename(file, ".patch"), file, what, finders, header, diff: text.slice(start) };
}

function finderIn(fields: Fields): Finder {
  const name = fields.takeIfNext("Scenario");
  if (name !== undefined) return { kind: "scenario", name, ...simulatedIn(fields) };
  const seeds = fields.takeIfNext("Seeds");
  if (seeds !== undefined)
    return { kind: "seeds", seeds: Number(seeds), retrying: fields.takeIfNext("Retrying"), ...simulatedIn(fields) };
  const file = fields.take("Test");
  const cases = [fields.take("Case"), ...fields.takeAll("Case")];
  return { kind: "test", file, cases, fails: fields.takeIfNext("Fails") };
}

function simulatedIn(fields: Fields): Simulated {
  const violates = fields.takeAll("Violates");
  const seed = Number(fields.takeIfNext("First seed") ?? 1);
  return { violates, seed, isLong: fields.takeIfNext("Tier") === "long" };
}

/** The lines `Name: value` of a header, in their order. */
class Fields {
  readonly #lines: string[];

  constructor(
    readonly file: string,
    header: string,
  ) {
    this.#lines = header.split("\n").filter((line) => line.trim() !== "");
  }

  get next(): string | undefined {
    return this.#lines[0];
  }

  takeIfNext(name: string): string | undefined {
    if (this.next?.startsWith(`${name}: `) !== true) return undefined;
    return this.#lines
      .shift()
      ?.slice(name.length + 1)
      .trim();
  }

  takeAll(name: string): string[] {
    const value = this.takeIfNext(name);
    return value === undefined ? [] : [value, ...this.takeAll(name)];
  }

  take(name: string): string {
    const value = this.takeIfNext(name);
    if (value) return value;
    throw new PatchError(`${this.file}: expected "${name}: …", found ${this.next ?? "the diff"}`);
  }
}
