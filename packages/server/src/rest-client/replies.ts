/**
 * Parses a node's responses: their JSON, the result of a write, or the problem document that describes an error. For
 * some errors, the server's advice about HTTP headers and parameters is replaced by advice for the command line.
 */
import { versionOfTag, withSchemaDigits } from "@kvorum/core/checks";
import { failedError, problemError, type Problem } from "../terminal/exit.js";
import type { HttpReply } from "./messages.js";

/** Returns the reply if it has one of these statuses. @throws CliError with the problem that the reply describes */
export function expect(reply: HttpReply, ...statuses: readonly number[]): HttpReply {
  if (statuses.includes(reply.status)) return reply;
  const seconds = Number(reply.headers["retry-after"]);
  throw problemError(problemOf(reply), reply.status, Number.isFinite(seconds) ? seconds * 1000 : undefined);
}

/** Parses a response's body. @throws CliError if it is not a JSON object */
export function jsonOf(reply: HttpReply): Record<string, unknown> {
  try {
    const text = reply.body.toString("utf8");
    const found: unknown = withSchemaDigits(JSON.parse(text), text);
    if (typeof found === "object" && found !== null && !Array.isArray(found)) return found as Record<string, unknown>;
  } catch {
    // Invalid JSON gets the same error as JSON that is not an object, below.
  }
  const start = reply.body.toString("utf8", 0, 80);
  throw failedError("not-kvorum", "Not a Kvorum node", `the response is not a JSON object: ${JSON.stringify(start)}`);
}
export const contextHeader = "kvorum-context";

/** The result of a write. */
export interface Stored {
  /**
   * The causal context after the write. Undefined in a strongly consistent bucket, where a value has a `version`
   * instead.
   */
  readonly context: string | undefined;
  readonly version?: string | undefined;
  /** How many values the write's coordinator has for the key afterwards: more than 1 if concurrent versions remain. */
  readonly siblings: number;
  /**
   * The number of conflicts that remain in the merged document. Undefined if the response has no such count, as for a
   * plain put.
   */
  readonly questions?: number | undefined;
}

export function storedOf(reply: HttpReply): Stored {
  const { [contextHeader]: context, "kvorum-siblings": siblings } = reply.headers;
  if ((context ?? siblings) === undefined)
    throw failedError("not-kvorum", "Not a Kvorum node", "the response has no context");
  const version = versionOf(reply);
  return {
    context,
    ...(version !== undefined && { version }),
    siblings: Number(siblings ?? 1),
    questions: questionsOf(reply),
  };
}

export function questionsOf({ headers: { "kvorum-questions": count } }: HttpReply): number | undefined {
  return count === undefined ? undefined : Number(count);
}

/** The value's version, from the ETag. Undefined unless the key is in a strongly consistent bucket and has a value. */
export function versionOf({ headers: { etag } }: HttpReply): string | undefined {
  return etag === undefined ? undefined : versionOfTag(etag);
}

export function problemOf(reply: HttpReply): Problem {
  if (reply.headers["content-type"]?.includes("json") === true && reply.body.length > 0) {
    const { type, title, detail, ...more } = jsonOf(reply);
    if (typeof type === "string") {
      const text = (value: unknown, otherwise: string): string => (typeof value === "string" ? value : otherwise);
      return { type, title: text(title, type), detail: inWordsOfCommands(type, text(detail, "")), ...more };
    }
  }
  const said = reply.body.toString("utf8", 0, 200);
  const detail = `HTTP ${reply.status}${said === "" ? "" : `: ${said}`}`;
  return { type: "about:blank", title: `HTTP ${reply.status}`, status: reply.status, detail };
}

/**
 * Some error messages of the server end with advice for HTTP clients, after a semicolon. For each such type of problem,
 * this has the words with which that advice begins, and the equivalent advice for the command line, which replaces it.
 */
const commandAdvice: Readonly<Record<string, readonly [http: string, command: string]>> = {
  "urn:kvorum:exists": ["If-None-Match", "leave out --if-absent to replace it"],
  "urn:kvorum:not-found": [
    "the bucket is ordered, and ?sort=",
    "the bucket is ordered, so select one of the key's other items with --sort",
  ],
  "urn:kvorum:too-many-siblings": ["GET it", "resolve them with kvorum resolve"],
  "urn:kvorum:bad-context": ["it is the header", "use the context that kvorum get prints"],
  "urn:kvorum:quorum-not-met": ["with the same Idempotency-Key", "run the command again"],
};

function inWordsOfCommands(type: string, detail: string): string {
  const [http, command] = commandAdvice[type] ?? [];
  const at = http === undefined ? -1 : detail.lastIndexOf(`; ${http}`);
  const text = at < 0 ? detail : `${detail.slice(0, at)}; ${command}`;
  return text.replace(/(ask for fewer with) ([rw])\b/, "$1 --$2");
}
