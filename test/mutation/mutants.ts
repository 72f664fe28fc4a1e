/** The mutants that StrykerJS makes of the core, and a copy of the checkout in which some of them can be switched on. */
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Instrumenter } from "@stryker-mutator/instrumenter";
import { transformSync } from "esbuild";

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
  const files = readdirSync(join(SOURCES, folder), { recursive: true, encoding: "utf8" });
  return files.filter((file) => file.endsWith(".ts")).map((file) => `${folder}/${file}`);
}

export async function mutantsOf(file: string): Promise<Mutant[]> {
  const lines = sourceOf(file).split("\n");
  const repeats = new Map<string, number>();
  return (await instrument(file, true)).mutants.map(({ location, replacement }) => {
    const { start, end } = location;
    const text = lines.slice(start.line, end.line + 1);
    const original = [...text.slice(0, -1), text.at(-1)!.slice(0, end.column)].join("\n").slice(start.column);
    const change = JSON.stringify([text[0], start.column, original, replacement]);
    repeats.set(change, (repeats.get(change) ?? 0) + 1);
    const name = `${file}:${hash(change + repeats.get(change)).slice(0, 6)}`;
    return { name, file, location, original, replacement };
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

/** Builds these mutants into the copy, each behind a switch (switches.ts). */
export async function plant(mutants: Mutant[], copy: string): Promise<void> {
  const placeOf = ({ location, replacement }: Pick<Mutant, "location" | "replacement">): string =>
    JSON.stringify([location, replacement]);
  for (const file of new Set(mutants.map((mutant) => mutant.file))) {
    const own = mutants.filter((mutant) => mutant.file === file);
    const names = new Map(own.map((mutant) => [placeOf(mutant), mutant.name]));
    // Stryker also plants the other mutants inside these ranges. They get no name, and stay off.
    const planted = await instrument(
      file,
      own.map(({ location }) => location),
    );
    const nameOfId = planted.mutants.map((mutant) => names.get(placeOf(mutant)));
    if (!own.every(({ name }) => nameOfId.includes(name))) throw new Error(`Stryker left out a mutant of ${file}`);
    const switches = `const stryCov_9fa48 = () => {}, stryMutAct_9fa48 = globalThis.mutantSwitch(${JSON.stringify(nameOfId)});`;
    const { code } = transformSync(switches + planted.files[0]!.content, { loader: "ts", target: "es2022" });
    writeFileSync(join(copy, "packages/core/dist", file.replace(/\.ts$/, ".js")), code);
  }
}
