/**
 * Implements `resolvers.fields()`. It merges JSON objects as `threeWay` does, but resolves the remaining conflicts
 * itself: with the program's function for the field, or by default by taking the newest value.
 */
import { isJsonObject, withoutAnnex, type Held, type Merge, type OpenPath } from "@kvorum/core/client";
import { refuseUnlisted } from "../../base/unknown-options.js";
import { aidsOf } from "../codecs/merge-aids.js";
import { ConflictError } from "../../base/errors.js";
import { Conflicted } from "../merging/conflicted.js";
import { mergeSiblings } from "../merging/merge-siblings.js";
import type { Sibling } from "../../base/results/sibling.js";
import { same } from "./canonical.js";
import { byAge, Undecided, type Resolver } from "./resolver.js";

/** For each field, a function that merges two different values of it. */
export type FieldRules<T> = {
  readonly [F in keyof T]?: (a: Exclude<T[F], undefined>, b: Exclude<T[F], undefined>) => T[F];
};

export interface FieldsOptions<T> {
  /**
   * For each top-level field, a function that merges two of its values. The function is called if several siblings have
   * changed the field, or may have, and their values differ. For fields without a function, the option `otherwise`
   * decides. Each function should be commutative, associative and idempotent, like `Math.max` or a union. Even then,
   * the merge as a whole need not be associative if a field without a function takes the newest value: the result can
   * depend on which siblings were merged first (I76).
   */
  readonly rules?: FieldRules<T>;
  /**
   * What happens to a field in conflict that has no function in the option `rules`. `newest` (the default) takes the
   * newest value, and the others are lost. `refuse` throws a ConflictError that names the fields, so that a person can
   * resolve them. With either choice, the resolver throws if it is not known which writer has changed the field.
   */
  readonly otherwise?: "newest" | "refuse";
}

const UNRECORDED =
  ", and no change record says which writer changed what. Store JSON and keep change records, or give fields() a " +
  "function for each such field, or use resolvers.lww()";

type Rule = (a: unknown, b: unknown) => unknown;

export function fieldsResolver<T extends object>(options: FieldsOptions<T>): Resolver<T> {
  refuseUnlisted("fields()", options, ["rules", "otherwise"]);
  const { rules, otherwise = "newest" } = options;
  const ruled = new Map(Object.entries(rules ?? {}).filter(([, rule]) => rule !== undefined) as [string, Rule][]);
  return (siblings) => {
    const names = new Set(siblings.flatMap(({ value }) => [...fieldsOf(value).keys()]));
    const fits = ({ draft }: Merge): boolean =>
      isJsonObject(draft) && (names.size === 0 || Object.keys(draft).some((name) => names.has(name)));
    const codec = Conflicted.of(siblings)?.codec;
    if (codec === undefined || aidsOf(codec).parse !== undefined) return mergeFields(siblings, fits);
    // A program's own codec may store extra fields that it derives from the value, such as a checksum, and merging the
    // stored JSON would make those wrong. So the decoded values are merged instead, if the stored JSON has extra
    // fields, or if the codec rejects the merged JSON.
    const addsNothing = ({ draft }: Merge): boolean => Object.keys(draft ?? {}).every((name) => names.has(name));
    try {
      return mergeFields(siblings, (merge) => fits(merge) && addsNothing(merge));
    } catch (error) {
      if (error instanceof ConflictError) return mergeFields(siblings, () => false);
      throw error;
    }
  };

  /**
   * Merges the siblings field by field. `fits` is given the merge of the stored JSON, and says whether to use it. If
   * not, the decoded values are merged instead.
   */
  function mergeFields(siblings: readonly Sibling<T>[], fits: (merge: Merge) => boolean): T {
    const answered = new Map<string, OpenPath>();
    const decide = (open: OpenPath): Held | undefined => {
      const isRuled = ruled.has(fieldOf(open));
      // The newest value may be one that its writer has merely left alone. And the program's function cannot tell an
      // added field from a removed one.
      const isGuess = open.kind === "unknown" && (!isRuled || open.candidates.some(({ value }) => value === undefined));
      if (isGuess || (otherwise === "refuse" && !isRuled)) return undefined;
      answered.set(open.path, open);
      // A value wins over a removal, even a newer one.
      return open.candidates.findLast(({ value }) => value !== undefined);
    };
    const merge = mergeSiblings(siblings, { decide, fits });
    if (merge.open.length > 0) {
      if (merge.read !== undefined) merge.read.unmerged = merge.unmerged();
      const advice = merge.open.some(({ kind }) => kind === "unknown") ? UNRECORDED : "";
      throw new Undecided(`the siblings differ in ${quoted(new Set(merge.open.map(fieldOf)))}${advice}`);
    }
    const opens = [...answered.values()];
    const merged = fieldsOf(merge.value());
    // The program's function for a field should also be called if several siblings have changed a text, or a list
    // without IDs, in that field. The merge above combines such changes line by line or element by element, and reports
    // no conflict. To find those fields, merge again with texts and lists compared as whole values.
    const sequences = ruled.size === 0 ? [] : mergeSiblings(siblings, { fits, as: withoutAnnex }).open;
    for (const [field, rule] of ruled) {
      const within = [...opens, ...sequences].filter((open) => fieldOf(open) === field);
      const values = rivalsOf(siblings, within).flatMap(({ value }) => {
        const fields = fieldsOf(value);
        return fields.has(field) ? [fields.get(field)] : [];
      });
      // Skip the program's function (`rule`) if the field has no conflict, and the merge has removed the field or taken
      // its value from one sibling, because there are then no competing changes for the function to combine.
      const isTaken = !merged.has(field) || values.some((value) => same(value, merged.get(field)));
      if (values.length === 0 || (within.length === 0 && isTaken)) continue;
      merged.set(
        field,
        values.reduce((mine, theirs) => (same(mine, theirs) ? theirs : rule(mine, theirs))),
      );
    }
    // Sort the fields, so that all clients produce the same bytes. `fromEntries` defines fields instead of assigning
    // them, so that `__proto__` stays a normal field.
    return Object.fromEntries([...merged].toSorted(([a], [b]) => (a < b ? -1 : 1))) as T;
  }
}

function fieldOf({ steps: [field] }: OpenPath): string {
  return typeof field === "string" ? field : "";
}

/**
 * Selects the siblings whose values are passed to the program's merge function for one field, the oldest first. `open`
 * is the first conflict in that field, if there is one. If that conflict is about the field's value as a whole, only
 * the siblings with the conflicting values are selected, so that a sibling which has left the field unchanged does not
 * bring back the old value. All siblings are selected if there is no conflict, or if it is about a nested path or the
 * order of a list.
 */
function rivalsOf<T>(siblings: readonly Sibling<T>[], [open]: readonly OpenPath[]): Sibling<T>[] {
  const places =
    open?.steps.length === 1 && open.order === undefined
      ? open.candidates.flatMap(({ versions }) => versions)
      : undefined;
  return siblings.filter((_, place) => places?.includes(place) !== false).sort(byAge);
}

function fieldsOf(value: unknown): Map<string, unknown> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isObject) throw new TypeError("fields() merges JSON objects, and this sibling is something else");
  return new Map(Object.entries(value).filter(([, field]) => field !== undefined));
}

function quoted(fields: ReadonlySet<string>): string {
  const names = [...fields].toSorted().map((field) => JSON.stringify(field));
  return `${names.length === 1 ? "field" : "fields"} ${names.join(", ")}`;
}
