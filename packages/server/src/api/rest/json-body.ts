/** Reads the JSON body of a request: decodes it as UTF-8, and checks it against a schema. */
import { isUtf8 } from "node:buffer";
import type { z } from "zod";
import { abridged, guardedJson, JSON_PIECE_BYTES, limits, withoutPause, type Extent, type Steps } from "@kvorum/core";
import { closest, syntaxErrorSuffix } from "@kvorum/core/checks";
import { readBody } from "../../network/http/body.js";
import { withPauses } from "../../base/pacing.js";
import type { Exchange } from "./exchange.js";
import { ProblemError } from "./problem.js";

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * The default limits on the structure of a JSON body: its depth (`levels`), the fields of one object (`members`), and
 * all fields and list elements together (`parts`). One list has no limit of its own. `parts` allows the largest valid
 * batch, and is limited because validation creates an error object for each invalid part.
 */
export const USUAL_EXTENT: Extent = { levels: limits.jsonDepthMax, members: 1_000, elements: Infinity, parts: 20_000 };
const EXCESS = {
  levels: "levels",
  members: "members in one object",
  elements: "elements in one list",
  parts: "members and elements",
};
/**
 * An error message lists at most this many schema violations, or unknown fields, and only counts the rest. It shortens
 * each field's name to `NAME_CHARS_MAX` characters.
 */
const NAMED_MAX = 5;
const NAME_CHARS_MAX = 80;

/** Parses a JSON body, and checks it against `schema`. If it is not JSON, the error message shows `example`. */
export function readDocument<S extends z.ZodType>(
  schema: S,
  body: Uint8Array,
  example?: string,
  most = USUAL_EXTENT,
): z.infer<S> {
  return checkDocument(schema, withoutPause(parsing(body, most, example)));
}

/**
 * Reads a request's body of at most `bytesMax` bytes, parses it with `read`, and passes the result to `done`. A large
 * body is parsed in steps, with pauses for other requests.
 */
export function readInSteps<T>(
  exchange: Exchange,
  bytesMax: number,
  read: (body: Uint8Array) => Steps<T>,
  done: (value: T) => void,
): void {
  readBody(exchange, bytesMax, (body) => {
    if (body.length <= JSON_PIECE_BYTES) return done(withoutPause(read(body)));
    withPauses(read(body))
      .then(done)
      .catch((error: unknown) => exchange.caught(error));
  });
}

export function checkDocument<S extends z.ZodType>(schema: S, document: unknown): z.infer<S> {
  const checked = schema.safeParse(document);
  if (!checked.success) throw new ProblemError("bad-parameter", describe(checked.error, schema));
  return checked.data;
}

export function parsing(body: Uint8Array, most: Extent, example?: string): Steps<unknown> {
  const hint = example === undefined ? "; /v1/openapi.json describes it" : ` such as ${example}`;
  const refusal = (why: keyof Extent | "syntax"): Error => {
    const cause = why === "syntax" ? syntaxProblem(body) : `has more than ${most[why]} ${EXCESS[why]}`;
    return new ProblemError("bad-parameter", `the body ${cause}; it must be a JSON object${hint}`);
  };
  return guardedJson(body, { most, decode: (bytes) => utf8.decode(bytes), refusal });
}

function syntaxProblem(body: Uint8Array): string {
  if (body.length === 0) return "is empty";
  return isUtf8(body) ? `is not JSON${syntaxErrorSuffix(utf8.decode(body))}` : "is not UTF-8";
}

/** Describes a schema's violations in one line, such as `conflicts: expected one of "siblings"|"lww"`. */
function describe({ issues }: z.ZodError, schema: z.ZodType): string {
  const known = "shape" in schema ? Object.keys(schema.shape as object) : [];
  const short = (name: PropertyKey): string => abridged(String(name), NAME_CHARS_MAX);
  return someOf(issues, "; ", (issue) => {
    const { path } = issue;
    const message = abridged(issue.message, NAMED_MAX * NAME_CHARS_MAX);
    if (path.length > 0) return `${path.map(short).join(".")}: ${message.replace(/^Invalid \w+: /, "")}`;
    if (issue.code !== "unrecognized_keys" || known.length === 0) return message;
    const meant = closest(issue.keys[0] ?? "", known);
    const advice = meant === undefined ? `known are ${known.join(", ")}` : `did you mean ${JSON.stringify(meant)}?`;
    return `there is no ${someOf(issue.keys, ", ", (key) => JSON.stringify(short(key)))} here; ${advice}`;
  });
}

function someOf<T>(all: readonly T[], separator: string, textOf: (each: T) => string): string {
  const more = all.length > NAMED_MAX ? [`and ${all.length - NAMED_MAX} more`] : [];
  return [...all.slice(0, NAMED_MAX).map(textOf), ...more].join(separator);
}
