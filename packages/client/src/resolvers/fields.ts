/**
 * Merges JSON objects field by field. The common ancestor is not known, so a field in which the siblings differ counts
 * as changed by both.
 */
import { warnOfUnknown } from "../buckets/known-options.js";
import { same } from "./canonical.js";
import { byAge, Undecided, type Resolver } from "./resolver.js";

/** For each field: how to merge different values. */
export type FieldRules<T> = {
  readonly [F in keyof T]?: (a: Exclude<T[F], undefined>, b: Exclude<T[F], undefined>) => T[F];
};

export interface FieldsOptions<T> {
  /**
   * Rules for single fields, used instead of `otherwise`. If all rules are commutative, associative and idempotent
   * (`Math.max`, a union), so is the whole merge.
   */
  readonly rules?: FieldRules<T>;
  /**
   * For a field without a rule that has different values. `newest` (default): take the value of the newest sibling that
   * has the field; the others are lost. `refuse`: throw a ConflictError that names the fields, so that a person
   * decides.
   */
  readonly otherwise?: "newest" | "refuse";
}

/**
 * A field that only some siblings have is kept, so a field that one writer removed and another kept comes back. A field
 * with equal values is kept. A field with different values is merged by its rule or by `otherwise`.
 */
export function fieldsResolver<T extends object>(options: FieldsOptions<T>): Resolver<T> {
  warnOfUnknown("fields()", options, ["rules", "otherwise"]);
  const { rules, otherwise = "newest" } = options;
  const ruled = new Map(Object.entries(rules ?? {}) as [string, (a: unknown, b: unknown) => unknown][]);
  return (siblings) => {
    const merged = new Map<string, unknown>();
    const refused = new Set<string>();
    for (const { value } of siblings.toSorted(byAge)) {
      for (const [field, theirs] of fieldsOf(value)) {
        const mine = merged.get(field);
        const differ = mine !== undefined && !same(mine, theirs);
        const rule = differ ? ruled.get(field) : undefined;
        if (differ && rule === undefined && otherwise === "refuse") refused.add(field);
        merged.set(field, rule === undefined ? theirs : rule(mine, theirs));
      }
    }
    if (refused.size > 0) throw new Undecided(`the siblings differ in ${quoted(refused)}`);
    // Sorted, so that all clients produce the same bytes. `fromEntries` defines fields instead of assigning them, so
    // that `__proto__` stays a normal field.
    return Object.fromEntries([...merged].toSorted(([a], [b]) => (a < b ? -1 : 1))) as T;
  };
}

function fieldsOf(value: unknown): readonly (readonly [string, unknown])[] {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isObject) throw new TypeError("fields() merges JSON objects, and this sibling is something else");
  return Object.entries(value).filter(([, field]) => field !== undefined);
}

function quoted(fields: ReadonlySet<string>): string {
  const names = [...fields].toSorted().map((field) => JSON.stringify(field));
  return `${names.length === 1 ? "field" : "fields"} ${names.join(", ")}`;
}
