/** Runs the steps of one test run. A failed step does not end the run, and what became of each is kept in a file. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { dirname } from "node:path";
import { stripVTControlCharacters } from "node:util";

/**
 * By the step's name: `{ command, seconds, status, excerpts, files, failedFiles }`. `status` is 0 if it has passed, and missing
 * while it runs. A step of Vitest has the seconds of each of its `files`; it has `failedFiles` if nothing else went wrong.
 */
export function readResults(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
}

/** Ends a run whose later steps could only fail. */
export class Stopped extends Error {}

const EXCERPTS_MAX = 3;
const LAST_LINES = 12;

export class Steps {
  results;
  #options;
  #running = new Set();
  #isStopped = false;

  /** With `repeatsFailed`, steps and files that have passed according to `file` are left out. */
  constructor({ file, repeatsFailed, cwd, env, write }) {
    this.#options = { file, cwd, env, write };
    this.results = repeatsFailed ? readResults(file) : {};
    mkdirSync(dirname(file), { recursive: true });
    this.#save();
  }

  /** Runs a step to its end. */
  run(name, command, options) {
    return this.begin(name, command, options)();
  }

  /**
   * Starts a step. Returns the function that shows its output and waits for its end. `isIdle`: it gets only the CPU time that the
   * others leave. `isNeeded`: the later steps depend on it, so it is never left out, and its failure ends the run.
   * `env` replaces variables of the run's environment.
   */
  begin(name, command, { isIdle = false, isNeeded = false, env: own } = {}) {
    const before = this.results[name];
    if (this.#isStopped) throw new Stopped("the run was interrupted");
    if (before?.status === 0 && !isNeeded) return async () => {};
    const { cwd, env, file, write } = this.#options;
    const line = [command, ...(before?.failedFiles ?? []).map(quoted)].join(" ");
    const report = `${file}.${name}`;
    const startMs = performance.now();
    this.results[name] = { ...before, command: line, status: undefined };
    this.#save();

    const stdio = ["ignore", "pipe", "pipe"];
    const variables = { ...env, ...own, KVORUM_TEST_REPORT: report };
    const child = spawn(`exec ${line}`, { cwd, env: variables, shell: true, stdio });
    if (isIdle) setPriority(child.pid, constants.priority.PRIORITY_LOW);
    this.#running.add(child);
    let output = "";
    let isShown = false;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text) => {
        output += text;
        if (isShown) write(text);
      });
    }
    const ended = once(child, "close").then(([code, signal]) => {
      this.#running.delete(child);
      const status = code ?? signal;
      const { files, failedFiles } = readResults(report);
      rmSync(report, { force: true });
      this.results[name] = {
        command: line,
        seconds: Math.round((performance.now() - startMs) / 1_000),
        status,
        files: files && { ...before?.files, ...files },
        ...(status !== 0 && { failedFiles, excerpts: excerptsOf(output) }),
      };
      this.#save();
      return status;
    });
    return async () => {
      write(`── ${name}: ${line}\n${output}`);
      isShown = true;
      if ((await ended) !== 0 && isNeeded) throw new Stopped(`the other steps need the step '${name}'`);
    };
  }

  /** Ends the steps that are running, and lets no other begin. */
  stop() {
    this.#isStopped = true;
    for (const child of this.#running) {
      child.kill();
      // A process that the step has started may still hold them open.
      child.stdout.destroy();
      child.stderr.destroy();
    }
  }

  #save() {
    writeFileSync(this.#options.file, `${JSON.stringify(this.results, undefined, 1)}\n`);
  }
}

const quoted = (text) => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** The first failures that Vitest has printed, or the last lines of another program. */
function excerptsOf(output) {
  const text = stripVTControlCharacters(output);
  const failures = text.match(/^ FAIL .*(\n.+){0,6}/gm);
  return failures?.slice(0, EXCERPTS_MAX) ?? [text.trimEnd().split("\n").slice(-LAST_LINES).join("\n")];
}
