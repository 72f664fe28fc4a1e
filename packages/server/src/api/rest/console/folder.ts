/**
 * Reads the folder with the built console. When the command is bundled into one file, bundle.js replaces this module by
 * one that contains the files.
 */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { packageFolder } from "../../../base/package-folder.js";

export interface BuiltFile {
  /** The file's path relative to the console's folder, with forward slashes. */
  readonly path: string;
  readonly plain: Buffer;
  readonly gzip: Buffer;
}

/** The console's files. Empty if the console was not built, as when only `tsc` ran; the node works without it. */
export function readConsole(): readonly BuiltFile[] {
  const folder = new URL("dist/console/", packageFolder);
  if (!existsSync(folder)) return [];
  const paths = readdirSync(fileURLToPath(folder), { recursive: true, encoding: "utf8" });
  const read = (path: string): Buffer => readFileSync(new URL(path, folder));
  return paths
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => existsSync(new URL(`${path}.gz`, folder)))
    .map((path) => ({ path, plain: read(path), gzip: read(`${path}.gz`) }));
}
