/**
 * Parses what the operations of a transaction and of a batch have in common: they come as a list in a JSON body, and
 * each has its value and its conditions in fields of its own.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Steps } from "@kvorum/core";
import { z } from "zod";
import { guessedType } from "../../../values/content-type.js";
import { checkDocument, parsing, USUAL_EXTENT } from "../json-body.js";
import { ProblemError } from "../problem.js";
import { isContentType } from "./write-headers.js";

const EXAMPLE = '{"operations":[{"op":"get","bucket":"accounts","key":"ada"}]}';
const operationsBody = z.strictObject({ operations: z.array(z.unknown()) });
const HEADERS_OF_ONE_KEY = [
  ["if-match", "ifMatch"],
  ["if-none-match", "ifAbsent"],
  ["kvorum-ttl", "ttl"],
  ["kvorum-expires", "expires"],
  ["kvorum-context", "context"],
] as const;

/**
 * Parses a body's list of operations. They are validated later, one by one, so that an error can name the one that is
 * wrong.
 */
export function* operationsIn(body: Uint8Array): Steps<readonly unknown[]> {
  return checkDocument(operationsBody, yield* parsing(body, USUAL_EXTENT, EXAMPLE)).operations;
}

/**
 * Rejects the headers for a condition, a context or an expiry on a batch or a transaction. These belong to one key, and
 * go into the fields of an operation, so the headers would be silently ignored.
 * @throws ProblemError
 */
export function refuseHeadersOfOneKey(headers: IncomingHttpHeaders): void {
  const [name, field] = HEADERS_OF_ONE_KEY.find(([each]) => headers[each] !== undefined) ?? [];
  if (name !== undefined)
    throw new ProblemError("bad-parameter", `${name} is for one key; give each operation its ${field}`);
}

interface ValueFields {
  readonly value?: string | undefined;
  readonly encoding?: "utf8" | "base64" | undefined;
  readonly contentType?: string | undefined;
}

/**
 * Decodes an operation's value, and guesses its content type if none is given.
 * @throws ProblemError if either is invalid
 */
export function valueIn(fields: ValueFields): { value: Uint8Array | undefined; contentType: string | undefined } {
  const value = fields.value === undefined ? undefined : bytesOf(fields.value, fields.encoding);
  const contentType = fields.contentType ?? (value && guessedType(value));
  if (contentType === undefined || isContentType(contentType)) return { value, contentType };
  throw new ProblemError("bad-parameter", "contentType consists of printable ASCII characters");
}

/**
 * Converts a value's text to bytes. Node.js silently skips or replaces what it cannot convert. So the text is valid
 * only if encoding the bytes again gives the same text.
 */
function bytesOf(text: string, encoding: "utf8" | "base64" = "utf8"): Uint8Array {
  const bytes = Buffer.from(text, encoding);
  if (bytes.toString(encoding) === text) return bytes;
  const expected = encoding === "utf8" ? "well-formed Unicode; send its bytes in base64" : "base64 with padding";
  throw new ProblemError("bad-parameter", `the value is not ${expected}`);
}
