/** Reads the folder with the built console. For the command in one file, bundle.js puts the files in the place of this module. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { packageFolder } from "../../../base/package-folder.js";

export interface BuiltFile {
  /** Below the folder, with slashes. */
  readonly path: string;
  readonly plain: Buffer;
  readonly gzip: Buffer;
}

/** Empty if only `tsc` ran. The node works without a console. */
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
