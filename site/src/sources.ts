/** Pages for the source files and folders that the manual links to. With them, the site needs no address of the repository. */
import { readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { CONTENTS, linkedFrom, pathsOf, sections } from "./contents.js";
import { addressOf, isFolder, root, textOf, titleOf } from "./repository.js";

/** The Markdown of each such page, by the path that it shows. */
export function sourcePages(): Map<string, string> {
  const linked = [CONTENTS, ...pathsOf(sections())].filter((page) => page.endsWith(".md")).flatMap(linkedFrom);
  const shown = linked.flatMap((path) => (isFolder(path) ? [path, ...filesIn(path)] : [path]));
  const sources = new Set(shown.filter((path) => !path.endsWith(".md")));
  return new Map([...sources].map((path) => [path, `# \`${path}\`\n\n${bodyOf(path)}`]));
}

function bodyOf(path: string): string {
  if (isFolder(path)) return listOf(path);
  return /\.(png|svg)$/.test(path) ? `![${posix.basename(path)}](/${path})\n` : codeOf(path);
}

function filesIn(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith("."))
    .map(({ name }) => posix.join(folder, name))
    .toSorted();
}

function listOf(folder: string): string {
  const nameOf = (path: string): string => (path.endsWith(".md") ? titleOf(path) : `\`${posix.basename(path)}\``);
  return filesIn(folder)
    .map((path) => `- [${nameOf(path)}](${addressOf(path)})\n`)
    .join("");
}

function codeOf(path: string): string {
  // Without colours, which take longer to compute than all the rest of a page. The fence is longer than any in the file.
  const fence = "`".repeat(8);
  return `${fence}text\n${textOf(path).trimEnd()}\n${fence}\n`;
}
