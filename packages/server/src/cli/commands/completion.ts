/** `completion`: a script with which a shell completes the names of commands and options. */
import { Argument, type Command } from "commander";
import { addCommand, type Cli } from "../cli.js";

const shells = ["bash", "zsh", "fish"] as const;
type Shell = (typeof shells)[number];

export function addCompletionCommand(program: Command, cli: Cli): void {
  addCommand(program, "completion", "print a shell completion script")
    .addArgument(new Argument("<shell>").choices(shells))
    .action((shell: Shell) => cli.print(shell === "fish" ? fish(program) : bash(program, shell)));
}

/** The completion script for bash. Zsh gets the same one, and runs it through `bashcompinit`. */
function bash(program: Command, shell: "bash" | "zsh"): string {
  const names = program.commands.map((command) => command.name()).join(" ");
  const cases = program.commands.flatMap((command) => [
    ...command.options.flatMap(({ long, argChoices }) =>
      argChoices === undefined ? [] : [`    "${command.name()} ${long}") words="${argChoices.join(" ")}" ;;`],
    ),
    `    "${command.name()} "*) words="${[...choicesOf(command), ...flagsOf(command)].join(" ")}" ;;`,
  ]);
  const start = shell === "zsh" ? "autoload -U +X compinit bashcompinit && compinit && bashcompinit\n" : "";
  return `${start}_kvorum() {
  local words
  if ((COMP_CWORD == 1)); then words="${names}"; else case "\${COMP_WORDS[1]} \${COMP_WORDS[COMP_CWORD-1]}" in
${cases.join("\n")}
  esac; fi
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _kvorum kvorum
`;
}

function fish(program: Command): string {
  const lines = program.commands.flatMap((command) => [
    `complete -c kvorum -n __fish_use_subcommand -f -a ${command.name()} -d ${quotedForFish(command.summary())}`,
    ...choicesOf(command).map(
      (word) => `complete -c kvorum -n '__fish_seen_subcommand_from ${command.name()}' -f -a ${word}`,
    ),
    ...command.options
      .filter(({ hidden, long }) => !hidden && long !== undefined)
      .map(({ long, description, argChoices }) => {
        const name = (long as string).slice(2);
        const values = argChoices === undefined ? "" : ` -x -a '${argChoices.join(" ")}'`;
        return `complete -c kvorum -n '__fish_seen_subcommand_from ${command.name()}' -l ${name}${values} -d ${quotedForFish(description)}`;
      }),
  ]);
  return `${lines.join("\n")}\n`;
}

/** The words that a command takes as its first argument, such as `create` after `token`. */
function choicesOf(command: Command): readonly string[] {
  return command.registeredArguments[0]?.argChoices ?? [];
}

function flagsOf(command: Command): string[] {
  return command.options.flatMap(({ hidden, long }) => (hidden || long === undefined ? [] : [long]));
}

function quotedForFish(text: string): string {
  return `'${text.replace(/[\\']/g, "\\$&")}'`;
}
