/** `lock`: holds a lock while a command runs, or until it is stopped. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import {
  LOCK_GRACE_MS,
  LockHeldError,
  LOCKS_BUCKET,
  TimeoutError,
  waitForLock,
  type Lock,
} from "@kvorum/client/internal";
import { limits } from "@kvorum/core/checks";
import { InvalidArgumentError, Option, type Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, duration, type Cli, type ClientOptions } from "../cli.js";
import { CliError, failedError, messageOf, type ExitCode } from "../../terminal/exit.js";
import { httpLockKeys, unlessAborted } from "../locks/http-lock-keys.js";
import { printable } from "../../terminal/output.js";
import { ProcessTree } from "../locks/process-tree.js";
import { StopRequest } from "../../terminal/stop-request.js";

interface LockOptions extends ClientOptions {
  readonly bucket: string;
  /** The lock's time to live, in seconds. */
  readonly ttl?: number;
  /** How long to wait for the lock, in milliseconds. */
  readonly wait?: number;
  readonly try?: boolean;
}

/**
 * How long the user's command, which runs under the lock, has to end before it is killed with SIGKILL. The time begins
 * when the lock is lost, or when `kvorum lock` gets a second signal to stop, such as a second Ctrl-C.
 */
const GRACE_MS = 5_000;

export function addLockCommand(program: Command, cli: Cli): void {
  const description =
    "hold a distributed lock while a command runs, and exit with its exit code; without a command, print the " +
    "fencing token and hold the lock until Ctrl-C";
  addClientCommand(program, "lock", description)
    .argument("<name>")
    .argument(
      "[command...]",
      "the command to run, after --; it receives the fencing token in KVORUM_LOCK_TOKEN, and is stopped if the " +
        "lock is lost",
    )
    .option("--ttl <duration>", "how long until the lock is released if this process dies (default: 30s)", seconds)
    .option("--wait <duration>", "how long to wait for the lock (default: forever)", duration)
    .addOption(new Option("--try", "fail immediately if the lock is held").conflicts("wait"))
    .option("--bucket <bucket>", "the strongly consistent bucket that stores the lock", LOCKS_BUCKET)
    .action((name: string, command: string[], options: LockOptions) =>
      cli.client(options, async (api) => {
        const stop = new StopRequest(cli.io);
        const ended = new AbortController();
        try {
          const lock = await take(cli, api, name, options, stop, ended.signal);
          return await hold(cli, lock, command, options, stop);
        } finally {
          ended.abort();
          stop.dispose();
        }
      }),
    );
}

function seconds(text: string): number {
  const count = duration(/^\d+$/.test(text) ? `${text}s` : text) / 1000;
  if (Number.isInteger(count) && count <= limits.lockTtlSecondsMax) return count;
  throw new InvalidArgumentError("It is a whole number of seconds, from 1s to 24h.");
}

async function take(
  cli: Cli,
  api: KvorumApi,
  name: string,
  options: LockOptions,
  stop: StopRequest,
  ended: AbortSignal,
): Promise<Lock> {
  const stopped = new AbortController();
  void stop.requested.then(() =>
    stopped.abort(failedError("interrupted", "Interrupted", "stopped while waiting for the lock")),
  );
  const { wait = Infinity } = options;
  const endMs = performance.now() + wait;
  const silence = (effect = "none"): CliError =>
    failedError("unreachable", "No response", `no response from ${api.http.url} before --wait ran out`, { effect });
  // `waitForLock` limits only its own attempts to take the lock. Before those, the cluster's members and the bucket's
  // settings are requested. This timer stops the wait for these requests too, shortly after `--wait` has run out.
  const late = setTimeout(() => stopped.abort(silence()), Math.min(wait + LOCK_GRACE_MS, 2 ** 30));
  const preparing = cli.keepToCluster(api).then(() => httpLockKeys(api, options.bucket, ended));
  const keys = await unlessAborted(preparing, stopped.signal).finally(() => clearTimeout(late));
  const timeout = options.try === true ? 0 : Math.max(1, endMs - performance.now());
  return waitForLock(keys, name, { ttl: options.ttl, timeout, signal: stopped.signal }).catch((error: unknown) => {
    if (error instanceof CliError && error.problem.status === 403) {
      const detail = `${error.problem.detail}; a lock needs read and write on the bucket ${options.bucket}`;
      throw new CliError(error.exit, { ...error.problem, detail });
    }
    if (!(error instanceof TimeoutError)) throw error;
    if (!(error instanceof LockHeldError)) throw silence(error.effect);
    throw failedError("lock-held", "The lock is held", `another holder has the lock ${printable(name)}`);
  });
}

