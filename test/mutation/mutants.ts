/** The mutants of the core, and a copy of the checkout in which some of them can be switched on. */
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import { transformSync } from "esbuild";
import { type Removal, removalsIn, withSwitches } from "./checks.js";

const SOURCES = "packages/core/src";

interface Range {
  start: { line: number; column: number };
  end: { line: number; column: number };
}

export interface Mutant {
  /** The file and a hash of the changed line, so that edits of other lines change neither the name nor the sample. */
  name: string;
  file: string;
  location: Range;
  original: string;
  replacement: string;
  /** Set if checks.ts has made the mutant, and not StrykerJS. */
  removal: Removal | undefined;
}

const hash = (text: string): string => createHash("sha256").update(text).digest("hex");
const sourceOf = (file: string): string => readFileSync(join(SOURCES, file), "utf8");
const stryker = new Instrumenter({ debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false });

function instrument(file: string, mutate: true | Range[]) {
  // Stryker lists ignored mutants without planting them, which is much quicker.
  const ignorers = mutate === true ? [{ shouldIgnore: () => "only listed" }] : [];
  const options = { plugins: null, excludedMutations: [], ignorers, noHeader: true };
  return stryker.instrument([{ name: file, content: sourceOf(file), mutate }], options);
}

export function filesIn(folder: string): string[] {
  if (folder.endsWith(".ts")) return [folder];
  const files = readdirSync(join(SOURCES, folder), { recursive: true, encoding: "utf8" });
  return files.filter((file) => file.endsWith(".ts")).map((file) => `${folder}/${file}`);
}

export async function mutantsOf(file: string): Promise<Mutant[]> {
  const { mutants } = await instrument(file, true);
  return named(file, mutants);
}

export function checksOf(file: string): Mutant[] {
  const source = sourceOf(file);
  const positionOf = (offset: number): Range["start"] => {
    const lines = source.slice(0, offset).split("\n");
    return { line: lines.length - 1, column: lines.at(-1)!.length };
  };
  const changes = removalsIn(source).map((removal) => {
    const location = { start: positionOf(removal.start), end: positionOf(removal.end) };
    return { location, replacement: removal.replacement, removal };
  });
  return named(file, changes);
}

function named(file: string, changes: { location: Range; replacement: string; removal?: Removal }[]): Mutant[] {
  const lines = sourceOf(file).split("\n");
  const repeats = new Map<string, number>();
  return changes.map(({ location, replacement, removal }) => {
    const { start, end } = location;
    const text = lines.slice(start.line, end.line + 1);
    const original = [...text.slice(0, -1), text.at(-1)!.slice(0, end.column)].join("\n").slice(start.column);
    const change = JSON.stringify([text[0], start.column, original, replacement]);
    repeats.set(change, (repeats.get(change) ?? 0) + 1);
    const name = `${file}:${hash(change + repeats.get(change)).slice(0, 6)}`;
    return { name, file, location, original, replacement, removal };
  });
}

export function sampleOf(mutants: Mutant[], seed: string, size: number): Mutant[] {
  const drawn = new Set(
    mutants
      .map(({ name }) => hash(seed + name))
      .sort()
      .slice(0, size),
  );
  return mutants.filter(({ name }) => drawn.has(hash(seed + name)));
}

/** Copies the built checkout. Installed packages are linked; the links of the workspaces are relative, and so lead into the copy. */
export function copyCheckout(copy: string): void {
  const filter = (path: string): boolean => !["node_modules", ".git"].includes(basename(path));
  cpSync(".", copy, { recursive: true, verbatimSymlinks: true, filter });
  mkdirSync(join(copy, "node_modules"));
  for (const name of readdirSync("node_modules").filter((name) => !name.startsWith("."))) {
    const installed = join("node_modules", name);
    if (name.endsWith("kvorum")) cpSync(installed, join(copy, installed), { recursive: true, verbatimSymlinks: true });
    else symlinkSync(join(process.cwd(), installed), join(copy, installed));
  }
}

/** Builds these mutants into the copy, each behind a switch (trials.ts, switches.ts). */
export async function plant(mutants: Mutant[], copy: string): Promise<void> {
  for (const file of new Set(mutants.map((mutant) => mutant.file))) {
    const own = mutants.filter((mutant) => mutant.file === file);
    const source = own[0]!.removal === undefined ? await withStrykerMutants(file, own) : withRemovals(file, own);
    const { code } = transformSync(source, { loader: "ts", target: "es2022" });
    writeFileSync(join(copy, "packages/core/dist", file.replace(/\.ts$/, ".js")), code);
  }
}

function withRemovals(file: string, mutants: Mutant[]): string {
  const names = mutants.map(({ name }) => name);
  const removals = mutants.map(({ removal }) => removal!);
  return `const isMutantOn = globalThis.mutantSwitch(${JSON.stringify(names)});${withSwitches(sourceOf(file), removals)}`;
}

async function withStrykerMutants(file: string, mutants: Mutant[]): Promise<string> {
  const placeOf = ({ location, replacement }: Pick<Mutant, "location" | "replacement">): string =>
    JSON.stringify([location, replacement]);
  const names = new Map(mutants.map((mutant) => [placeOf(mutant), mutant.name]));
  // Stryker also plants the other mutants inside these ranges. They get no name, and stay off.
  const planted = await instrument(
    file,
    mutants.map(({ location }) => location),
  );
  const nameOfId = planted.mutants.map((mutant) => names.get(placeOf(mutant)));
  if (!mutants.every(({ name }) => nameOfId.includes(name))) throw new Error(`Stryker left out a mutant of ${file}`);
  const switches = `const stryCov_9fa48 = () => {}, stryMutAct_9fa48 = globalThis.mutantSwitch(${JSON.stringify(nameOfId)});`;
  return switches + planted.files[0]!.content;
}
