/**
 * Runs a page of docs/guide as a reader would: all its blocks for a shell, Python and Go, one after the other, in one shell and an empty folder. The page says
 * what must happen: `# → text` is a part of the output, in this order, and `(exit code 4)` in a comment is how a command ends. All others must succeed.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { expect } from "vitest";
import { isLong } from "../../packages/core/test/counts.js";
import { bin, cleanEnvironment, LARGE_COMMANDS, nodeProgram, type ProgramOptions } from "./program.js";
import { SHORT_LIVED } from "./v8.js";

/** Go compiles its libraries at the first use. */
const DEADLINE_MS = 300_000;
/** Commands that succeed where a language can run. Its blocks are left out where it can't. */
const languages = { python: ["python3", "-c", "import requests"], go: ["go", "version"] } as const;

/** With these, Go compiles its libraries in two thirds of the time. */
export const GO_ENVIRONMENT = { CGO_ENABLED: "0", GOGC: "800", GOFLAGS: "'-gcflags=all=-l -dwarf=false' -ldflags=-w" };

export interface Told {
  /** Everything that the commands printed, nodes in the background included. */
  readonly output: string;
  /** What the page promises, in its order. */
  readonly promised: readonly string[];
  /** The commands that failed, with their exit codes. */
  readonly failed: readonly string[];
  /** The exit codes other than 0 that the page announces. */
  readonly announced: readonly string[];
}

/** By default, the commands are those of the checkout, and run in a folder that is deleted afterwards. */
export type Following = Pick<ProgramOptions, "program" | "env" | "cwd">;

/** `address` gives the address that stands for one of port 74xx in the page. `token`: the reader's, if the cluster asks for one. */
export async function follow(
  page: string,
  address: (port: string) => string,
  token?: string,
  following: Following = {},
): Promise<Told> {
  const blocks = blocksOf(page);
  const run = blocks.map(({ code }) => code).join("");
  const folder = mkdtempSync(join(tmpdir(), "kvorum-guide-"));
  const file = (name: string): string => join(folder, name);
  mkdirSync(file("bin"));
  mkdirSync(file("here"));
  // The cluster of `kvorum dev` is the test's, and `kvorum resolve` alone asks a person. A node in the background ends with the shell.
  const command = following.program ?? bin;
  program(
    file("bin/kvorum"),
    `command=${command}
    case "$1" in ${LARGE_COMMANDS.join("|")}) command="${[...SHORT_LIVED, command === bin ? nodeProgram : command].join(" ")}" ;; esac
    [ "$1" = dev ] || [ "$*" = resolve ] || exec setpriv --pdeathsig KILL ${process.execPath} $command "$@"`,
  );
  program(file("bin/npx"), 'exec "$@"');
  writeFileSync(file("script"), scriptOf(blocks, file("output"), file("failed"), address));
  const output = openSync(file("output"), "a");
  const env = {
    ...cleanEnvironment(),
    PATH: `${file("bin")}${delimiter}${process.env["PATH"]}`,
    KVORUM_URL: `http://${address("7400")}`,
    KVORUM_TOKEN: token,
    KVORUM_GOSSIP_INTERVAL: "200ms",
    // For nodes whose command names no address.
    KVORUM_HTTP: address("7400"),
    KVORUM_LISTEN: address("7401"),
    XDG_CONFIG_HOME: file("config"),
    ...GO_ENVIRONMENT,
    ...following.env,
  };
  const shell = spawn("bash", [file("script")], {
    cwd: following.cwd ?? file("here"),
    env,
    stdio: ["ignore", output, output],
  });
  const timer = setTimeout(() => shell.kill("SIGKILL"), DEADLINE_MS);
  await once(shell, "exit");
  clearTimeout(timer);
  closeSync(output);
  const contentOf = (name: string): string => (existsSync(file(name)) ? readFileSync(file(name), "utf8") : "");
  const told = {
    output: contentOf("output"),
    promised: [...run.matchAll(/(?:#|\/\/) → (.*?)(?: \(exit code \d+\))?$/gm)].map(([, line = ""]) => line),
    failed: contentOf("failed")
      .split("\n")
      .filter((line) => line !== ""),
    announced: [...run.matchAll(/# .*\(exit code (\d+)\)/g)].map(([, code = ""]) => code),
  };
  rmSync(folder, { recursive: true, force: true });
  return told;
}

export function expectAsPromised({ output, promised, failed, announced }: Told): void {
  expect(promised.length).toBeGreaterThan(0);
  let at = 0;
  for (const line of promised) {
    const found = output.indexOf(line, at);
    expect(found, `"${line}" is missing in:\n${output}`).toBeGreaterThanOrEqual(0);
    at = found + line.length;
  }
  expect(
    failed.map((line) => line.split(" ")[0]),
    `${failed.join("\n")}\n${output}`,
  ).toEqual(announced);
}

/** All that the manual does with the Helm chart. Its order is one in which a single release can go through it. */
export function helmSteps(): string {
  const parts = readFileSync(new URL("../../docs/guide/deployment.md", import.meta.url), "utf8").split("\n## ");
  const section = parts.find((part) => part.startsWith("Kubernetes\n"));
  if (section === undefined) throw new Error('docs/guide/deployment.md has no section "Kubernetes"');
  return section;
}

interface Block {
  readonly language: string;
  readonly code: string;
}

/** The page's blocks, without those in a language that can't run here. Outside the long run, only test/guide-go.test.ts takes the time to compile Go. */
function blocksOf(page: string): readonly Block[] {
  const missing = Object.entries(languages)
    .filter(([language]) => page.includes(`\`\`\`${language}\n`))
    .filter(([, [command, ...args]]) => spawnSync(command, args).status !== 0)
    .map(([language]) => language);
  return [...page.matchAll(/^```(sh|python|go)\n([\s\S]*?)^```$/gm)]
    .map(([, language = "", code = ""]) => ({ language, code }))
    .filter(({ language }) => isLong || language !== "go")
    .filter(({ language }) => {
      if (missing.includes(language)) console.warn(`a block in ${language} is left out, which is not installed here`);
      return !missing.includes(language);
    });
}

function program(path: string, line: string): void {
  writeFileSync(path, `#!/bin/sh\n${line}\n`);
  chmodSync(path, 0o755);
}

function scriptOf(blocks: readonly Block[], output: string, failed: string, address: (port: string) => string): string {
  const lines = [`trap 'echo "$? $BASH_COMMAND" >> ${failed}' ERR`];
  let starts = 0;
  for (const { language, code: printed } of blocks) {
    const code = printed
      .replaceAll("\\\n", "")
      .replaceAll(/127\.0\.0\.1:(74\d\d)/g, (_, port: string) => address(port));
    if (language === "python") lines.push(`python3 - <<'END'\n${code}END`);
    else if (language === "go") lines.push(`cat > main.go <<'END'\n${code}END\ngo run main.go`);
    else {
      // A reader gives a node that runs in the foreground a terminal of its own.
      lines.push(code.replaceAll(/^kvorum start [^&\n]*$/gm, "$& &"));
      // A reader goes on with the next block when the nodes are ready.
      starts += code.match(/^kvorum start /gm)?.length ?? 0;
      lines.push(`until [ "$(grep -c '^ready ' ${output})" -ge ${starts} ]; do sleep 0.1; done`);
    }
  }
  return lines.join("\n");
}
