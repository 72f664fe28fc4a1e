/** Reads the manual's contents, so that the site has no list of pages of its own. */
import { readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { addressOf, isFolder, root, targetOf, textOf, titleOf } from "./repository.js";

export const CONTENTS = "docs/README.md";
/** The pages that list all others: the users' manual, and then the contributors' pages. */
const INDEXES = [CONTENTS, "design/README.md"];

/** A heading has no path. */
export interface Entry {
  readonly text: string;
  readonly path?: string;
  readonly below: Entry[];
}

/** The files and folders that a page links to, without the pictures that it shows. */
export function linkedFrom(page: string): string[] {
  const prose = textOf(page).replaceAll(/^```[^]*?^```/gm, "");
  return [...prose.matchAll(/(?<!!)\[[^\]]*\]\(([^)\s]+)\)/g)].flatMap(
    ([, href = ""]) => targetOf(page, href)?.path ?? [],
  );
}

/** One entry for each `##` of the indexes. Below it are its lines and its `###`. */
export function sections(): Entry[] {
  return INDEXES.flatMap(sectionsOf);
}

function sectionsOf(index: string): Entry[] {
  const all: Entry[] = [];
  let heading: Entry | undefined;
  for (const [, level, title = "", text = "", href = ""] of textOf(index).matchAll(
    /^(###?) (.*)|^- \[(.*?)\]\((.*?)\)/gm,
  )) {
    if (level === undefined) heading?.below.push(entryOf(index, text, href));
    else {
      heading = { text: title, below: [] };
      (level === "##" ? all : all.at(-1)?.below)?.push(heading);
    }
  }
  return all;
}

/** The name and the description that an index gives a page, by its address. */
export function descriptions(): Map<string, string> {
  const described = new Map<string, string>();
  for (const index of INDEXES) {
    for (const [, text = "", href = "", rest = ""] of textOf(index).matchAll(/^- \[(.*?)\]\((.*?)\)(.*)/gm))
      described.set(addressOf(targetOf(index, href)?.path ?? ""), text + rest);
  }
  return described;
}

/** A line that links to a folder stands for all pages in it. */
function entryOf(index: string, text: string, href: string): Entry {
  const path = targetOf(index, href)?.path;
  if (path === undefined) throw new Error(`${index} lists ${href}, which is not in the repository`);
  const named = posix.join(posix.dirname(index), href);
  if (!isFolder(named)) return { text, path, below: [] };
  const inFolder = readdirSync(join(root, named))
    .filter((name) => name.endsWith(".md") && name !== "README.md")
    .map((name) => posix.join(named, name))
    .toSorted();
  // The folder's README knows a better order than the alphabet.
  const listed = isFolder(path) ? [] : linkedFrom(path);
  const pages = new Set([...listed.filter((page) => inFolder.includes(page)), ...inFolder]);
  return { text, path, below: [...pages].map((page) => ({ text: titleOf(page), path: page, below: [] })) };
}

/** The paths of these entries and of all below them, in the manual's order. */
export function pathsOf(entries: readonly Entry[]): string[] {
  return entries.flatMap(({ path, below }) => [...(path === undefined ? [] : [path]), ...pathsOf(below)]);
}
