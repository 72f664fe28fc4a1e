/**
 * The parts of the core that the typed client needs: names, versions, merging and the protocol. This is a separate
 * entry point of the package, so that a program which only talks to a cluster need not load the code of a whole node.
 */
export * from "./access/grant.js";
export * from "./access/rights.js";
export * from "./access/token.js";
export * from "./base/base64url.js";
export * from "./base/bytes.js";
export type * from "./base/document-action.js";
export * from "./base/document-size.js";
export * from "./base/duration.js";
export * from "./base/entity-tag.js";
export * from "./base/failure.js";
export * from "./base/kept-merges.js";
export * from "./base/flood-limit.js";
export * from "./base/flood-watch.js";
export * from "./base/hlc.js";
export * from "./base/key-id.js";
export * from "./base/limits.js";
export * from "./base/names.js";
export * from "./base/pending-requests.js";
export * from "./base/promptness.js";
export * from "./base/slow-peers.js";
export type * from "./base/primitives.js";
export type * from "./base/requester.js";
export * from "./base/quorum-arg.js";
export * from "./base/rng.js";
export * from "./base/trace.js";
export * from "./base/transaction.js";
export * from "./base/ttl.js";
export { applyAnswers, valueAt } from "./merging/values/answers.js";
export * from "./merging/read/document.js";
export * from "./merging/values/json.js";
export { mergeVersions } from "./merging/read/merge.js";
export { editsObject, objectsRecreatedSince, Recreations } from "./merging/read/recreations.js";
export * from "./merging/values/patch.js";
export { patchedAsWhole } from "./merging/write/patching.js";
export { stepTo, takeApart } from "./merging/values/shapes.js";
export { hasReceipt, withoutAnnex } from "./merging/record/codec.js";
export { contentOf } from "./merging/record/contents.js";
export { namesOfPointer, pointerOf } from "./merging/values/paths.js";
export { recordOfRepeat } from "./merging/write/repeated-creations.js";
export { startIn } from "./merging/write/derived.js";
export { changesOfWrite } from "./merging/record/earlier-values.js";
export { recordOfWrite } from "./merging/write/recording.js";
export {
  RulesAt,
  changesSettings,
  mergeRuleNames,
  mergeRulesProblem,
  mergeRuleText,
  takesNewest,
} from "./merging/values/rules.js";
export type { ChangesSetting, MergeRule, MergeRules } from "./merging/values/rules.js";
export * from "./merging/read/settings.js";
export type * from "./merging/types.js";
export * from "./node/api/api.js";
export { bucketChangeProblem, bucketEditProblem, changeNames } from "./node/api/bucket-change.js";
export { clusterIdText } from "./node/api/identity.js";
export type * from "./node/api/bucket-indexes.js";
export {
  indexesToBuild,
  indexMismatch,
  indexText,
  indexNameProblem,
  indexSettingsProblem,
} from "./node/api/index-settings.js";
export type { IndexSetting, IndexSettings } from "./node/api/index-settings.js";
export type * from "./node/api/ranges.js";
export { indexFilterProblem, type IndexFilter, type IndexValue } from "./ordering/index-values.js";
export * from "./node/api/subscriptions.js";
export type * from "./wire/subscription-messages.js";
export type { WatchQuery } from "./node/api/watch.js";
export * from "./ordering/list-cursor.js";
export type * from "./ports/clock.js";
export * from "./ports/hangup.js";
export type * from "./ports/network.js";
export type { Pipe, PipeHandler } from "./ports/session.js";
export { formatActor, formatDot, parseDot, type Dot } from "./versions/actor.js";
export { CURRENT_CONTEXT, isTokenOfNothing, peekContext } from "./versions/context-token.js";
export { followingContext } from "./versions/following-context.js";
export { EMPTY_STATE, live, versionsOf, valued, type KeyState } from "./versions/key-state.js";
export { isJsonOrText, racedAmong } from "./versions/reading/conflict.js";
export { SessionMemory, type Knowledge, type ReadVerdict } from "./versions/reading/session-memory.js";
export { compareAge, valueStamp } from "./versions/sibling.js";
export type { Origin, Sibling } from "./versions/sibling.js";
export { decodeState, encodeState, peekLive } from "./versions/state-codec.js";
export { touchOf } from "./versions/touch.js";
export { clockJson, VersionVector } from "./versions/version-vector.js";
export type * from "./wire/client-messages.js";
export * from "./wire/frame.js";
export * from "./wire/protocol.js";
export * from "./wire/handshake.js";
export type * from "./wire/message-set.js";
export { messagesOfClients } from "./wire/messages-of-clients.js";
export * from "./wire/refusal.js";
export type * from "./wire/messages.js";
export * from "./node/api/operation-tag.js";
export { READ_ON_REQUEST, type DocumentWrite } from "./wire/put-messages.js";
export {
  cursorAfter,
  keysToWatch,
  rightsToWatch,
  type ClientWatch,
  type ClientWatched,
  type KeyChange,
  type WatchScope,
} from "./wire/watch-messages.js";
export { asPurging } from "./versions/operation.js";
export type { Issue } from "./base/failure.js";
export type { SchemaValidator, Violation } from "./base/primitives.js";
export { exactNumber, parseWithDigits, ROUNDED_SCHEMA, type JsonSchema } from "./node/api/schema-setting.js";
export { addDecimals, compareDecimals, isAddable, isMultipleOf, type Decimal } from "./merging/values/decimal.js";
export * from "./base/query-action.js";
export * from "./node/api/queries.js";
export { Groups, type GroupJson } from "./queries/groups.js";
export { conditionAt, conditionsOf, filterOf, type Filter } from "./queries/filter.js";
export { matches as matchesFilter } from "./queries/match.js";
export { EACH, namesOfPath, valueAtNames, valuesAt, type Names } from "./queries/paths.js";
export { refuseMissedArrays } from "./queries/arrays.js";
export { QueryProblem } from "./queries/problem.js";
export { modelOf, withDefaults as withModelDefaults } from "./queries/model.js";
export { identityOf as identityOfValue } from "./queries/values.js";
export { JsonNumber } from "./merging/values/decimal.js";
