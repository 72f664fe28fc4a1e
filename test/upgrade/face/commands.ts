/** The commands, their arguments and flags, the settings and the environment variables, as lines. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Command } from "commander";

/** `root`: a checkout that is built. */
export async function commandsOf(root: string): Promise<string[]> {
  const source = join(root, "packages/server");
  const load = (path: string) => import(pathToFileURL(join(source, "dist", path)).href);
  const [{ buildProgram }, { Cli }, { processIo }, { settings }, { exitCodes }] = await Promise.all(
    ["cli/program.js", "cli/cli.js", "cli/io.js", "config/settings.js", "cli/exit.js"].map(load),
  );
  const program: Command = await buildProgram(new Cli(processIo(), {}));
  const files = readdirSync(join(source, "src"), { recursive: true, encoding: "utf8" });
  const texts = files.filter((file) => file.endsWith(".ts")).map((file) => readFileSync(join(source, "src", file)));
  return [
    ...program.commands.flatMap((command) => [...linesOf(command, "")]),
    // Each is a flag, a key of the configuration file and an environment variable.
    ...Object.keys(settings).map((name) => `setting ${name}`),
    ...[...texts.join().matchAll(/env\["(KVORUM_\w+)"\]/g)].map(([, name]) => `variable ${name}`),
    ...Object.entries<number>(exitCodes).map(([name, code]) => `exit code ${code} means ${name}`),
  ];
}

function* linesOf(command: Command, parent: string): Generator<string> {
  for (const name of [command.name(), ...command.aliases()].map((each) => parent + each)) {
    const { registeredArguments: all, options } = command;
    for (let count = all.filter(({ required }) => required).length; count <= all.length; count++)
      yield `command ${name} takes ${count} arguments`;
    for (const [at, { argChoices = [] }] of all.entries())
      for (const choice of argChoices) yield `command ${name} argument ${at + 1} can be ${choice}`;
    if (!options.some(({ mandatory }) => mandatory)) yield `command ${name} needs no flag`;
    for (const { long, short, required, optional, argChoices = [] } of options) {
      for (const flag of [long, short].filter((each) => each !== undefined)) {
        if (!required) yield `flag ${name} ${flag}`;
        if (required || optional) yield `flag ${name} ${flag} VALUE`;
        for (const choice of argChoices) yield `flag ${name} ${flag} ${choice}`;
      }
    }
    for (const inner of command.commands) yield* linesOf(inner, `${name} `);
  }
}
