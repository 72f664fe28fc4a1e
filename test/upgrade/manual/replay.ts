/** Runs the kept pages of a manual on one build, and records how each command ends. */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isLong } from "../../../packages/core/test/counts.js";
import { follow } from "../../support/guide.js";
import type { KeptPage } from "./kept-pages.js";

export interface Build {
  /** Its command, `kvorum`. */
  readonly program: string;
  /** A folder in which a program's imports find its packages. */
  readonly folder: string;
  /** Whether its client may let a program exit while a call waits to be sent again, as that of 0.7.0 does. */
  readonly mayExitEarly?: boolean;
}

export interface Outcome {
  readonly command: string;
  /** Undefined if the page's shell ended earlier. */
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
  /** The status line and the headers of each response that curl got. */
  readonly heads: readonly string[];
}

/** A node runs in the background, and the shell of the guides waits for its line `ready`. */
const isStart = (command: string): boolean => command.startsWith("kvorum start ");

/** Adds a timer that holds the process open until the program's last line. */
const keptAlive = (code: string): string =>
  `const keepAlive = setInterval(() => {}, 1_000); ${code}\nclearInterval(keepAlive);\n`;

export const envOf = ({ folder }: Build): Record<string, string> => ({
  XDG_STATE_HOME: join(folder, "state"),
  AWS_EC2_METADATA_DISABLED: "true",
  ...(!isLong && { KVORUM_PARTITIONS: "64" }),
});

/** `portBase` stands for the port 7400, here and in the outcomes. */
export async function replay({ blocks, programs }: KeptPage, build: Build, portBase: number): Promise<Outcome[]> {
  const folder = mkdtempSync(join(build.folder, "page-"));
  const addressOf = (port: string): string => `127.0.0.1:${portBase + Number(port) - 7400}`;
  for (const [name, code] of Object.entries(programs)) {
    const local = code.replaceAll(/127\.0\.0\.1:(74\d\d)/g, (_, port: string) => addressOf(port));
    writeFileSync(join(folder, `${name}.mjs`), build.mayExitEarly === true ? keptAlive(local) : local);
  }
  const commands: string[] = [];
  const recording = (command: string): string => {
    if (isStart(command)) return command;
    const step = `step='${folder}/${commands.push(command) - 1}'`;
    return `${step}; {\n${command}\n} >"$step.out" 2>"$step.err"; echo $? >"$step.code"`;
  };
  const functions = [
    "npm() { :; }",
    "pip() { :; }",
    `program() { '${process.execPath}' "${folder}/$1.mjs"; }`,
    'curl() { command curl --verbose "$@" 2>>"$step.http"; }',
  ];
  const page = [functions, ...blocks.map((block) => block.map(recording))]
    .map((lines) => `\`\`\`sh\n${lines.join("\n")}\n\`\`\``)
    .join("\n");
  await follow(page, addressOf, undefined, { program: build.program, env: envOf(build) });

  const asPrinted = (address: string, port: string): string => {
    const above = Number(port) - portBase;
    return above >= 0 && above < 100 ? `127.0.0.1:${7400 + above}` : address;
  };
  return commands.map((command, at) => {
    const written = (extension: string): string => {
      const file = join(folder, `${at}.${extension}`);
      return existsSync(file) ? readFileSync(file, "utf8").replaceAll(/127\.0\.0\.1:(\d+)/g, asPrinted) : "";
    };
    const code = written("code");
    const heads = [...written("http").matchAll(/< (HTTP\/[^]*?)\r\n< \r\n/g)].map(([, head = ""]) =>
      head.replaceAll(/\r\n< /g, "\n"),
    );
    return {
      command,
      exitCode: code === "" ? undefined : Number(code),
      stdout: written("out"),
      stderr: written("err"),
      heads,
    };
  });
}
