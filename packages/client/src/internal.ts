/**
 * Exports for the other packages of Kvorum, such as the connections of the peer protocol, and `RawClient`, which sends
 * and returns values as bytes, without a codec. Not for users: they may change in any release.
 */
export { PlainStore } from "./adapters/plain-store.js";
export { msOf } from "./base/durations.js";
export { refuseUnknown } from "./options/known-options.js";
export { checkOptions } from "./options/option-check.js";
export { ClientSession, type ClientOptions } from "./connection/client-session.js";
export * from "./base/errors.js";
export * from "./connection/frame-connection.js";
export type * from "./base/platform/frame-socket.js";
export { Kvorum, stackOver } from "./handles/kvorum.js";
export type { Lock } from "./handles/locks/lock.js";
export { LOCKS_BUCKET, type LockKeys } from "./handles/locks/lock-keys.js";
export { LOCK_GRACE_MS, LockHeldError, waitForLock } from "./handles/locks/take-lock.js";
export { ON_CLEARED } from "./base/offline-store.js";
export { LocalData } from "./editing/offline/local-data.js";
export * from "./base/primitives.js";
export * from "./connection/raw-client.js";
export { listValues, type ValuePage } from "./transports/list-values.js";
export { PutBatches } from "./transports/put-batches.js";
export type { QuorumReport, ReadResult, Sibling } from "./base/results/read-result.js";
export type * from "./port/request-options.js";
export type { RingCache } from "./connection/ring-cache.js";
export * from "./connection/send-turn.js";
export * from "./connection/slab-pool.js";
export * from "./base/system-clock.js";
export { certifiedBy, datesAdvice, distrustOf, namedIn } from "./base/tls/certified.js";
export { ByteWindow } from "./base/waits/byte-window.js";
export { WriteWindow } from "./base/waits/write-window.js";
export { KeepAlive, keptAlive } from "./base/waits/keep-alive.js";
export { RawSibling } from "./base/results/read-result.js";
export { RetryingTransport } from "./transports/retrying.js";
export { nodeTransport, type Receive } from "./connection/node-channel.js";
export { changesBucket } from "./connection/may-write.js";
export { realTime, warn } from "#platform";
export { sleep, wakeAfter } from "./base/waits/time.js";
export { contextText } from "./base/results/context-text.js";
export * from "./base/results/read-names.js";
export { forgetContext, recall } from "./values/merging/memory.js";
export { schemaValidator } from "./values/json-schema/validator.js";
export { mergeText, textHunks, type TextHunk } from "./values/merging/text.js";
export { NodeEndedError, untilAnswered } from "./base/retryable.js";
export { onEnd, pause } from "./base/waits/aborts.js";
export { Recent } from "./base/recent.js";
