/** A bucket's schema: as text on its page, as a field of its settings, and the fields of a value that it has refused. */
import { parseWithDigits } from "@kvorum/core/checks";
import type { Problem } from "../../data/api.js";
import { typed } from "../../parts/dialog.js";
import type { BucketConfig } from "./types.js";

type Schema = BucketConfig["schema"];

export function SchemaSummary({ schema }: { readonly schema: Schema }) {
  if (schema === undefined) return null;
  return (
    <details class="schema">
      <summary>The nodes check each write against this bucket's schema</summary>
      <pre>{JSON.stringify(schema, null, 2)}</pre>
    </details>
  );
}

export function SchemaField({ schema }: { readonly schema: Schema | null }) {
  return (
    <details class="schema" open={Boolean(schema)}>
      <summary>Schema</summary>
      <label>
        A JSON Schema that each write must match; leave empty to allow any value
        <textarea
          name="schema"
          spellcheck={false}
          rows={6}
          defaultValue={schema ? JSON.stringify(schema, null, 2) : ""}
        />
      </label>
    </details>
  );
}

/** @throws Error if the field is neither empty nor JSON */
export function schemaIn(form: FormData): NonNullable<Schema> | null {
  try {
    return parseWithDigits(typed(form, "schema") || "null") as NonNullable<Schema> | null;
  } catch (error) {
    throw new Error(`the schema is not JSON: ${(error as Error).message}`, { cause: error });
  }
}

export function Issues({ id, issues }: { readonly id: string; readonly issues: NonNullable<Problem["issues"]> }) {
  return (
    <ul class="issues" id={id} aria-label="Refused fields">
      {issues.map(({ path, message }) => (
        <li key={path}>
          {path === "" ? "The value" : <code>{path}</code>} {message}
        </li>
      ))}
    </ul>
  );
}
