/**
 * How a command ends: its exit codes, and the error class that carries a problem document (RFC 9457) for people and for
 * scripts.
 */
import { shownNames } from "@kvorum/core/checks";

export const exitCodes = { done: 0, failed: 1, usage: 2, notFound: 3, siblings: 4, storage: 5, partial: 6 } as const;
export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

/** A problem document as the HTTP API returns it. Most problems that the command line finds itself have no `status`. */
export interface Problem {
  /**
   * The kind of problem, as `urn:kvorum:<name>`. Scripts can rely on it, because these names stay the same in later
   * releases.
   */
  readonly type: string;
  readonly title: string;
  readonly status?: number;
  /** A sentence for people: what was wrong, and what to do. */
  readonly detail: string;
  readonly [extension: string]: unknown;
}

/** Ends the command with this exit code, one line on stderr and, with `--json`, the problem on stdout. */
export class CliError extends Error {
  override readonly name = "CliError";
  constructor(
    readonly exit: ExitCode,
    readonly problem: Problem,
    /** How long the server has asked the client to wait before a retry. */
    readonly retryAfterMs?: number,
  ) {
    super(problem.detail);
  }
}

/** The error for arguments that the command does not accept. */
export function usageError(detail: string): CliError {
  return new CliError(exitCodes.usage, { type: "urn:kvorum:usage", title: "Wrong usage", detail });
}

/** The error for a key without a value. */
export function notFoundError(names: Parameters<typeof shownNames>[0]): CliError {
  const detail = `${shownNames(names)} has no value`;
  return new CliError(exitCodes.notFound, { type: "urn:kvorum:not-found", title: "Not found", status: 404, detail });
}

/**
 * The error for a failure that the command line detects itself, such as a file that it cannot write, or a response that
 * is not Kvorum's. The command exits with 1, and the problem's type is `urn:kvorum:` followed by `name`.
 */
export function failedError(name: string, title: string, detail: string, more: Record<string, unknown> = {}): CliError {
  return new CliError(exitCodes.failed, { type: `urn:kvorum:${name}`, title, detail, ...more });
}

const exitsByType: Readonly<Record<string, ExitCode>> = {
  "urn:kvorum:not-found": exitCodes.notFound,
  "urn:kvorum:siblings": exitCodes.siblings,
};

/**
 * The error for a problem that the HTTP API returned, with its exit code. Only the problem type `not-found` gives the
 * code for "not found", since any server can respond with 404. Siblings have their own code, status 400 is "wrong
 * usage", and all others are "failed".
 */
export function problemError(problem: Problem, status: number, retryAfterMs?: number): CliError {
  const exit = exitsByType[problem.type] ?? (status === 400 ? exitCodes.usage : exitCodes.failed);
  return new CliError(exit, problem, retryAfterMs);
}

/** The problem in one line for people. If a failed write may still take effect, the line warns of that. */
export function problemLine(problem: Problem): string {
  const detail = oneLine(problem.detail === "" ? problem.title : problem.detail);
  // A write with the effect `unknown` gets a warning that it may still take effect, except for the problem
  // `outcome-unknown`. That problem's own detail says what is known, which may be that the write has taken effect.
  if (problem["effect"] !== "unknown" || problem.type === "urn:kvorum:outcome-unknown") return detail;
  return `${detail}${detail.endsWith(".") ? "" : "."} The outcome of the write is unknown: it may still take effect`;
}

export function oneLine(text: string): string {
  return text.replace(/\s*\n\s*/g, " ").trim();
}

/** The message of anything thrown, on one line. */
export function messageOf(error: unknown): string {
  return oneLine(error instanceof Error ? error.message : String(error));
}

/** The error for a command that the user has declined to confirm. */
export function cancelled(): CliError {
  return failedError("cancelled", "Cancelled", "nothing was changed");
}
