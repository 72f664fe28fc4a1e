/** `npm run sim -- --plant NAME`: builds the command with the bug in a temporary folder, and runs it there. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { ROOT, type Bug } from "./bug.js";
import { optionsFor } from "./bundler.js";
import { changesOf } from "./patch.js";

/** Returns the exit code. */
export async function runPlanted(bug: Bug, argv: readonly string[]): Promise<number> {
  const changes = changesOf(ROOT, bug.diff);
  const folder = mkdtempSync(join(tmpdir(), "kvorum-planted-"));
  process.on("exit", () => rmSync(folder, { recursive: true }));
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  const options = optionsFor(ROOT, () => changes);
  await build({
    ...options,
    entryPoints: ["main", "worker"].map((name) => join(ROOT, `packages/simulator/cli/src/${name}.ts`)),
    define: { ...options.define, "process.env.KVORUM_PLANTED": JSON.stringify(bug.name) },
    format: "esm",
    outdir: folder,
  });
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  const child = spawn(process.execPath, [...process.execArgv, join(folder, "main.js"), ...argv], { stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, "exit")) as [number | null];
  return code ?? 1;
}
