/** A temporary copy of the built checkout, in which tests run with one bug after another. The checkout itself is never changed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative } from "node:path";
import { compiled } from "./compile.js";
import { textOf, type Change } from "./patch.js";

const LEFT_OUT = /^(\.git|\.kvorum|site|packs|coverage|test-results)$|\.(map|d\.ts)$/;
const DEADLINE_MS = 240_000;

export class CheckoutCopy {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), "kvorum-bugs-")));

  constructor(readonly root: string) {
    const filter = (path: string): boolean => {
      const inRoot = relative(root, path);
      if (basename(path) !== "node_modules") return !LEFT_OUT.test(inRoot);
      this.#linkPackages(inRoot);
      return false;
    };
    cpSync(root, this.folder, { recursive: true, verbatimSymlinks: true, preserveTimestamps: true, filter });
  }

  /** Changes the sources and the modules that were built of them, until `use` has ended. */
  async with<T>(changes: readonly Change[], use: () => Promise<T>): Promise<T> {
    const files = changes.flatMap((change) =>
      [{ path: change.path, text: change.after }, compiled(change) ?? []].flat(),
    );
    try {
      for (const { path, text } of files) this.#write(path, text);
      return await use();
    } finally {
      for (const { path } of files) this.#write(path, textOf(this.root, path));
    }
  }

  /** Replaces a folder by the checkout's own. */
  restore(path: string): void {
    rmSync(join(this.folder, path), { recursive: true, force: true });
    cpSync(join(this.root, path), join(this.folder, path), { recursive: true });
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** The links to the workspaces are relative, and so their copies lead into the copy. */
  #linkPackages(modules: string): void {
    mkdirSync(join(this.folder, modules), { recursive: true });
    for (const name of readdirSync(join(this.root, modules)).filter((name) => name === ".bin" || name[0] !== ".")) {
      const from = join(this.root, modules, name);
      const to = join(this.folder, modules, name);
      if (name.endsWith("kvorum")) cpSync(from, to, { recursive: true, verbatimSymlinks: true });
      else symlinkSync(from, to);
    }
  }

  #write(path: string, text: string): void {
    const file = join(this.folder, path);
    if (text === "") return rmSync(file, { force: true });
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

export async function runNode(
  cwd: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<{ ok: boolean; output: string }> {
  const child = spawn(process.execPath, args, { cwd, env, timeout: DEADLINE_MS });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
  const [code] = (await once(child, "close")) as [number | null];
  return { ok: code === 0, output };
}
