/**
 * Merges like git: what one side changed stays, and a path that several changed in different ways is a conflict, unless
 * a merge rule resolves it. So is a difference for which it is not known who made it.
 */
import { mergeRulesProblem, type MergeRules, type OpenPath } from "@kvorum/core/client";
import { refuseUnlisted } from "../../base/unknown-options.js";
import { ConflictError, ValidationError } from "../../base/errors.js";
import { listed } from "../merging/conflicted.js";
import { mergeSiblings } from "../merging/merge-siblings.js";
import { resolverRules } from "../merging/rules.js";
import type { AnyResolver } from "./resolver.js";

export interface ThreeWayOptions {
  /**
   * Merge rules for paths that several writers changed, such as `{ "/lines/*\/qty": "max" }`. They take precedence over
   * the bucket's rules, which apply without being repeated here. Put the rules `sum` (for counters) and `set` (for
   * lists that are sets) on the bucket instead (its option `merge`), because they affect the change record of each
   * write, so all writers must know them.
   */
  readonly rules?: MergeRules | undefined;
}

export function threeWayResolver(options: ThreeWayOptions): AnyResolver {
  refuseUnlisted("threeWay()", options, ["rules"]);
  const { rules } = options;
  const problem = rules === undefined ? undefined : mergeRulesProblem(rules);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  const resolve: AnyResolver = (siblings) => {
    const merge = mergeSiblings(siblings, { rules });
    if (merge.open.length === 0) return merge.value();
    throw new ConflictError(sentenceOf(merge.open), merge.trouble, merge.unmerged());
  };
  resolverRules.set(resolve, rules);
  return resolve;
}

function sentenceOf(open: readonly OpenPath[]): string {
  const [conflicts, unknown] = ["conflict", "unknown"].map((kind) => listed(open.filter((each) => each.kind === kind)));
  const parts = [
    conflicts && `several writers changed ${conflicts}`,
    unknown && `it is not known who changed ${unknown}`,
  ];
  return parts.filter(Boolean).join(", and ");
}
