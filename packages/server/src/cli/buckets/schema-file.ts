/** `kvorum bucket --schema FILE`: reads the schema, and with `--dry-run` lists the stored values that do not match it. */
import { isUtf8 } from "node:buffer";
import { readFile } from "node:fs/promises";
import { createPrimitives, schemaValidator } from "@kvorum/client/internal";
import { bucketChangeProblem, checkPut, schemaText, type BucketConfig, type JsonSchema } from "@kvorum/core";
import { parseWithDigits, syntaxErrorSuffix } from "@kvorum/core/checks";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { plural, printable } from "../../terminal/output.js";

/** Reads and validates the JSON Schema in a file. Returns null for the word `none`, which removes the schema. */
export async function schemaIn(file: string): Promise<JsonSchema | null> {
  if (file === "none") return null;
  const bytes = await readFile(file).catch((error: Error) => {
    throw usageError(`cannot read the schema: ${error.message}`);
  });
  if (!isUtf8(bytes)) throw usageError(`${file} is not UTF-8; save it in that encoding`);
  const text = new TextDecoder().decode(bytes);
  let schema: JsonSchema;
  try {
    schema = parseWithDigits(text) as JsonSchema;
  } catch {
    throw usageError(`${file} is not JSON${syntaxErrorSuffix(text)}`);
  }
  const problem =
    schema === null
      ? "it is null; to remove the schema, pass --schema none"
      : (bucketChangeProblem({ schema }) ?? schemaValidator.problemOf(schemaText(schema)));
  if (problem !== undefined) throw usageError(`the schema in ${file} is refused: ${problem}`);
  return schema;
}

/**
 * `kvorum bucket --schema FILE --dry-run`: checks each key's merged value against a JSON Schema that is not set yet, or
 * each of its siblings if they do not merge, and prints the mismatches. It changes nothing.
 */
export async function trySchema(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  schema: JsonSchema | null,
  isJson: boolean,
): Promise<void> {
  const primitives = { ...(await createPrimitives()), schemas: schemaValidator };
  const config: BucketConfig = { ...(await api.bucket(bucket)), merge: undefined, schema: schema ?? undefined };
  const mismatches = [];
  let checked = 0;
  let cursor: string | undefined;
  do {
    const page = await api.entries(bucket, { cursor });
    for (const { key, sort, siblings } of page.entries) {
      const merged = siblings.length > 1 ? await api.get(bucket, { key, sort }, { merge: true }) : undefined;
      const values =
        merged?.status === 200 ? [merged.body] : siblings.map(({ value, encoding }) => Buffer.from(value, encoding));
      const issues = values.flatMap((value) => {
        const outcome = checkPut(primitives, config, { value, contentType: "application/json" });
        return outcome.ok ? [] : (outcome.failure.issues ?? []);
      });
      checked++;
      if (issues.length === 0) continue;
      mismatches.push({ key, sort, issues });
      const said = issues.map(({ path, message }) => `${path || "the value"} ${message}`).join("; ");
      if (!isJson) await cli.print(`${printable(sort ? `${key} ${sort}` : key)}: ${printable(said)}\n`);
    }
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
  if (isJson) await cli.printJson({ checked, mismatches });
  else cli.say(`${mismatches.length} of ${plural(checked, "key")} would not match the schema; nothing was changed`);
}
