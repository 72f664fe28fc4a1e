/** Runs Python and its tools for the tests of the Python client. A machine on which they cannot be installed fails these tests. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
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

export interface Steps {
  /** Calls a method of the script, and returns its result. Both travel as a line of JSON. */
  step(method: string, ...parameters: unknown[]): Promise<unknown>;
  close(): Promise<void>;
}

/** Starts a script of clients/python/tests that takes its steps from a test. */
export async function startSteps(script: string, args: readonly string[]): Promise<Steps> {
  const env = { ...process.env, PYTHONPATH: join(clientFolder, "src") };
  const path = join(clientFolder, "tests", script);
  const child = spawn(await tool("python"), [path, ...args], { env, stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(child, "exit");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    step: async (method, ...parameters) => {
      child.stdin.write(`${JSON.stringify([method, ...parameters])}\n`);
      const line = await lines.next();
      if (line.done === true) throw new Error(`${script} has ended in ${method}`);
      return JSON.parse(line.value);
    },
    close: async () => void (child.kill(), await ended),
  };
}
