/** Runs Python and its tools for the tests of the Python client. A machine on which they cannot be installed fails these tests. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { cleanEnvironment } from "../support/program.js";

export const clientFolder = fileURLToPath(new URL("../../clients/python", import.meta.url));

/** Returns what the program has printed. If it fails, the error has all its output. */
export function run(program: string, args: readonly string[], cwd = clientFolder, env: object = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, args, { cwd, env: { ...cleanEnvironment(), ...env } }, (error, stdout) =>
      error === null ? resolve(stdout) : reject(new Error(`${error.message}\n${stdout}`)),
    );
  });
}

let folder: Promise<string> | undefined;

/** The path of the tool, which the first call installs. */
export async function tool(name: "python" | "ruff" | "mypy" | "lint-imports"): Promise<string> {
  folder ??= run("bash", [fileURLToPath(new URL("tools.sh", import.meta.url))]);
  return join((await folder).trim(), name);
}
