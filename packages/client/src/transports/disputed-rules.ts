/**
 * Finds the paths for which a program declares another merge rule than its bucket applies, and the writes that change
 * them. Such a write would be merged in a way that its program does not expect: under `max`, two increments count as
 * one. So it is refused (I1737).
 */
import {
  bucketCommand,
  isJsonList,
  isJsonObject,
  memberOf,
  mergeRuleText,
  namesOfPointer,
  sameJson,
  takesNewest,
  type Json,
  type MergeRules,
  type MergeSettings,
} from "@kvorum/core/client";

export interface Dispute {
  readonly path: string;
  /** A message that names both the rule that the program declares for `path`, and what the bucket applies instead. */
  readonly text: string;
  /** The `kvorum` command line with which an operator can make the bucket apply the rule that the program declares. */
  readonly command: string;
}

export function disputesOf(bucket: string, declared: MergeRules, { merge, conflicts }: MergeSettings): Dispute[] {
  const disputes: Dispute[] = [];
  for (const [path, rule] of Object.entries(declared)) {
    const own = mergeRuleText(rule);
    const its = merge?.[path];
    const isOther = its !== undefined && mergeRuleText(its) !== own;
    if (!isOther && (conflicts !== "lww" || takesNewest(rule))) continue;
    const has = isOther ? `its rule ${mergeRuleText(its)} applies` : "it keeps only the newest write";
    const text = `the bucket ${bucket} is declared with the rule ${own} for ${path}, but ${has}`;
    const command = bucketCommand(bucket, isOther ? `--merge '${path}=${own}'` : "--conflicts siblings");
    disputes.push({ path, text, command });
  }
  return disputes;
}

/**
 * Whether two values differ at the path of a merge rule, in which `*` stands for every element or field. This tells
 * whether a write changes a path for which the bucket has another rule than the program declares.
 */
export function differAt(path: string, before: Json | undefined, after: Json | undefined): boolean {
  const differ = ([name, ...below]: readonly string[], a: Json | undefined, b: Json | undefined): boolean => {
    if (name === undefined) return !sameJson(a, b);
    const names = name === "*" ? [...new Set([...namesIn(a), ...namesIn(b)])] : [name];
    return names.some((each) => differ(below, partOf(a, each), partOf(b, each)));
  };
  return differ(namesOfPointer(path) ?? [], before, after);
}

function namesIn(value: Json | undefined): string[] {
  return isJsonList(value) || isJsonObject(value) ? Object.keys(value) : [];
}

function partOf(value: Json | undefined, name: string): Json | undefined {
  return isJsonList(value) ? value[Number(name)] : isJsonObject(value) ? memberOf(value, name) : undefined;
}
