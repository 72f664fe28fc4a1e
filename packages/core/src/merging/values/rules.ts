/** A bucket's settings for merging: the rules by path, and what its versions keep of earlier values. */
import { sharedLimits } from "../../base/limits.js";
import { namesOfPointer, type PathStep } from "./paths.js";

export const mergeRuleNames = [
  "ask",
  "newest",
  "max",
  "min",
  "union",
  "set",
  "sum",
  "text",
  "whole",
  "attributes",
] as const;

/**
 * Says how concurrent changes of one path are merged. `{ by }` names the field that identifies the elements of a list.
 * `whole` treats an object or a list as one indivisible value, inside which no other rule applies. `{ whole: "newest"
 * }` does the same, and resolves conflicts in favor of the newest value.
 */
export type MergeRule = (typeof mergeRuleNames)[number] | { readonly by: string } | { readonly whole: "newest" };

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
 * - `digests`, the default: small numbers and short words are kept as they are. Other values might be secrets, and are
 *   kept as sealed values: a digest and a secret share. One version alone does not reveal such a value, but two
 *   concurrent versions that have both replaced it do.
 * - `values`: all replaced values are kept as they are.
 * - `paths`: the record only says which paths changed.
 * - `off`: versions have no change record.
 */
export const changesSettings = ["digests", "values", "paths", "off"] as const;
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
  return rule === "newest" || rule === "max" || rule === "min" ? rule : undefined;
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
