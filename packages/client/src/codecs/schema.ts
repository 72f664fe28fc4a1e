/**
 * Adds a Standard Schema (zod, valibot, arktype, …) to a codec: values are validated when written and when read. A hook converts values
 * of an older shape.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { after } from "../waits/after.js";
import type { Codec, StoredForm } from "./codec.js";
import { aidsOf, withAids } from "./merge-aids.js";
import { encodeWith, type ReadNumbers } from "./rounded.js";

export interface SchemaOptions {
  /**
   * Called with a stored value that the schema rejects, and with the issues. Return the value in its current shape; the schema then
   * validates that. The stored bytes do not change until a program writes the key again.
   */
  readonly migrate?: ((old: unknown, issues: readonly StandardSchemaV1.Issue[]) => unknown) | undefined;
}

/** The issues that a schema found, in one readable line. */
export class SchemaIssues extends Error {
  override readonly name = "SchemaIssues";

  constructor(readonly issues: readonly StandardSchemaV1.Issue[]) {
    super(issues.map(issueText).join("; "));
  }
}

/** The codec `inner` with validation in both directions. The stored value is the schema's output. */
export function withSchema<T>(
  inner: Codec<unknown>,
  schema: StandardSchemaV1<unknown, T>,
  { migrate, bigint }: SchemaOptions & { readonly bigint?: boolean | undefined },
): Codec<T> {
  const check = (value: unknown): StandardSchemaV1.Result<T> | Promise<StandardSchemaV1.Result<T>> =>
    schema["~standard"].validate(value);
  const checkAgain = (old: unknown, result: StandardSchemaV1.Result<T>): T | Promise<T> => {
    if (result.issues === undefined) return result.value;
    if (migrate === undefined) throw new SchemaIssues(result.issues);
    return after(migrate(old, result.issues), (migrated) => after(check(migrated), valueOf));
  };
  // The bytes do not say whether 5 was a bigint. The schema does, by refusing the number.
  const checkStored = (stored: unknown): T | Promise<T> =>
    after(check(stored), (result) => {
      const widened =
        bigint === true
          ? (result.issues ?? []).reduce((value, { path = [] }) => withBigint(value, path), stored)
          : stored;
      if (widened === stored) return checkAgain(stored, result);
      return after(check(widened), (second) =>
        second.issues === undefined ? second.value : checkAgain(stored, result),
      );
    });
  const codec: Codec<T> = {
    contentType: inner.contentType,
    readsInPlace: inner.readsInPlace,
    writes: inner.writes,
    encode: (value, read?: ReadNumbers) => after(check(value), (result) => encodeWith(inner, valueOf(result), read)),
    decode: (bytes: Uint8Array, form: StoredForm) => after(inner.decode(bytes, form), checkStored),
  };
  return withAids({ parse: aidsOf(inner).parse, check: (value) => after(check(value), valueOf) }, codec);
}

/** A copy in which the integer at `path` is a bigint; the value itself if there is no integer. */
function withBigint(value: unknown, [step, ...rest]: NonNullable<StandardSchemaV1.Issue["path"]>): unknown {
  if (step === undefined) return Number.isSafeInteger(value) ? BigInt(value as number) : value;
  if (typeof value !== "object" || value === null) return value;
  const name = typeof step === "object" ? step.key : step;
  const field: unknown = Reflect.get(value, name);
  const widened = withBigint(field, rest);
  if (widened === field) return value;
  return Array.isArray(value) ? value.with(Number(name), widened) : { ...value, [name]: widened };
}

/** Whether `value` is a schema and not codec options. Some schemas are functions (arktype's). */
export function isSchema(value: unknown): value is StandardSchemaV1 {
  return (typeof value === "object" || typeof value === "function") && value !== null && "~standard" in value;
}

function valueOf<T>(result: StandardSchemaV1.Result<T>): T {
  if (result.issues === undefined) return result.value;
  throw new SchemaIssues(result.issues);
}

function issueText({ message, path = [] }: StandardSchemaV1.Issue): string {
  const place = path.map((step) => String(typeof step === "object" ? step.key : step)).join(".");
  return place === "" ? message : `${place}: ${message}`;
}
