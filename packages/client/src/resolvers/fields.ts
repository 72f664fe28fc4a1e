/** Merges JSON objects as `threeWay` does, but answers what that leaves open: by a function for the field, or with the newest value. */
import { isJsonObject, withoutAnnex, type Held, type Merge, type OpenPath } from "@kvorum/core/client";
import { warnOfUnknown } from "../buckets/known-options.js";
import { aidsOf } from "../codecs/merge-aids.js";
import { ConflictError } from "../errors.js";
import { Conflicted } from "../merging/conflicted.js";
import { mergeSiblings } from "../merging/merge-siblings.js";
import type { Sibling } from "../results/sibling.js";
import { same } from "./canonical.js";
import { byAge, Undecided, type Resolver } from "./resolver.js";

/** For each field: how to merge different values. */
export type FieldRules<T> = {
  readonly [F in keyof T]?: (a: Exclude<T[F], undefined>, b: Exclude<T[F], undefined>) => T[F];
};

export interface FieldsOptions<T> {
  /**
   * Rules for fields that several siblings changed, or may have changed, used instead of `otherwise`. If all rules are
   * commutative, associative and idempotent (`Math.max`, a union), so is the whole merge.
   */
  readonly rules?: FieldRules<T>;
  /**
   * For such a field without a rule. `newest` (default): take the newest value; the others are lost. `refuse`: throw a
   * ConflictError that names the fields, so that a person decides.
   */
  readonly otherwise?: "newest" | "refuse";
}

type Rule = (a: unknown, b: unknown) => unknown;

export function fieldsResolver<T extends object>(options: FieldsOptions<T>): Resolver<T> {
  warnOfUnknown("fields()", options, ["rules", "otherwise"]);
  const { rules, otherwise = "newest" } = options;
  const ruled = new Map(Object.entries(rules ?? {}).filter(([, rule]) => rule !== undefined) as [string, Rule][]);
  return (siblings) => {
    const names = new Set(siblings.flatMap(({ value }) => [...fieldsOf(value).keys()]));
    const fits = ({ draft }: Merge): boolean =>
      isJsonObject(draft) && (names.size === 0 || Object.keys(draft).some((name) => names.has(name)));
    const codec = Conflicted.of(siblings)?.codec;
    if (codec === undefined || aidsOf(codec).parse !== undefined) return mergeFields(siblings, fits);
    // A program's own codec may store what it derives from a value, such as a checksum. Then only values can be merged.
    const addsNothing = ({ draft }: Merge): boolean => Object.keys(draft ?? {}).every((name) => names.has(name));
    try {
      return mergeFields(siblings, (merge) => fits(merge) && addsNothing(merge));
    } catch (error) {
      if (error instanceof ConflictError) return mergeFields(siblings, () => false);
      throw error;
    }
  };

  /** `fits`: whether the stored JSON is merged, rather than the decoded values. */
  function mergeFields(siblings: readonly Sibling<T>[], fits: (merge: Merge) => boolean): T {
    const answered = new Map<string, OpenPath>();
    const decide = (open: OpenPath): Held | undefined => {
      if (otherwise === "refuse" && !ruled.has(fieldOf(open)) && !isOnlyMissing(open)) return undefined;
      answered.set(open.path, open);
      return newestAt(open);
    };
    const merge = mergeSiblings(siblings, { decide, fits });
    if (merge.open.length > 0) {
      if (merge.read !== undefined) merge.read.unmerged = merge.unmerged();
      throw new Undecided(`the siblings differ in ${quoted(new Set(merge.open.map(fieldOf)))}`);
    }
    const opens = [...answered.values()];
    if (merge.read !== undefined) merge.read.guessed = opens.filter(({ kind }) => kind === "unknown");
    const merged = fieldsOf(merge.value());
    // A field's rule also gets the plain lists and texts that would merge by their items.
    const sequences = ruled.size === 0 ? [] : mergeSiblings(siblings, { fits, as: withoutAnnex }).open;
    for (const [field, rule] of ruled) {
      const within = [...opens, ...sequences].filter((open) => fieldOf(open) === field);
      const values = rivalsOf(siblings, within).flatMap(({ value }) => {
        const fields = fieldsOf(value);
        return fields.has(field) ? [fields.get(field)] : [];
      });
      // The merge took the field from one sibling, so no other has changed it.
      const isTaken = !merged.has(field) || values.some((value) => same(value, merged.get(field)));
      if (values.length === 0 || (within.length === 0 && isTaken)) continue;
      merged.set(
        field,
        values.reduce((mine, theirs) => (same(mine, theirs) ? theirs : rule(mine, theirs))),
      );
    }
    // Sorted, so that all clients produce the same bytes. `fromEntries` defines fields instead of assigning them, so
    // that `__proto__` stays a normal field.
    return Object.fromEntries([...merged].toSorted(([a], [b]) => (a < b ? -1 : 1))) as T;
  }
}

function fieldOf({ steps: [field] }: OpenPath): string {
  return typeof field === "string" ? field : "";
}

/** Some siblings lack the field, the others agree, and it is not known whether it was added or removed. */
function isOnlyMissing({ kind, steps, candidates }: OpenPath): boolean {
  return kind === "unknown" && steps.length === 1 && candidates.filter(({ value }) => value !== undefined).length === 1;
}

/** A value goes before a removal. But a field whose changes are not known is taken whole from the newest sibling. */
function newestAt({ kind, steps, candidates }: OpenPath): Held | undefined {
  return candidates.findLast(({ value }) => value !== undefined || (kind === "unknown" && steps.length > 1));
}

/** The siblings that may have changed a field with these open paths, the oldest first. */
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
