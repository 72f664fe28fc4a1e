/** The fields for a bucket's settings `merge` and `changes`, and what was entered in them. */
import { changesSettings, mergeRulesProblem, mergeRuleText } from "@kvorum/core/checks";
import type { ChangesSetting, MergeRule, MergeRules } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { typed } from "../../parts/dialog.js";
import { refuse } from "../../parts/form-dialog.js";
import { Rebuilds } from "./rebuilds.js";
import type { BucketConfig } from "./types.js";

type RuleName = Extract<MergeRule, string> | "whole:newest" | "by";

const ruleWords: Readonly<Record<RuleName, string>> = {
  ask: "report a conflict",
  newest: "the later change",
  max: "the larger value",
  min: "the smaller value",
  union: "all elements",
  set: "adds and removes",
  sum: "adds up the changes",
  text: "merges by lines",
  whole: "one value, never mixed",
  "whole:newest": "the later one",
  attributes: "a table's item",
  by: "a list, matched by…",
};

const changesWords: Readonly<Record<ChangesSetting, string>> = {
  paths: "only which paths changed",
  values: "the values that it replaced, which all readers get",
  off: "nothing, so merges conflict more often",
};

interface Row {
  readonly id: number;
  readonly path: string;
  readonly rule: RuleName;
  readonly by: string;
}

interface Props {
  readonly merge: MergeRules;
  readonly changes: ChangesSetting;
  /** Undefined for a new bucket. */
  readonly config: BucketConfig | undefined;
}

export function MergeFields({ merge, changes, config }: Props) {
  const [rows, setRows] = useState<readonly Row[]>(() =>
    Object.entries(merge).map(([path, rule], id) =>
      isByField(rule)
        ? { id, path, rule: "by", by: rule.by }
        : { id, path, rule: mergeRuleText(rule) as RuleName, by: "" },
    ),
  );
  const add = (): void => setRows([...rows, { id: (rows.at(-1)?.id ?? 0) + 1, path: "/", rule: "newest", by: "" }]);
  const edit = (row: Row, change: Partial<Row>): void =>
    setRows(rows.map((each) => (each === row ? { ...row, ...change } : each)));
  const entered = Object.fromEntries(rows.map(({ path, rule, by }) => [path, ruleOf(rule, by)]));
  return (
    <>
      <fieldset>
        <legend>Merge rules for fields that were changed concurrently</legend>
        {rows.map((row, at) => (
          <div key={row.id} class="merge-rule">
            <input
              name="path"
              class="mono"
              aria-label={`Path ${at + 1}`}
              value={row.path}
              onInput={(event) => edit(row, { path: event.currentTarget.value })}
              placeholder="the whole value"
              autocomplete="off"
            />
            <select
              name="rule"
              aria-label={`Rule ${at + 1}`}
              value={row.rule}
              onChange={(event) => edit(row, { rule: event.currentTarget.value as RuleName })}
            >
              <Options names={Object.keys(ruleWords) as RuleName[]} words={ruleWords} chosen={row.rule} />
            </select>
            <input
              name="by"
              class="mono"
              aria-label={`Field ${at + 1}`}
              value={row.by}
              onInput={(event) => edit(row, { by: event.currentTarget.value })}
              placeholder="field"
              hidden={row.rule !== "by"}
              required={row.rule === "by"}
            />
            <button
              type="button"
              class="link"
              aria-label={`Remove rule ${at + 1}`}
              onClick={() => setRows(rows.filter((each) => each !== row))}
            >
              Remove
            </button>
          </div>
        ))}
        <p class="dim">
          <button type="button" class="btn small" onClick={add}>
            Add a rule
          </button>{" "}
          A path looks like <code>/stock</code> or <code>/lines/*/qty</code>. Without a rule, you resolve the conflict
          by hand.
        </p>
        {mergeRulesProblem(entered) === undefined && <Rebuilds config={config} merge={entered} />}
      </fieldset>
      <label>
        For three-way merges, each version records
        <select name="changes">
          <Options names={changesSettings} words={changesWords} chosen={changes} />
        </select>
      </label>
    </>
  );
}

function ruleOf(name: RuleName, by: string): MergeRule {
  if (name === "by") return { by };
  return name === "whole:newest" ? { whole: "newest" } : name;
}

function isByField(rule: MergeRule): rule is { readonly by: string } {
  return typeof rule === "object" && "by" in rule;
}

function Options<Name extends string>(props: {
  readonly names: readonly Name[];
  readonly words: Readonly<Record<Name, string>>;
  readonly chosen: Name;
}) {
  return (
    <>
      {props.names.map((name) => (
        <option key={name} value={name} selected={name === props.chosen}>
          {name}: {props.words[name]}
        </option>
      ))}
    </>
  );
}

/** @throws Error that says what is wrong with the rules */
export function mergeSettingsIn(form: FormData): { readonly merge: MergeRules; readonly changes: ChangesSetting } {
  const [paths = [], rules = [], fields = []] = ["path", "rule", "by"].map((name) => form.getAll(name) as string[]);
  const twice = paths.find((path, at) => paths.indexOf(path) < at);
  if (twice !== undefined) refuse(`there are two rules for ${JSON.stringify(twice)}; remove one`);
  const merge = Object.fromEntries(paths.map((path, at) => [path, ruleOf(rules[at] as RuleName, fields[at] ?? "")]));
  refuse(mergeRulesProblem(merge));
  return { merge, changes: typed(form, "changes") as ChangesSetting };
}

/** The rules that differ between `before` and `after`, with null for those that were removed. */
export function rulesPatch(before: MergeRules, after: MergeRules): Record<string, MergeRule | null> {
  const paths = Object.keys({ ...before, ...after });
  const changed = paths.filter((path) => JSON.stringify(before[path]) !== JSON.stringify(after[path]));
  return Object.fromEntries(changed.map((path) => [path, after[path] ?? null]));
}

/** The settings in a line; nothing for the defaults. */
export function MergeSummary({
  merge = {},
  changes,
}: {
  readonly merge?: MergeRules | undefined;
  readonly changes?: ChangesSetting | undefined;
}) {
  const rules = Object.entries(merge);
  return (
    <>
      {rules.length > 0 && " Merges "}
      {rules.map(([path, rule], at) => (
        <span key={path}>
          <code>{path || "the whole value"}</code> by {isByField(rule) ? <code>{rule.by}</code> : mergeRuleText(rule)}
          {at === rules.length - 1 ? "." : ", "}
        </span>
      ))}
      {changes !== undefined &&
        changes !== changesSettings[0] &&
        ` For three-way merges, each version records ${changesWords[changes]}.`}
    </>
  );
}
