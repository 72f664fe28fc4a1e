/**
 * `kvorum`: runs one command and ends with its exit code. An error becomes a message on stderr and, with `--json`, also
 * a JSON object on stdout, in the form of the HTTP API's errors (a problem document).
 */
import { CommanderError, type Command } from "commander";
import { Cli, type Services } from "./cli.js";
import { CliError, exitCodes, messageOf, problemLine, type ExitCode, type Problem } from "../terminal/exit.js";
import { asTyped } from "./parsing/examples.js";
import { processIo, write, type Io } from "../terminal/io.js";
import { printableLines } from "../terminal/output.js";
import { titleWithoutSecrets } from "./access/process-title.js";
import { buildProgram, usageMistake } from "./parsing/program.js";
import { argumentBytes, refuseDamaged } from "./parsing/typed-arguments.js";

const services: Services = {
  startCommand: [process.execPath, process.argv[1] ?? "", "start"],
  untilServing: async (...asked) => (await import("./processes/dev-serving.js")).untilServing(...asked),
  runNode: async (config, log) => {
    const node = await (await import("../runtime/run-node.js")).runNode(config, log);
    // V8's flags are changed only after the node has started, to keep the start fast. Once they have changed, Node.js
    // cannot use its precompiled built-in modules, and must compile each one that it loads from then on.
    (await import("../runtime/tune-v8.js")).tuneV8(node.memoryBytes);
    return node;
  },
  runBench: async (options, output) => {
    // Silence all process warnings, because of the client's warning that a key was read and then put without the
    // context of that read. The benchmark does that on purpose.
    process.removeAllListeners("warning");
    return (await import("./bench/run-bench.js")).runBench(options, output);
  },
};

/** Runs the command, then ends the process explicitly: an open connection or timer would keep it running. */
export async function main(argv: readonly string[]): Promise<void> {
  const title = titleWithoutSecrets([process.argv0, ...process.execArgv, ...argv.slice(1)]);
  // The new process title hides tokens from `ps`. Setting it overwrites the arguments in the process's memory, so their
  // raw bytes are read first. Those are needed later to refuse arguments that are not UTF-8.
  const bytes = title === undefined ? undefined : argumentBytes();
  if (title !== undefined) process.title = title;
  const io = Object.assign(processIo(), { argumentBytes: title === undefined ? argumentBytes : () => bytes });
  io.stdout.on("error", ({ code, message }: NodeJS.ErrnoException) => {
    if (io.outlivesReader === true) return;
    // EPIPE means that the program reading our output has ended, as `head` does after some lines. That needs no
    // message.
    if (code !== "EPIPE")
      io.stderr.write(
        `kvorum: the output is incomplete, because the destination of stdout can't be written (${message})\n`,
      );
    io.exitNow(exitCodes.failed);
  });
  io.stderr.on("error", () => undefined);
  const exit = await run(argv.slice(2), io, services);
  await Promise.all([flushed(io.stdout), flushed(io.stderr)]);
  io.exitNow(exit);
}

/**
 * Runs one command and returns its exit code. It does not throw for an error of the user, the cluster or a disk, but
 * prints it.
 */
export async function run(args: readonly string[], io: Io, provided: Services = services): Promise<ExitCode> {
  const cli = new Cli(io, provided);
  const program = await buildProgram(cli, args[0]);
  try {
    refuseDamaged(args, io);
    await program.parseAsync(args, { from: "user" });
    return cli.exit;
  } catch (error) {
    const { exit, line, problem } = endOf(error, program, args);
    // `asTyped` rewrites the commands in a message to what the user has to type, such as `npx kvorum get`. The prefix,
    // such as `kvorum get: `, is kept out of that, because it only names the command that has failed.
    const [, prefix = "", text = ""] = /^(kvorum[ \w-]*: )?(.*)$/s.exec(line) ?? [];
    if (line !== "") cli.say(prefix + asTyped(printableLines(text), cli.invocation));
    if (problem !== undefined && wantsJson(args)) await write(io.stdout, `${JSON.stringify(problem)}\n`);
    return exit;
  }
}

interface End {
  readonly exit: ExitCode;
  /** The message for stderr; empty if there is none. */
  readonly line: string;
  readonly problem?: Problem;
}

function endOf(error: unknown, program: Command, args: readonly string[]): End {
  const prefix = commandName(program, args);
  if (error instanceof CommanderError) {
    const line = usageMistake(error, prefix);
    if (line === undefined) return { exit: exitCodes.done, line: "" };
    return { exit: exitCodes.usage, line, problem: { type: "urn:kvorum:usage", title: "Wrong usage", detail: line } };
  }
  if (error instanceof CliError) {
    return { exit: error.exit, line: `${prefix}: ${problemLine(error.problem)}`, problem: error.problem };
  }
  const { exit, type, title } = foreignEnd(error);
  const detail = isMistakeOfOurs(error) ? `${messageOf(error)}\n${error.stack ?? ""}` : messageOf(error);
  return { exit, line: `${prefix}: ${detail}`, problem: { type, title, detail } };
}

/**
 * Chooses the exit code for an error that is not a `CliError`. It compares the errors' names, because `instanceof`
 * would fail: the node's code is loaded from a separate bundle, which has its own copies of the error classes.
 */
function foreignEnd(error: unknown): { readonly exit: ExitCode; readonly type: string; readonly title: string } {
  const { name, cause } = error instanceof Error ? error : new Error();
  if (name === "ConfigError" && !isLateAddress(cause)) {
    return { exit: exitCodes.usage, type: "urn:kvorum:configuration", title: "Wrong configuration" };
  }
  if (name === "DataFolderError" || name === "StorageError") {
    return { exit: exitCodes.storage, type: "urn:kvorum:storage-fault", title: "Storage fault" };
  }
  return { exit: exitCodes.failed, type: "urn:kvorum:failed", title: "Failed" };
}

/**
 * Whether a host name could not be resolved, or an address to listen on is not one of this machine's. While the machine
 * boots, that may only mean that the network is not up yet. So the command must end with the exit code of a failure,
 * after which systemd restarts it. After the exit code of a wrong configuration, systemd does not.
 */
function isLateAddress(cause: unknown): boolean {
  return cause instanceof Error && "code" in cause && /^(EADDRNOTAVAIL|ENOTFOUND|EAI_AGAIN)$/.test(String(cause.code));
}

/**
 * Whether the error looks like a bug in Kvorum: a failed assertion, or a JavaScript error such as a `TypeError` that
 * lacks the `code` of Node.js's own errors. Then the stack is printed too, for a bug report.
 */
function isMistakeOfOurs(error: unknown): error is Error {
  if (!(error instanceof Error)) return false;
  return ["TypeError", "RangeError", "ReferenceError", "InvariantError"].includes(error.name) && !("code" in error);
}

function commandName(program: Command, args: readonly string[]): string {
  const command = program.commands.find((each) => each.name() === args[0]);
  return command === undefined ? "kvorum" : `kvorum ${command.name()}`;
}

/**
 * Whether `--json` was given. It searches the raw arguments, because after an error in them there are no parsed ones.
 */
function wantsJson(args: readonly string[]): boolean {
  const end = args.indexOf("--");
  return (end < 0 ? args : args.slice(0, end)).includes("--json");
}

function flushed(stream: Io["stdout"]): Promise<void> {
  return new Promise((resolve) => stream.write("", () => resolve()));
}
