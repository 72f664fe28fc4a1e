/**
 * Exports for the other packages of Kvorum: the peer protocol on Node.js, and the client that works with bytes. Not for users: it may
 * change in any release.
 */
export { PlainStore } from "./adapters/plain-store.js";
export { msOf } from "./buckets/durations.js";
export { warnOfUnknown } from "./buckets/known-options.js";
export { checkOptions } from "./buckets/option-check.js";
export { ClientSession, type ClientOptions } from "./connection/client-session.js";
export * from "./errors.js";
export * from "./connection/first-release.js";
export * from "./connection/first-release-probe.js";
export * from "./connection/frame-connection.js";
export type * from "./connection/frame-socket.js";
export { Kvorum, stackOver } from "./kvorum.js";
export type { Lock } from "./locks/lock.js";
export { LOCKS_BUCKET, type LockKeys } from "./locks/lock-keys.js";
export { LOCK_GRACE_MS, LockHeldError, waitForLock } from "./locks/take-lock.js";
export { LocalData } from "./offline/local-data.js";
export * from "./base/primitives.js";
export * from "./connection/raw-client.js";
export { listValues, type ValuePage } from "./bulk/list-values.js";
export { PutBatches } from "./bulk/put-batches.js";
export type { QuorumReport, ReadResult, Sibling } from "./results/read-result.js";
export type * from "./connection/request-options.js";
export type { RingCache } from "./connection/ring-cache.js";
export * from "./connection/send-turn.js";
export * from "./connection/slab-pool.js";
export * from "./base/system-clock.js";
export { certifiedBy, datesAdvice, distrustOf, namedIn } from "./tls/certified.js";
export { dial } from "./tls/dial.js";
export { ByteWindow } from "./waits/byte-window.js";
export { WriteWindow } from "./waits/write-window.js";
export { KeepAlive, keptAlive } from "./waits/keep-alive.js";
export { RawSibling } from "./results/read-result.js";
export { RetryingTransport } from "./transports/retrying.js";
export { NodeTransport, type EmbeddedApi, type NodeTransportOptions } from "./transports/node-transport.js";
export { realTime, warn } from "#platform";
export { sleep, wakeAfter } from "./waits/time.js";
export { contextText } from "./results/context-text.js";
export { mergeText, textHunks, type TextHunk } from "./merging/text.js";
export { NodeEndedError, untilAnswered } from "./base/retryable.js";
export { onEnd, pause } from "./waits/aborts.js";
