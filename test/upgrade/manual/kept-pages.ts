/** A release's manual as `npm run keep-release` stores it: the commands and programs of each page, ready to run. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transformSync } from "esbuild";
import { pagePaths, parsePage, readPage, TESTED_ELSEWHERE, type Page } from "../../packages/manual/pages.js";

export interface KeptPage {
  readonly name: string;
  /** Whether it starts nodes of its own. The other pages share one `kvorum dev`, in their order. */
  readonly hasOwnNodes: boolean;
  /** The commands of each block. `program NAME` runs one of `programs`. */
  readonly blocks: readonly (readonly string[])[];
  /** JavaScript, by name. */
  readonly programs: Readonly<Record<string, string>>;
}

/** `root`: the release's checkout. */
export function keptPagesOf(root: string): KeptPage[] {
  const paths = [...pagePaths(root), "packages/client/README.md"];
  return [
    ...paths.map((path) => kept(readPage(path, root), false)),
    ...operatorPages(root).map((page) => kept(page, true)),
  ];
}

/** The parts that test/guide-operators.test.ts runs. */
function operatorPages(root: string): Page[] {
  const names = Object.keys(TESTED_ELSEWHERE).filter((name) => TESTED_ELSEWHERE[name]?.includes("guide-operators"));
  return names.flatMap((name) =>
    readFileSync(join(root, "docs/guide", name), "utf8")
      .replace(/^```sh\n# In Frankfurt[^]*?^```$/m, "")
      .split("\n## TLS")
      .map((text, at) => parsePage(`docs/guide/${name}${at > 0 ? ", TLS" : ""}`, text)),
  );
}

function kept({ path, steps, programs }: Page, hasOwnNodes: boolean): KeptPage {
  const blocks = [...steps.matchAll(/^```(sh|python)\n([^]*?)^```$/gm)].map(([, language, code = ""]) =>
    language === "python" ? [`python3 - <<'END'\n${code}END`] : commandsIn(code),
  );
  const compiled = programs.map(({ name, code }) => [
    name,
    transformSync(code, { loader: "ts", target: "node26" }).code,
  ]);
  return { name: path, hasOwnNodes, blocks, programs: Object.fromEntries(compiled) as KeptPage["programs"] };
}

/** A command ends with the first line after which bash finds it complete. It keeps the comments that promise its output. */
function commandsIn(block: string): string[] {
  const commands: string[] = [];
  let lines: string[] = [];
  for (const line of block.replaceAll("\\\n", "").split("\n")) {
    if (lines.length === 0 && line.startsWith("# →")) commands.push(`${commands.pop()}\n${line}`);
    if (lines.length === 0 && /^\s*(#|$)/.test(line)) continue;
    lines.push(line);
    if (spawnSync("bash", ["-n"], { input: `${lines.join("\n")}\n` }).stderr.length > 0) continue;
    commands.push(lines.join("\n"));
    lines = [];
  }
  if (lines.length > 0) throw new Error(`a block ends within a command:\n${block}`);
  return commands;
}
