/**
 * The main entry point of Kvorum's pure core: Dynamo's six techniques, the ports for the clock, the network and
 * storage, and the node that combines them.
 */
export * from "./client.js";
export { countEvents, shownClock } from "./versions/version-vector.js";
export * from "./access/access-control.js";
export * from "./access/token-record.js";
export * from "./base/assert.js";
export * from "./base/memory-shares.js";
export * from "./base/computation.js";
export * from "./base/json-guard.js";
export * from "./base/memory-budget.js";
export { noText } from "./base/no-text.js";
export * from "./consensus/ballot.js";
export { UNMARK, WRITE_MARKED } from "./consensus/marks.js";
export type {
  Occasion,
  Operation as RegisterOperation,
  RegisterFunction,
  RegisterStep,
} from "./consensus/operation.js";
export type { OperationName } from "./consensus/receipts.js";
export { decodeRegister, isRegisterBody, laterOf } from "./consensus/register.js";
export type { Content, Value } from "./consensus/register.js";
export { firstPageAt } from "./consensus/streams/shard.js";
export { decodeGossip, encodeGossip } from "./gossip/codec.js";
export * from "./merging/values/answers.js";
export * from "./merging/write/beside-conflicts.js";
export * from "./merging/write/computations.js";
export * from "./merging/copies/copies.js";
export { historiesOf, withHistories } from "./merging/copies/history.js";
export { JsonNumber, compareDecimals } from "./merging/values/decimal.js";
export { RESTORE_DISCARD } from "./merging/write/discards.js";
export { RECORD_CHANGES } from "./merging/write/patching.js";
export { recordChanges } from "./merging/write/recording.js";
export * from "./merging/values/paths.js";
export { inSameOrder, partsOf } from "./merging/values/shapes.js";
export { MERGED_VALUE } from "./merging/write/value-check.js";
export * from "./merging/write/versions-function.js";
export * from "./merging/read/parties.js";
export * from "./merging/read/waiting.js";
export { NO_DIGEST, shareOf, Sum } from "./merkle/sum.js";
export type { Access } from "./node/access/access.js";
export { findBucketMeant, listConflictsIn } from "./node/access/bucket-meant.js";
export { WRONG_TREE } from "./node/anti-entropy/tree-keeper.js";
export { defaultBucketSettings, type EverySetting } from "./node/api/bucket-change.js";
export type * from "./node/api/cuts.js";
export type * from "./node/api/functions.js";
export * from "./node/updates/functions/write-siblings.js";
export type * from "./node/api/jobs.js";
export { Request, type RequestSource, type RequestObserver, type RequestOptions } from "./node/api/request.js";
export { defaultSettings, type NodeSettings, type AdvertisedAddresses } from "./node/api/settings.js";
export * from "./node/api/shares.js";
export * from "./node/shares/demands.js";
export type * from "./node/api/streams.js";
export type * from "./node/api/table-buckets.js";
export { adminPrefixes, factProblem } from "./node/membership/facts/facts.js";
export { sharedExpiryMeta } from "./node/membership/members/releases.js";
export { Format2Records } from "./node/migration/format-2.js";
export { Node } from "./node/node.js";
export { decodeMark } from "./node/order/build-marks.js";
export { Build } from "./node/order/builds.js";
export { indexEntries, valuesToIndex } from "./node/order/index-entries.js";
export { entriesOf } from "./node/order/record-entries.js";
export { treeDigest } from "./node/replica/index-entry.js";
export { NO_VERSIONS } from "./node/plans/write-plan.js";
export { decodeOwnTicks, loadWitnessed, ownTicksMetaName } from "./node/boot/tick-records.js";
export type { Tick } from "./wire/start-messages.js";
export { adviceForCopy } from "./node/membership/members/refusals.js";
export { reinstate, type Reinstated } from "./node/start/reinstating.js";
export { oldMembersIn } from "./node/membership/members/too-old.js";
export { restoredTokens, type RestoredToken } from "./node/start/restored-tokens.js";
export { beginJoining, beginNewCluster, copyOf, type CopyOf } from "./node/start/restoring.js";
export type { AccessOptions, StartOptions } from "./node/start/start-options.js";
export { Starter } from "./node/start/starter.js";
export { partOfHash } from "./ordering/item-positions.js";
export { openKinds } from "./ordering/open-entries.js";
export { SortedSet } from "./ordering/sorted-set.js";
export { spaces } from "./ordering/spaces.js";
export { contains, cutBehind, restOf, spanUnder, type Span } from "./ordering/span.js";
export * from "./ports/faults.js";
export * from "./ports/held-frames.js";
export * from "./ports/image.js";
export * from "./ports/log.js";
export * from "./ports/memory-network.js";
export * from "./ports/memory-storage.js";
export * from "./ports/no-network.js";
export * from "./ports/piped-endpoint.js";
export * from "./ports/session.js";
export * from "./ports/reserve.js";
export * from "./ports/storage.js";
export { majority } from "./quorum/needed.js";
export { MEMORY_SHORT, type KeyRoom, type MemoryGauge, type RealMemory } from "./ports/memory-gauge.js";
export { CERTIFICATE_TOPIC, CERTIFICATE_WARNING_MS, type CertificateReport } from "./replication/certificate-risk.js";
export { EVERYONE } from "./replication/copy-notes.js";
export { decodeRecord, type LocalRecord } from "./replication/record.js";
export { verdictLevels, type Verdict } from "./replication/verdict.js";
export { COPYING, STABLE, SWITCHING } from "./ring/assignment.js";
export { assignmentProblem } from "./ring/assignment-check.js";
export { decodeAssignments } from "./ring/assignment-codec.js";
export type { CausalContext } from "./versions/context.js";
export { asExpiring, asPurging, asRestoring, type PurgeScope } from "./versions/operation.js";
export {
  conflictReasons,
  conflictStory,
  isHiddenByDelete,
  contentKindOf,
  contentKinds,
  racedAmong,
  type ConflictReason,
  type ConflictStory,
  type ContentKind,
} from "./versions/reading/conflict.js";
export { operationsOf } from "./versions/retries.js";
export { isEmptied } from "./versions/emptied.js";
export { withSharedExpiry } from "./versions/shared-expiry.js";
export { allMessages } from "./wire/all-messages.js";
export { conflictOrders } from "./wire/messages.js";
export { NO_CHANGES, rightsFor, writeKindOf } from "./wire/put-messages.js";
export { keysToFind, rightsToFind } from "./wire/range-messages.js";
export { conflictsIfKnown, unknownList } from "./quorum/partial-lists.js";
export { OVERTAKEN } from "./node/transactions/first-attempts.js";
export { linkBucketsProblem, linkNameProblem } from "./links/link.js";
export { linkOrderProblem } from "./node/admin/link-admin.js";
export { isWithin, linkPrefixProblem, WIDE, type Narrowing } from "./links/narrowing.js";
export { FrameJoiner, framesOf } from "./links/frames.js";
export { linkLimits } from "./links/limits.js";
export { LINK_PROTOCOL, type LinkMessage } from "./links/messages.js";
export * from "./node/api/link-status.js";
export * from "./node/api/links.js";
export type * from "./ports/link-transport.js";
export { all, run, wait, type Task } from "./base/task.js";
export { checkPut } from "./node/plans/demands.js";
export { schemaText } from "./node/api/schema-setting.js";
export { shownIndex } from "./node/api/bucket-indexes.js";
export { CHANGE_DOCUMENT, CHANGE_VALUE } from "./node/queries/bulk-functions.js";
export { EXAMINE } from "./queries/examine.js";
export { keysToQuery, rightsToQuery } from "./wire/query-messages.js";
export { requestBytesMax } from "./queries/query.js";
