/**
 * A PartiQL statement after parsing, with its parameters in place. Its WHERE and its SET become the same trees as
 * DynamoDB's condition and update expressions.
 */
import type { Condition, Path, Update } from "../expressions/tree.js";
import type { Item } from "../values/value.js";

export interface Ordering {
  readonly name: string;
  readonly isDescending: boolean;
}

export interface Select {
  readonly kind: "select";
  readonly table: string;
  readonly index: string | undefined;
  /** The selected paths; undefined for `SELECT *`. */
  readonly paths: readonly Path[] | undefined;
  readonly where: Condition | undefined;
  readonly order: readonly Ordering[];
}

/**
 * The attribute name under which a selected path appears in a row. Except in a transaction, rows are flat: `SELECT a.b,
 * c[0]` gives the attributes `b` and `c[0]`.
 */
export function columnOf(path: Path): string {
  const named = path.slice(path.findLastIndex((step) => typeof step === "string"));
  return named.map((step, at) => (at ? `[${step}]` : step)).join("");
}

/** A RETURNING clause, as the equivalent value of `ReturnValues`. */
export type Returning = "ALL_OLD" | "ALL_NEW" | "UPDATED_OLD" | "UPDATED_NEW";

interface Aimed {
  readonly table: string;
  readonly where: Condition | undefined;
  readonly returning: Returning | undefined;
}

export type Write =
  | { readonly kind: "insert"; readonly table: string; readonly item: Item; readonly returning?: undefined }
  | (Aimed & { readonly kind: "update"; readonly update: Update })
  | (Aimed & { readonly kind: "delete" })
  /** `EXISTS(SELECT …)`: a condition that a transaction checks on an item which it does not change. */
  | (Aimed & { readonly kind: "exists" });

export type Statement = Select | Write;
