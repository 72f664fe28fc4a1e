/** A bucket's settings for merging: the rules by path, and what its versions keep of earlier values. */
import { sharedLimits } from "../../base/limits.js";
import { namesOfPointer, type PathStep } from "./paths.js";

interface Traits {
  /** Whether concurrent changes of one value are a conflict, and are neither combined nor decided by the rule. */
  readonly asks: boolean;
  /** Whether the rule also holds for the paths below its own that have none. */
  readonly isInherited: boolean;
  /** The kind of value without which the rule has no effect. */
  readonly needs: "a number" | "a string" | "an array" | undefined;
}

/** The rules that have a name. What each makes of concurrent values is in read/combining.ts. */
const RULES = {
  ask: { asks: true, isInherited: false, needs: undefined },
  newest: { asks: false, isInherited: true, needs: undefined },
  max: { asks: false, isInherited: true, needs: undefined },
  min: { asks: false, isInherited: true, needs: undefined },
  union: { asks: false, isInherited: false, needs: "an array" },
  set: { asks: false, isInherited: false, needs: "an array" },
  sum: { asks: false, isInherited: false, needs: "a number" },
  text: { asks: false, isInherited: false, needs: "a string" },
  whole: { asks: true, isInherited: false, needs: undefined },
  attributes: { asks: false, isInherited: false, needs: undefined },
} as const satisfies Record<string, Traits>;

export const mergeRuleNames = Object.keys(RULES) as readonly (keyof typeof RULES)[];

/** Undefined for a rule that is an object, and for the internal ones. */
export function traitsOf(rule: PathRule | undefined): Traits | undefined {
  return typeof rule === "string" ? (RULES as Partial<Record<string, Traits>>)[rule] : undefined;
}

/**
 * Says how concurrent changes of one path are merged. `{ by }` names the field that identifies the elements of a list.
 * `whole` treats an object or a list as one indivisible value, inside which no other rule applies. `{ whole: "newest"
 * }` does the same, and resolves conflicts in favor of the newest value.
 */
export type MergeRule = keyof typeof RULES | { readonly by: string } | { readonly whole: "newest" };

/** Formats a rule in the syntax of the command line, such as `sum`, `by:sku` or `whole:newest`. */
export function mergeRuleText(rule: PathRule): string {
  return typeof rule === "string" ? rule : Object.entries(rule).flat().join(":");
}

export function isWholeRule(rule: PathRule | undefined): boolean {
  return typeof rule === "object" ? "whole" in rule : rule === "whole";
}

export function isKeyedRule(rule: PathRule | undefined): rule is { readonly by: string } {
  return typeof rule === "object" && "by" in rule;
}

/** Whether concurrent changes of one value are a conflict under this rule, and are not combined or decided by it. */
export function asksAbout(rule: PathRule | undefined): boolean {
  return rule === undefined || traitsOf(rule)?.asks === true || isKeyedRule(rule);
}

export function takesNewest(rule: PathRule | undefined): boolean {
  return typeof rule === "object" ? "whole" in rule : rule === "newest";
}

/**
 * Rules by JSON Pointer. `*` stands for every element of a list or member of an object, and a rule with the exact name
 * takes precedence over it. `newest`, `max` and `min` also hold for the paths below theirs that have no rule.
 */
export type MergeRules = Readonly<Record<string, MergeRule>>;

/**
 * The bucket setting `changes`: what a version's change record keeps of the values that its write has replaced. A merge
 * uses them as the common ancestor (decision 62).
 *
 * - `paths`, the default: the record says which paths changed. It has a replaced value only for a counter, and for a
 *   write that is known to be concurrent with another (record/earlier-values.ts).
 * - `values`: all replaced values are kept as they are.
 * - `off`: versions have no change record.
 */
export const changesSettings = ["paths", "values", "off"] as const;
export type ChangesSetting = (typeof changesSettings)[number];

