/** Finds out how the user invokes the command line, so that the commands that it suggests work when they are copied. */
import { existsSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { quoted } from "@kvorum/core/checks";

/**
 * Returns what the user has to type to run this program, for the commands that it suggests. `script` is the path of the
 * running program. If that is the bundle `kvorum.mjs`, the result is `node` with that path. Otherwise it is `kvorum` if
 * the user's shell finds that, as after a global installation or in a container, and else `npx kvorum`, which works in
 * a checkout and in a project that has installed the package.
 */
export function invocationOf(script: string, env: Readonly<Record<string, string | undefined>>): string {
  if (basename(script) === "kvorum.mjs") return `node ${quoted(script)}`;
  // Ignore the `node_modules` directories in the PATH: npm and npx add them only for the programs that they start, so
  // the user's shell lacks them.
  const isOfNpm = (folder: string): boolean => env["npm_command"] !== undefined && folder.includes("node_modules");
  const folders = (env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "" && !isOfNpm(folder));
  return folders.some((folder) => existsSync(join(folder, "kvorum"))) ? "kvorum" : "npx kvorum";
}