async function hold(
  cli: Cli,
  lock: Lock,
  command: readonly string[],
  { json }: LockOptions,
  stop: StopRequest,
): Promise<ExitCode | void> {
  const lost = once(lock.signal, "abort");
  try {
    const [program, ...args] = command;
    let exit: ExitCode | undefined;
    if (program !== undefined) exit = await run(cli, program, args, lock.token, stop, lost);
    else {
      await (json === true ? cli.printJson({ token: lock.token }) : cli.print(`${lock.token}\n`));
      // This timer keeps the process alive while it holds the lock. Neither a signal listener nor the lock's own timers
      // do.
      const alive = setInterval(() => {}, 2 ** 30);
      await Promise.race([stop.requested, lost]).finally(() => clearInterval(alive));
    }
    if (lock.signal.aborted) throw failedError("lock-lost", "The lock is lost", messageOf(lock.signal.reason));
    return exit;
  } finally {
    await lock
      .release()
      .catch((error: unknown) => cli.say(`the lock will be released when its TTL expires: ${messageOf(error)}`));
  }
}

/**
 * Runs the user's command under the lock, and stops it if the lock is lost or this process is told to stop. Resolves
 * with its exit code, or with 128 plus the signal's number, as a shell does.
 */
async function run(
  cli: Cli,
  program: string,
  args: readonly string[],
  token: string,
  stop: StopRequest,
  lost: Promise<unknown>,
): Promise<ExitCode> {
  const child = spawn(program, args, { stdio: "inherit", env: { ...cli.io.env, KVORUM_LOCK_TOKEN: token } });
  const tree = new ProcessTree(child);
  let isStopped = false;
  void Promise.race([stop.requested, lost]).then(() => {
    isStopped = true;
    tree.signal("SIGTERM");
  });
  const killSoon = (): void => void setTimeout(() => tree.signal("SIGKILL"), GRACE_MS).unref();
  void lost.then(killSoon);
  // A second signal to stop, such as a second Ctrl-C, would normally end this process at once, and the user's command
  // would go on without the lock. So make that signal kill the user's command instead, after a grace period.
  stop.onRepeat = killSoon;
  try {
    const [code, signal] = (await once(child, "exit")) as [number | null, NodeJS.Signals | null];
    // If we have signalled the command, wait for its descendants too: a shell ends at once, while its programs may
    // still be finishing their work under the lock.
    if (isStopped) await tree.ended();
    return (code ?? 128 + constants.signals[signal ?? "SIGKILL"]) as ExitCode;
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    const why = isMissing ? "there is no such program; to run a shell command, use -- sh -c '…'" : messageOf(error);
    const detail = `cannot run ${printable(program)}: ${why}`;
    // These are a shell's exit codes for a program that is missing or cannot be run. The usual code for a failure, 1,
    // would mislead: `kvorum lock` also exits with it if the lock is held, so a script would conclude that another
    // holder is doing the work.
    const exit = (isMissing ? 127 : 126) as ExitCode;
    throw new CliError(exit, failedError("command-failed", "The command did not start", detail).problem);
  } finally {
    stop.onRepeat = undefined;
    tree.forget();
  }
}
