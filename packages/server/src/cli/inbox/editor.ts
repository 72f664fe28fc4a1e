/** Lets a person write the result in their own editor. Where two versions differ, the file has both, marked as Git marks a conflict. */
import { isUtf8 } from "node:buffer";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { laidOut, quoted, withPlainLineEnds, type Choice } from "@kvorum/core/checks";
import { failedError } from "../exit.js";
import type { Io } from "../io.js";
import { comparedLines } from "../differences.js";
import type { Conflict } from "./inbox-api.js";
import { letterOf } from "./letters.js";

/** Opens `text` in the editor of `VISUAL` or `EDITOR`, and returns what was saved. */
export async function edited(text: string, extension: string, env: Io["env"]): Promise<string> {
  const editor = env["VISUAL"] || env["EDITOR"] || "vi";
  const folder = await mkdtemp(join(tmpdir(), "kvorum-"));
  try {
    const path = join(folder, `value${extension}`);
    // The value may be secret: only this user may read the file.
    await writeFile(path, text, { mode: 0o600 });
    // The variable may contain arguments, as in "code --wait".
    const child = spawn(`${editor} ${process.platform === "win32" ? `"${path}"` : quoted(path)}`, {
      shell: true,
      stdio: "inherit",
    });
    const [code] = (await once(child, "exit")) as [number | null];
    if (code !== 0) throw failedError("editor-failed", "The editor failed", `${editor} ended with ${code}`);
    const saved = await readFile(path);
    if (isUtf8(saved)) return saved.toString();
    throw failedError("editor-failed", "The editor failed", `${editor} did not save UTF-8, and nothing was changed`);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** The file that the editor gets. It has line feeds only; the result gets the line ends of the first version back. */
export function draftOf(conflict: Conflict): string {
  const { siblings } = conflict;
  const texts = textsOf(conflict);
  const [first = "", second = "", ...others] = texts;
  const name = (at: number): string => `${letterOf(at)} ${siblings[at]?.origin.writer ?? ""}`.trim();
  if (others.length > 0) {
    const parts = texts.map((text, at) => `${at === 0 ? "<<<<<<<" : "======="} ${name(at)}\n${text}`);
    return `${parts.join("")}>>>>>>>\n`;
  }
  const parts = comparedLines(first, second);
  return parts
    .map(({ value, added, removed }, place) => {
      if (removed)
        return `<<<<<<< ${name(0)}\n${value}${parts[place + 1]?.added ? "" : `=======\n>>>>>>> ${name(1)}\n`}`;
      if (!added) return value;
      return `${parts[place - 1]?.removed ? "" : `<<<<<<< ${name(0)}\n`}=======\n${value}>>>>>>> ${name(1)}\n`;
    })
    .join("");
}

/** Each version as the file shows it. JSON on one line is hard to edit. */
function textsOf({ kind, siblings }: Conflict): readonly string[] {
  return siblings.map(({ value }) => {
    const text = withPlainLineEnds(value);
    return ended(kind === "json" && isOneLine(text) && isJson(text) ? laidOut(text, "  ") : text);
  });
}

export type Edited = { readonly ok: true; readonly choice: Choice } | { readonly ok: false; readonly why: string };

/** Returns what the person has chosen with the edited file, or the reason why it cannot be saved. */
export function resultOfDraft(saved: string, conflict: Conflict): Edited {
  const text = withPlainLineEnds(saved);
  if (text.trim() === "") return { ok: false, why: "The file is empty, and nothing was changed" };
  const texts = textsOf(conflict);
  const from = texts.indexOf(ended(text));
  if (from !== -1) return { ok: true, choice: { kind: "take", from } };
  const marks = text.match(/^(<{7}|>{7})( .*)?$/gm) ?? [];
  // A version may itself contain such a line.
  if (marks.some((mark) => !texts.some((each) => each.split("\n").includes(mark)))) {
    return { ok: false, why: "A place is still marked with <<<<<<< and >>>>>>>" };
  }
  const like = withPlainLineEnds(conflict.siblings[0]?.value ?? "");
  let result = text.replace(/\n$/, "");
  if (conflict.kind === "json") {
    try {
      JSON.parse(text);
    } catch (error) {
      return { ok: false, why: `It is not JSON: ${(error as Error).message}` };
    }
    if (isOneLine(like)) result = laidOut(text, "");
  }
  return { ok: true, choice: { kind: "edit", from: 0, text: like.endsWith("\n") ? `${result}\n` : result } };
}

function ended(text: string): string {
  return text === "" || text.endsWith("\n") ? text : `${text}\n`;
}

function isOneLine(text: string): boolean {
  return !text.trimEnd().includes("\n");
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
