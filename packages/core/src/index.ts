/** The pure core of Kvorum: the six steps of Dynamo as six rooms, the ports around them, and the node that introduces them. */
export { CERTIFICATE_TOPIC, CERTIFICATE_WARNING_MS, type CertificateReport } from "./replication/certificate-risk.js";
export { verdictLevels, type Verdict } from "./replication/verdict.js";
export * from "./access/access-control.js";
export * from "./access/rights.js";
export * from "./access/token.js";
export * from "./access/token-record.js";
export * from "./base/assert.js";
export * from "./base/bytes.js";
export * from "./base/failure.js";
export * from "./base/hlc.js";
export * from "./base/key-id.js";
export * from "./base/limits.js";
export * from "./base/memory-budget.js";
export * from "./base/names.js";
export type * from "./base/primitives.js";
export * from "./base/quorum-arg.js";
export * from "./base/rng.js";
export { partOfHash } from "./ordering/item-positions.js";
export * from "./base/trace.js";
export * from "./base/ttl.js";
export * from "./base/pending-requests.js";
export type * from "./ports/clock.js";
export * from "./ports/image.js";
export * from "./ports/faults.js";
export * from "./ports/hangup.js";
export * from "./ports/held-frames.js";
export * from "./ports/log.js";
export * from "./ports/memory-network.js";
export * from "./ports/piped-endpoint.js";
export * from "./ports/memory-storage.js";
export type * from "./ports/network.js";
export * from "./ports/no-network.js";
export * from "./ports/senders.js";
export * from "./ports/session.js";
export * from "./ports/storage.js";
export { decodeGossip, encodeGossip } from "./gossip/codec.js";
export { adminPrefixes, factProblem } from "./node/membership/facts.js";
export { assignmentProblem } from "./ring/assignment-check.js";
export { decodeAssignments } from "./ring/assignment-codec.js";
export { isNameRefusal } from "./node/membership/refusals.js";
export { NO_DIGEST, shareOf, Sum } from "./merkle/sum.js";
export * from "./node/api/api.js";
export type * from "./node/api/ranges.js";
export type * from "./node/api/table-buckets.js";
export { NO_VERSIONS } from "./node/requests/write-plan.js";
export { Request, type Door, type RequestObserver, type RequestOptions } from "./node/api/request.js";
export { clusterIdText } from "./node/api/identity.js";
export { bucketChangeProblem } from "./node/api/bucket-change.js";
export type { Access } from "./node/access/access.js";
export * from "./base/transaction.js";
export { Node } from "./node/node.js";
export { injectedBugs, type InjectedBug } from "./node/api/injected-bugs.js";
export { WRONG_TREE } from "./node/anti-entropy/tree-keeper.js";
export { treeDigest } from "./node/replica/index-entry.js";
export { Format2Records } from "./node/migration/format-2.js";
export { reinstate, type Reinstated } from "./node/start/reinstating.js";
export { beginJoining, beginNewCluster, copyOf, type CopyOf } from "./node/start/restoring.js";
export { defaultSettings, type NodeSettings, type AdvertisedAddresses } from "./node/api/settings.js";
export { Starter } from "./node/start/starter.js";
export type { AccessOptions, StartOptions } from "./node/start/start-options.js";
export { majority } from "./quorum/needed.js";
export { decodeRecord, type LocalRecord } from "./replication/record.js";
export { EVERYONE } from "./replication/copy-notes.js";
export { formatActor, formatDot, parseDot, type Dot } from "./versions/actor.js";
export {
  conflictReasons,
  conflictStory,
  contentKindOf,
  contentKinds,
  type ConflictReason,
  type ConflictStory,
  type ContentKind,
} from "./versions/reading/conflict.js";
export type { CausalContext } from "./versions/context.js";
export { CURRENT_CONTEXT, peekContext } from "./versions/context-token.js";
export { EMPTY_STATE, live, versionsOf, valued, type KeyState } from "./versions/key-state.js";
export { operationsOf } from "./versions/retries.js";
export { SessionMemory, type Knowledge, type ReadVerdict } from "./versions/reading/session-memory.js";
export { receiptsIn } from "./merging/record/codec.js";
export { asCounting, asRestoring, isRestoring } from "./versions/operation.js";
export { compareAge, valueStamp } from "./versions/sibling.js";
export { touchOf } from "./versions/touch.js";
export type { Origin, Sibling } from "./versions/sibling.js";
export { decodeState, peekLive } from "./versions/state-codec.js";
export { clockJson, VersionVector } from "./versions/version-vector.js";
export * from "./wire/frame.js";
export * from "./wire/handshake.js";
export * from "./wire/message-codecs.js";
export type * from "./wire/client-messages.js";
export { NO_CHANGES, rightsFor, writeKindOf } from "./wire/put-messages.js";
export { conflictOrders } from "./wire/messages.js";
export type * from "./wire/messages.js";
export * from "./wire/operation-tag.js";
export * from "./merging/answers.js";
export { JsonNumber, compareDecimals } from "./merging/decimal.js";
export * from "./merging/json.js";
export { mergeVersions } from "./merging/merge.js";
export * from "./merging/patch.js";
export * from "./merging/paths.js";
export * from "./merging/recording.js";
export { RulesAt, changesSettings, mergeRuleNames, mergeRulesProblem } from "./merging/rules.js";
export type { ChangesSetting, MergeRule, MergeRules } from "./merging/rules.js";
export * from "./merging/settings.js";
export { inSameOrder, partsOf } from "./merging/shapes.js";
export type * from "./merging/types.js";
export { isJsonOrText } from "./versions/reading/conflict.js";
export * from "./consensus/ballot.js";
export { decodeRegister, isRegisterBody, laterOf } from "./consensus/register.js";
export type { Content, Value } from "./consensus/register.js";
export type {
  Occasion,
  Operation as RegisterOperation,
  RegisterFunction,
  Step as RegisterStep,
} from "./consensus/operation.js";
export type { OperationName } from "./consensus/receipts.js";
export type * from "./node/api/functions.js";
export {
  rightsToWatch,
  type ClientWatch,
  type ClientWatched,
  type KeyChange,
  type WatchScope,
} from "./wire/watch-messages.js";
export type { WatchQuery } from "./node/api/watch.js";
export type * from "./node/api/streams.js";
export { firstPageAt } from "./consensus/streams/shard.js";
