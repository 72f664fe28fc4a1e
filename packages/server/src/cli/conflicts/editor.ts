/** Lets the user write the resolution of a conflict in their own editor. */
import { isUtf8 } from "node:buffer";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { quoted } from "@kvorum/core/checks";
import { failedError } from "../../terminal/exit.js";
import type { Io } from "../../terminal/io.js";

/** Opens `text` in the editor of `VISUAL` or `EDITOR`, and returns what was saved. */
export async function edited(text: string, extension: string, env: Io["env"]): Promise<string> {
  const editor = env["VISUAL"] || env["EDITOR"] || "vi";
  await using folder = await mkdtempDisposable(join(tmpdir(), "kvorum-"));
  const path = join(folder.path, `value${extension}`);
  // The value may be secret: only this user may read the file.
  await writeFile(path, text, { mode: 0o600 });
  // The editor is run through a shell, because the variable may contain arguments, as in "code --wait".
  const child = spawn(`${editor} ${process.platform === "win32" ? `"${path}"` : quoted(path)}`, {
    shell: true,
    stdio: "inherit",
  });
  const [code] = (await once(child, "exit")) as [number | null];
  if (code !== 0) throw failedError("editor-failed", "The editor failed", `${editor} ended with ${code}`);
  const saved = await readFile(path);
  if (isUtf8(saved)) return saved.toString();
  throw failedError("editor-failed", "The editor failed", `${editor} did not save UTF-8, and nothing was changed`);
}