/** Validates merge rules from a user. Returns an error message, or undefined if they are valid {@link MergeRules}. */
export function mergeRulesProblem(rules: unknown): string | undefined {
  if (typeof rules !== "object" || rules === null || Array.isArray(rules)) {
    return 'merge rules are an object that maps paths to rules, such as {"/stock":"sum"}';
  }
  for (const [path, rule] of Object.entries(rules)) {
    if (namesOfPointer(path) === undefined) {
      return `${JSON.stringify(path)} is not a JSON Pointer: a path begins with "/", as in "/stock", and has "~0" for "~" and "~1" for "/" in a name`;
    }
    if (!isRule(rule)) {
      return `the merge rule for ${JSON.stringify(path)} must be one of ${mergeRuleNames.join(", ")}, {"whole":"newest"}, or {"by":"FIELD"} for a list${typeof rule === "string" ? `, not ${JSON.stringify(rule)}` : ""}`;
    }
  }
  const size = encodeURIComponent(JSON.stringify(rules)).replace(/%../g, "x").length;
  if (size <= sharedLimits.mergeRulesBytesMax) return undefined;
  return `the merge rules take ${size} bytes as JSON, and the limit is ${sharedLimits.mergeRulesBytesMax}`;
}

function isRule(rule: unknown): boolean {
  if (typeof rule !== "object" || rule === null) return mergeRuleNames.some((name) => name === rule);
  if (Object.keys(rule).length !== 1) return false;
  return "whole" in rule ? rule.whole === "newest" : "by" in rule && typeof rule.by === "string" && rule.by !== "";
}

/**
 * The rule in effect at a path: a user's rule, or one of two internal rules. Those apply below the rule `attributes`,
 * which is for an item in DynamoDB's JSON format, such as `{ "n": { "N": "5" } }`:
 * - `typed`: an object such as `{ "N": "5" }`, whose one member names its type. Its contents are merged only if all
 *   versions have the same type.
 * - `count`: a number as text. Concurrent increments are summed, and concurrent assignments are a conflict.
 */
export type PathRule = MergeRule | "typed" | "count";

const BELOW_TYPE: Readonly<Record<string, PathRule>> = { M: "attributes", N: "count", SS: "set", NS: "set", BS: "set" };

function inheritedFrom(rule: PathRule | undefined, step: PathStep): PathRule | undefined {
  if (rule === "attributes") return "typed";
  if (rule === "typed")
    return typeof step === "string" && Object.hasOwn(BELOW_TYPE, step) ? BELOW_TYPE[step] : undefined;
  return traitsOf(rule)?.isInherited === true ? rule : undefined;
}

interface Pattern {
  readonly names: readonly string[];
  readonly rule: MergeRule;
}

/** The rules at and below one path. */
export class RulesAt {
  static readonly #known = new WeakMap<MergeRules, RulesAt>();

  /** The merge rule of this path, whether declared or inherited. Undefined if the path has none. */
  readonly rule: PathRule | undefined;

  private constructor(
    private readonly patterns: readonly Pattern[],
    private readonly depth: number,
    inherited: PathRule | undefined,
  ) {
    this.rule = patterns.find(({ names }) => names.length === depth)?.rule ?? inherited;
    if (isWholeRule(this.rule)) this.patterns = [];
  }

  static root(rules: MergeRules): RulesAt {
    let root = RulesAt.#known.get(rules);
    if (root === undefined) {
      const stars = ({ names }: Pattern): string => names.map((name) => (name === "*" ? "1" : "0")).join("");
      const patterns = Object.entries(rules)
        .flatMap(([path, rule]) => [namesOfPointer(path)].flatMap((names) => (names ? [{ names, rule }] : [])))
        .sort((a, b) => Number(stars(a) > stars(b)) - Number(stars(a) < stars(b)));
      RulesAt.#known.set(rules, (root = new RulesAt(patterns, 0, undefined)));
    }
    return root;
  }

  /** Whether this rule is declared for this path or for one below it. */
  has(rule: MergeRule): boolean {
    return this.patterns.some((pattern) => pattern.rule === rule);
  }

  /** Whether concurrent changes of this path, or of one below it, may have to be added up. */
  get maySum(): boolean {
    const { rule } = this;
    return rule === "attributes" || rule === "typed" || rule === "count" || this.has("sum") || this.has("attributes");
  }

  below(step: PathStep): RulesAt {
    const inherited = inheritedFrom(this.rule, step);
    if (this.patterns.length === 0 && inherited === this.rule) return this;
    const matching = this.patterns.filter(({ names }) => names[this.depth] === "*" || names[this.depth] === step);
    return new RulesAt(matching, this.depth + 1, inherited);
  }
}
