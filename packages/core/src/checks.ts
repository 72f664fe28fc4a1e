/**
 * The validation that every API and the command line do before they send anything: names, limits and TTLs. This is a
 * separate entry point of the package, so that a command which sends one HTTP request need not load the whole core.
 */
export { isGrant } from "./access/grant.js";
export { tokenIdOf } from "./access/token.js";
export * from "./resolution/comparer.js";
export * from "./resolution/json-layout.js";
export * from "./base/json-syntax.js";
export * from "./base/json-text.js";
export * from "./resolution/line-ends.js";
export * from "./resolution/merge-draft.js";
export * from "./resolution/merge-view.js";
export * from "./resolution/part-names.js";
export * from "./resolution/write-back.js";
export { advice } from "./base/advice.js";
export * from "./base/closest.js";
export * from "./base/duration.js";
export { durationText } from "./base/duration-text.js";
export * from "./base/entity-tag.js";
export * from "./base/limits.js";
export * from "./base/memory-shares.js";
export * from "./base/names.js";
export * from "./base/shell.js";
export * from "./base/text-type.js";
export * from "./base/ttl.js";
export { coverageText, narrowingText } from "./links/narrowing.js";
export * from "./merging/values/answers.js";
export { JsonNumber, compareDecimals } from "./merging/values/decimal.js";
export * from "./merging/values/json.js";
export { mergeVersions } from "./merging/read/merge.js";
export * from "./merging/values/patch.js";
export * from "./merging/values/paths.js";
export * from "./merging/write/recording.js";
export { changesSettings, mergeRuleNames, mergeRulesProblem, mergeRuleText } from "./merging/values/rules.js";
export type { ChangesSetting, MergeRule, MergeRules } from "./merging/values/rules.js";
export { partsOf } from "./merging/values/shapes.js";
export type * from "./merging/types.js";
export { bareCursor, boundCursor, KEY_CURSOR_MARK } from "./ordering/list-cursor.js";
export { indexesToBuild, indexNameProblem, indexSettingsProblem } from "./node/api/index-settings.js";
export { WEIGHT_DEFAULT, WEIGHT_MAX } from "./ring/membership-log.js";
export { indexFilterProblem, indexValueOf, indexValueProblem, jsonOfTyped } from "./ordering/index-values.js";
export { parseWithDigits, withSchemaDigits } from "./node/api/schema-setting.js";
export { settingNames } from "./node/api/bucket-change.js";
export { Groups, type GroupJson } from "./queries/groups.js";
