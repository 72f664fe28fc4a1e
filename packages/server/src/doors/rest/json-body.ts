/** A JSON document that a client sends: read as UTF-8 and checked by its schema. */
import type { z } from "zod";
import { closest } from "@kvorum/core/checks";
import { ProblemError } from "./problem.js";

const utf8 = new TextDecoder("utf-8", { fatal: true });

/** `example` is shown to a client whose body is no JSON. */
export function readDocument<S extends z.ZodType>(schema: S, body: Uint8Array, example?: string): z.infer<S> {
  return checkDocument(schema, parse(body, example));
}

export function checkDocument<S extends z.ZodType>(schema: S, document: unknown): z.infer<S> {
  const checked = schema.safeParse(document);
  if (!checked.success) throw new ProblemError("bad-parameter", describe(checked.error, schema));
  return checked.data;
}

function parse(body: Uint8Array, example: string | undefined): unknown {
  try {
    return JSON.parse(utf8.decode(body));
  } catch {
    const hint = example === undefined ? "; /v1/openapi.json describes it" : ` such as ${example}`;
    throw new ProblemError("bad-parameter", `the body must be a JSON object${hint}`);
  }
}

/** Where and what, in one line: `conflicts: expected one of "siblings"|"lww"`. */
function describe({ issues }: z.ZodError, schema: z.ZodType): string {
  const known = "shape" in schema ? Object.keys(schema.shape as object) : [];
  const lines = issues.map((issue) => {
    const { path, message } = issue;
    if (path.length > 0) return `${path.join(".")}: ${message.replace(/^Invalid \w+: /, "")}`;
    if (issue.code !== "unrecognized_keys" || known.length === 0) return message;
    const [meant] = issue.keys.map((key) => closest(key, known));
    const advice = meant === undefined ? `known are ${known.join(", ")}` : `did you mean ${JSON.stringify(meant)}?`;
    return `there is no ${issue.keys.map((key) => JSON.stringify(key)).join(", ")} here; ${advice}`;
  });
  return lines.join("; ");
}
