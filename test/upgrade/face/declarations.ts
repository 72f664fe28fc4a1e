/** The declaration files behind the public entry points of a build, as they lie in a project that has installed it. */
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import ts from "typescript";
import { entryPoints } from "./types.js";

/** By their paths below `node_modules`. `root`: a checkout that is built. */
export function declarationsOf(root: string): Record<string, string> {
  const packages = join(root, "packages");
  const entries = Object.values(entryPoints).map((file) => join(packages, file));
  const program = ts.createProgram(entries, { module: ts.ModuleKind.NodeNext, types: [], noLib: true });
  const files: Record<string, string> = {};
  for (const { fileName, text } of program.getSourceFiles()) {
    const [folder = "", ...rest] = relative(packages, fileName).split("/");
    if (folder === "..") continue;
    const manifest = readFileSync(join(packages, folder, "package.json"), "utf8");
    // Without a version, because TypeScript takes two packages with the same name and version for one.
    const { name, type, exports, imports } = JSON.parse(manifest) as Record<string, unknown> & { name: string };
    files[`${name}/package.json`] = JSON.stringify({ name, type, exports, imports });
    files[`${name}/${rest.join("/")}`] = text.replaceAll(/^ *\/\*\*.*?\*\/\n/gms, (comment) =>
      comment.includes("@internal") ? "/** @internal */\n" : "",
    );
  }
  return files;
}
