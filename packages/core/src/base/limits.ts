/**
 * All limits of Kvorum, except those that are derived from `--memory` (memory-shares.ts). Each name ends with its unit.
 * Limits that refuse data apply only to clients' requests: repair never drops data because of a limit. Each comment
 * describes all lines up to the next comment. For the limits that docs/src/reference.ts names, the comments are
 * published in docs/reference/limits.md.
 */

/**
 * The limits that clients need as well. They are a separate object so that a bundle of the client does not contain the
 * others.
 */
export const sharedLimits = {
  /** The maximum length of a bucket name. */
  bucketBytesMax: 64,
  /** The maximum length of a key, in UTF-8. */
  keyBytesMax: 1024,
  /**
   * The maximum length of a key in an ordered bucket. It is large enough for DynamoDB's binary keys, which are stored
   * as hex digits.
   */
  orderedKeyBytesMax: 4096,
  /**
   * The maximum length of a sort key. It is large enough for DynamoDB's binary keys, which are stored as hex digits.
   */
  sortKeyBytesMax: 2048,
  /** The maximum size of a value. Change it with `--value-bytes-max`. */
  valueBytesMax: 1024 * 1024,
  /**
   * The maximum size of a write to a document that has grown beyond the value limit through merging. If twice
   * `--value-bytes-max` is larger, that applies instead.
   */
  sentDocumentBytesMax: 4 * 1024 * 1024,
  /**
   * The maximum length of a content type. An embedded node and the test fake accept longer ones in eventually
   * consistent (`available`) buckets.
   */
  contentTypeBytesMax: 255,
  /** The maximum number of operations in a transaction, each on a different key. */
  transactionKeysMax: 100,
  /**
   * The maximum total size of the values that a transaction writes. The same limit applies separately to the values
   * that it reads.
   */
  transactionBytesMax: 4 * 1024 * 1024,
  /** How long the client keeps retrying a transaction's function, unless the call sets a timeout. */
  clientTransactionTimeoutMs: 30_000,
  /** The maximum TTL of a lock, in seconds. */
  lockTtlSecondsMax: 86_400,
  /** The maximum length of the writer name that is stored with a version, in Unicode characters. */
  writerCharsMax: 64,
  /** The maximum time to live (TTL) of a value, in seconds: 100 years. */
  ttlSecondsMax: 3_155_760_000,
  /**
   * The earliest expiry time, in milliseconds since the epoch: the year 1980. A smaller number was probably meant as
   * seconds, and would expire the value immediately.
   */
  expiresAtMsMin: 315_532_800_000,
  /** The latest moment at which a value can expire, in milliseconds since the epoch. */
  expiresAtMsMax: 4_000_000_000_000_000,
  /** The maximum length of a grant, in characters. As a header, it fits the 8 KiB that proxies usually allow. */
  grantCharsMax: 8_000,
  /** The maximum length of the user name in a grant, in characters. */
  grantUserCharsMax: 255,
  /** How far in the future a grant can expire, in seconds. */
  grantSecondsMax: 86_400,
  /** The maximum length of an idempotency key. */
  idempotencyKeyBytesMax: 255,
  /** The maximum length of a causal context, in base64url characters. */
  contextCharsMax: 8192,
  /**
   * The most *chains* of writes that one node keeps for a key before it switches to new vector clock actors (a new
   * lifetime). Each concurrent write starts a chain, which has its own counter in the vector.
   */
  chainsMax: 65_536,
  /**
   * A node's counters in a key's version vector are run-length encoded, with one counter for each chain of writes. If
   * they take more runs than this, the node switches to new actors for the key (a new lifetime).
   */
  chainRunsMax: 256,

  /**
   * The maximum size of a message between nodes. It is large enough for a key's merged state after three owners
   * accepted writes without hearing from each other.
   */
  frameBytesMax: 128 * 1024 * 1024,
  /**
   * Once this many bytes wait to be sent to one peer, further messages to that peer are refused. A single larger
   * message may be sent when nothing else waits.
   */
  peerQueueBytesMax: 64 * 1024 * 1024,
  /**
   * The maximum size of a message that arrives before the connection's handshake has succeeded. It has room for the
   * longest grant (a user's signed credential). The limit is low so that unauthenticated connections cannot fill a
   * node's memory.
   */
  helloBytesMax: 9 * 1024,
  /** The maximum size of a message between members that carries no list and no value. */
  smallFrameBytesMax: 32 * 1024,
  /** The maximum size of a message between members that carries a list of keys or partitions. */
  listFrameBytesMax: 4 * 1024 * 1024,
  /**
   * The maximum size of a message from a client. It fits the values of the largest transaction, with keys of the
   * maximum length.
   */
  clientFrameBytesMax: (4 * 1024 + 768) * 1024,
  /** The most items of a list in a message: one for each partition of the largest ring. */
  listItemsMax: 65_536,
  /** The most buckets that a member lists in one report of its key counts. */
  inventoryMax: 1024 * 1024,
  /** The most values that a client writes with one message. */
  putsAtOnceMax: 1_024,
  /**
   * The most names of writers (the programs or people who wrote its versions) that a list of conflicts shows for one
   * key.
   */
  writersNamedMax: 64,
  /** How long a peer may take to accept a connection. */
  dialTimeoutMs: 1_000,
  /** How long the other side of a new connection may take to send its handshake. */
  helloTimeoutMs: 5_000,
  /** How long the other side of a connection may go without reading any of the data that waits for it. */
  stallTimeoutMs: 10_000,
  /** How long a connection may go without traffic before it is closed. */
  idleTimeoutMs: 5 * 60_000,
  /** How long a connection that is being closed gracefully waits for the other side to close too. */
  lingerMs: 1_000,
  /** The longest time that a request waits in a busy node's admission queue before it is refused. */
  requestWaitMs: 300,
  /** The default request timeout. */
  requestTimeoutMs: 5_000,
  /** The longest timeout that a request can set. */
  requestTimeoutMaxMs: 120_000,
  /**
   * A cluster backup begins with three rounds of messages, in which the members take their snapshots. This is how long
   * a member may take to respond in each round. A slower member is left out of that attempt.
   */
  backupCutRoundMs: 8_000,
  /** The most cluster backups for which a member keeps a snapshot at the same time, until each is fetched. */
  backupCutsMax: 8,
  /**
   * How long a node keeps the snapshot that it took for a cluster backup (a cut). Compaction frees no disk space
   * during this time.
   */
  backupCutKeptMs: 120_000,
  /** A request that takes longer is logged. */
  slowRequestMs: 500,

  /** The maximum number of concurrent calls per client. Further calls queue in the client until their timeout. */
  clientCallsInFlightMax: 512,
  /** The maximum number of concurrent requests for one batch call (`getMany`, `putMany`). */
  clientBatchInFlightMax: 256,
  /**
   * The most bytes of values that a client's requests for one batch call (`getMany`, `putMany`) may have in flight. A
   * batch of writes starts with a quarter of this, and sends less while its responses are delayed.
   */
  clientBatchBytesMax: 8 * 1024 * 1024,
  /** How many keys a session remembers. It evicts the least recently used key first. */
  clientSessionKeysMax: 10_000,
  /**
   * The number of keys for which a client remembers its own last write, so that its next put of such a key replaces
   * that write instead of creating a sibling.
   */
  clientOwnWritesMax: 10_000,
  /**
   * The most unreadable items that a client names in the error of a listing. Each such item gets an error object of its
   * own, which may hold all of the item's siblings.
   */
  clientUnreadableMax: 100,
  /**
   * The memory in which all clients of a process remember the versions behind recent causal contexts. A put with such a
   * context can then record what it has changed. Half is for the results of reads, and 30 % for written values. The
   * other 20 % is for the last put with each context, in case the program saves with that context again, and for the
   * intermediate results of updates that were combined into one write. When one of these three parts is full, it
   * forgets its older half.
   */
  clientMemoryBytes: 40 * 1024 * 1024,
  /** The most documents that a client's list editor (`collection.editAll()`) holds in memory. */
  listEditorItemsMax: 10_000,
  /**
   * The maximum total stored size of the documents that a client's list editor (`collection.editAll()`) holds in
   * memory.
   */
  listEditorBytesMax: 32 * 1024 * 1024,

  /** The default number of keys in one page of a listing. */
  listLimitDefault: 1_000,
  /** The maximum number of keys in one page of a listing. */
  listLimitMax: 10_000,
  /** The most keys in one request for previews of values. */
  previewKeysMax: 100,
  /** How many bytes of a value its preview shows. */
  previewBytesMax: 240,
  /** How far the clock of a server that signs grants may be ahead. */
  grantClockAheadMs: 30_000,
  /** How long a watcher's request waits for a change before it gets an empty page. */
  watchWaitMs: 5_000,
  /** The maximum nesting depth of JSON that Kvorum imports, compares or merges. A plain put stores any bytes. */
  jsonDepthMax: 256,
  /** The maximum length of a number in a document, and its largest exponent. Parsers of other languages fail far above them. */
  numberCharsMax: 2_048,
  numberExponentMax: 9_999,
  /** The maximum size of a bucket's schema, as compact JSON. */
  schemaBytesMax: 32 * 1024,
  /**
   * The most steps for checking a value against its bucket's schema: a base, and more for each character of the value.
   * A step is about one keyword on one part of the value.
   */
  schemaStepsBase: 1_000_000,
  schemaStepsPerChar: 24,
  /**
   * The maximum size of a schema's `pattern`, and of all its patterns together, with repetitions written out: `a{1000}`
   * counts as a thousand.
   */
  patternStatesMax: 10_000,
  schemaPatternStatesMax: 200_000,
  /** The maximum size of a bucket's merge rules, as JSON. */
  mergeRulesBytesMax: 3072,
  /** The maximum number of secondary indexes per bucket. */
  indexesMax: 32,
  /** The maximum number of fields per secondary index. */
  indexPathsMax: 4,
  /** The maximum size of a bucket's index definitions as JSON. */
  indexesBytesMax: 8 * 1024,
  /** The maximum size of a query as JSON. */
  queryBytesMax: 64 * 1024,
  /** The maximum number of conditions in a query's filter. Each value of `$all` and each search term counts as one. */
  filterConditionsMax: 256,
  /** The maximum nesting depth of a filter's operators, such as `$or` and `$elemMatch`. */
  filterDepthMax: 16,
  /** The maximum number of values in all `$in` and `$nin` lists of a filter. */
  filterValuesMax: 1_000,
  /** The maximum number of paths in each of a query's `orderBy`, `fields`, `groupBy` and `sum`. */
  queryPathsMax: 64,
  /** The maximum number of values that one item may have in the unique indexes of its bucket. */
  uniqueValuesMax: 100,
  /**
   * The maximum length of a string in an index query. Documents can contain longer strings, but the index sorts them
   * only by their beginning.
   */
  indexStringBytesMax: 512,
  /** By how much a version's change record may normally exceed the size of its value. */
  changesBytes: 512,
  /**
   * The extra bytes that a version's change record may use, beyond its normal size limit, for what it must record about
   * counters, sets, unresolved conflicts and recent edits of very small fields.
   */
  changesCountedBytesMax: 128 * 1024,
  /** The maximum size of a value and its change record together. Two versions of this size fit into a key's state. */
  changesWithValueBytesMax: 19 * 1024 * 1024,
  /**
   * The encoded size of a version vector above which a coordinator truncates it, by removing old actors that no current
   * version needs.
   */
  vectorBytesMax: 5_000,
  /**
   * A version keeps a deduplication record of about 13 bytes for each increment of a counter in its value (decision
   * 82). Once these records together exceed this size, the next patch drops the records of increments that all owners
   * have received.
   */
  receiptsBytesUsual: 8 * 1024,
  /**
   * The hard limit on the total size of one version's deduplication records for counter increments. A record is
   * normally dropped only when all owners have its increment, so the records pile up while an owner is down. Beyond
   * this size, some are dropped anyway.
   */
  receiptsBytesMax: 144 * 1024,
} as const;

/**
 * All limits, including the shared ones. They are built by a call that is annotated as pure, so that bundlers drop them
 * where they are not used.
 */
export const limits = /* @__PURE__ */ (() =>
  Object.freeze({
    ...sharedLimits,
    /** The highest value that you can configure for `valueBytesMax` and `siblingsBytesMax`. */
    valueBytesCeiling: 16 * 1024 * 1024,
    /** For how many keys of one transaction its coordinator has requests in flight at once. */
    transactionKeysAtOnceMax: 32,
    /**
     * How long a transaction may block another write before that write may abort it. Each further attempt of the
     * transaction gets this much more time, up to `transactionPatienceMaxMs`.
     */
    transactionPatienceMs: 1_000,
    /**
     * The longest that an attempt of a transaction may block another write before that write may abort it, however many
     * attempts came before.
     */
    transactionPatienceMaxMs: 5_000,
    /**
     * When transactions contend for a key, an older one may abort a younger one, which prevents deadlocks. A waiting
     * transaction or write that has not locked any key yet cannot be part of a deadlock. So it counts as this much
     * younger than it is, and lets transactions that began shortly after it finish.
     */
    transactionCourtesyMs: 100,
    /**
     * A coordinator caches recently replaced states, to look up the versions that a writer had read. This is the most
     * cached states of one key that it searches.
     */
    recentStatesSearchedMax: 4_096,
    /**
     * A write is refused if its change record exceeds the size of its value by more than this. Only values with
     * counters come near this limit, because the change record holds their running totals and deduplication records.
     */
    changesBytesBeyondValue: 288 * 1024,
    /**
     * The default retention time of a key's history: its values that were overwritten under last-write-wins, or
     * discarded from a conflict.
     */
    lwwHistoryMs: 24 * 3_600_000,
    /**
     * The maximum number of entries in one key's history of overwritten or discarded values. All conflicting values
     * that one write discards count as one entry.
     */
    overwrittenVersionsMax: 16,
    /** The maximum number of entries from any one minute in a key's history of overwritten or discarded values. */
    overwrittenPerMinuteMax: 8,
    /**
     * The maximum total size of one key's history of overwritten or discarded values. The newest entry can be larger.
     */
    overwrittenKeyBytesMax: 1024 * 1024,
    /**
     * The maximum total size of the history of overwritten or discarded values on one node. In all limits on the
     * history's size, an entry counts as at least 1 KiB.
     */
    overwrittenBytesMax: 128 * 1024 * 1024,
    /** How much a node adds per second, at most, to its history of overwritten or discarded values. */
    overwrittenBytesPerSecond: 256 * 1024,
    /** How long a node remembers a purge, for the members that have missed it. */
    purgeMemoryMs: 30 * 24 * 3_600_000,
    /** The most purges that a node remembers. Beyond that, it forgets those that it has known longest. */
    purgesMax: 50_000,
    /** How often a node gossips that it has new purges, and fetches those of others if it has a history or hints. */
    purgeIntervalMs: 10_000,

    /** Keys with more siblings are counted in a metric. */
    siblingsWarn: 25,
    /** Once a key has this many siblings, a put without a causal context is rejected. */
    siblingsMax: 256,
    /**
     * Once a key's siblings exceed this total size, a put without a causal context is rejected. The largest sibling is
     * not counted, so one more value always fits.
     */
    siblingsBytesMax: 8 * 1024 * 1024,
    /** A client's write is rejected if the key's encoded state, with all its versions and metadata, exceeds this size. */
    stateBytesMax: 40 * 1024 * 1024,
    /** How long a client can safely retry a write with the same idempotency key. */
    operationMemoryMs: 10 * 60_000,
    /**
     * A record may have to stay on disk after a value in it has expired, for example because of its other siblings. The
     * expired value is then removed from the record if it has at least this size, including its change record. A
     * smaller value stays until the whole record is removed, because rewriting the record would free next to nothing.
     */
    emptiedBytesMin: 128,
    /**
     * How long a register keeps a deduplication record: the time for which a client may retry a write
     * (`operationMemoryMs`), plus the most by which two nodes' clocks may differ.
     */
    receiptLifeMs: 11 * 60_000 + 1_000,
    /**
     * The maximum size of the journal of deduplication records if the size of its disk is unknown. Otherwise the
     * journal may take a quarter of the disk.
     */
    journalBytesMax: 384 * 1024 * 1024,
    /**
     * The most deduplication records that a register keeps in its own state. Older ones move to the journal. While the
     * state has all of them, a retry needs no search of the journal. Once some have moved, that benefit is gone, so the
     * state keeps only an eighth of this number, which makes each write smaller.
     *
     * The records of the last round of consensus always stay. Records of rejected operations, as after a failed
     * condition, are counted separately, with the same limit.
     */
    receiptsMax: 256,
    /**
     * A patch's result is kept in the journal if it is no larger than this, so that a retry returns the same result even
     * after later writes.
     */
    patchResultBytesMax: 16 * 1024,
    /** The most operations on one register that are batched into one round of consensus. */
    roundOperationsMax: 128,
    /**
     * Several operations on one register can share a round of consensus. Once their values reach this total size, no
     * further operation joins the round.
     */
    roundBytesMax: 4 * 1024 * 1024,
    /** The maximum number of operations in an HTTP batch. */
    batchOperationsMax: 1_000,
    /** How many operations of one HTTP batch run concurrently. */
    batchOperationsAtOnce: 128,
    /** The maximum size of an HTTP batch request as JSON, and of the values in its response. */
    batchBytesMax: 16 * 1024 * 1024,
    /** How long a table's change stream retains a change. */
    streamRetentionMs: 24 * 3_600_000,
    /** How long a write waits for its change to reach the table's stream before it is acknowledged. */
    streamWaitMs: 200,
    /**
     * The most changes of one key that may wait to be published to its table's stream. Further writes of the key wait.
     */
    outboxChangesMax: 1_024,
    /**
     * The maximum total size of one key's changes that wait to be published to its table's stream. Further writes of
     * the key wait.
     */
    outboxBytesMax: 2 * 1024 * 1024,
    /** The maximum number of changes in one page of a stream. */
    streamPageChangesMax: 1_000,
    /** The maximum total size of the changes in one page of a stream. A single change can be larger. */
    streamPageBytesMax: 1024 * 1024,
    /**
     * How many of the latest changes in a table's stream a node remembers. If one of them is published a second time,
     * the node can skip it without reading the stream's stored pages.
     */
    streamRememberedChangesMax: 32 * 1024,
    /** The maximum number of versions that the condition of one write can list (`If-Match` or `If-None-Match`). */
    conditionVersionsMax: 64,
    /**
     * How long a write to an eventually consistent table waits for a quorum before it settles for one replica. It
     * cannot just rely on the failure detector, because members still seem alive right after a network partition
     * begins.
     */
    quorumWaitMs: 1_000,
    /** The most patches or other functions on one key that are batched into one read and one write. */
    patchesSharedMax: 128,
    /** Once the values in a batch of patches on one key reach this size, no further patch joins the batch. */
    patchRoundBytesMax: 256 * 1024,
    /** A node that is close to its memory limit refuses requests that write, read or merge more bytes than this. */
    largeRequestBytes: 64 * 1024,
    /**
     * Patches and merges of more bytes than this run in a worker process. If there are many siblings, their bytes count
     * several times.
     */
    inlineWorkBytesMax: 64 * 1024,
    /**
     * The number of keys with siblings for which a node remembers whether they merge automatically. Listings report any
     * further keys as unchecked.
     */
    conflictVerdictsMax: 250_000,
    /**
     * The largest state of a key that the conflict inbox sends to a client. The client sends that state back when it
     * resolves the conflict, so the state and the resolved value together must fit into one message.
     */
    shownStateBytesMax: 3_584 * 1024,
    /** A patch or merge is rejected as too large if its worker process needs more time than this. */
    workerTimeoutMs: 60_000,
    /**
     * The maximum size of the description of a merge: the merged value, its conflicts, and what each sibling has
     * changed. A request for a larger one is rejected.
     */
    mergeViewBytesMax: 32 * 1024 * 1024,
    /** How long a worker process may be idle before it is ended. */
    workerIdleMs: 60_000,
    /**
     * A counter's deduplication record may be dropped once all owners have its increment, so a patch sometimes asks all
     * owners for their states. If an owner fails to respond, later patches do not ask again for this long.
     */
    receiptsPauseMs: 2_000,

    /**
     * A node whose clock is off by more than this stops timestamping writes. Timestamps that are further in the future
     * are treated as coming from a faulty clock.
     */
    clockSkewMaxMs: 60_000,
    /**
     * The latest wall time that a node accepts: the year 2200. A clock that shows a later time is treated as showing
     * this time, because timestamps overflow in 2248.
     */
    wallMsMax: 7_258_118_400_000,
    /**
     * After the wall clock has jumped ahead, the data that expired only because of the jump is kept for this long, in
     * case the new time is wrong. A node that seems to have been switched off for longer than this treats that gap as
     * such a jump, unless a running member confirms the time.
     */
    leapHeldMs: 24 * 3_600_000,
    /** Wall clocks that differ by less than this are considered equal. Gossip can't measure differences much more exactly. */
    clocksApartMs: 2_000,
    /**
     * How long a starting node waits to hear what time the other members' clocks show. If it hears from none, it goes
     * by its own clock.
     */
    clockWaitMs: 1_000,
    /**
     * A node runs a periodic timer to detect pauses of its own process, and concludes that it was paused if that timer
     * fires late by more than this. A member that was paused may have missed the deletion of a bucket, which waits only
     * one second for an unresponsive member. This value plus the timer's interval is less than a second, so a member
     * notices any pause that is long enough for that, and catches up.
     */
    pauseMs: 700,
    /**
     * If no pending write becomes durable for this long, the disk is considered stalled, and fallback replicas take over
     * for its node.
     */
    diskStallMs: 2_000,
    /**
     * If the other side of a connection leaves this many bytes of replies unread, no more requests are read from it.
     */
    replyQueueBytesPause: 8 * 1024 * 1024,
    /** If the other side of a connection leaves this many bytes of replies unread, the connection is closed. */
    replyQueueBytesMax: 64 * 1024 * 1024,
    /**
     * The maximum number of inbound connections to a node's peer port, from nodes and clients. Further connections are
     * rejected.
     */
    peerConnectionsMax: 4_096,
    /** The shortest pause before reconnecting to a peer. The pause doubles after each failed attempt. */
    redialMinMs: 25,
    /** The longest pause before reconnecting to a peer, however many attempts have failed. */
    redialMaxMs: 1_000,
    /** How long a request that can no longer succeed waits for pending replies, so that its error reports how many arrived. */
    failureGraceMs: 200,
    /**
     * After a read has responded to its client, how long it waits for the remaining replicas' replies, in order to
     * repair these replicas too.
     */
    readRepairWaitMs: 1_000,
    /** How long a member may take to confirm a read repair. */
    repairAnswerMs: 5_000,
    /**
     * The maximum number of hints that a node stores for hinted handoff. Above it, the node stops acting as a fallback
     * replica.
     */
    hintsMax: 500_000,
    /**
     * The maximum total size of the hints that a node stores for hinted handoff. Above it, the node stops acting as a
     * fallback replica.
     */
    hintBytesMax: 16 * 1024 * 1024 * 1024,
    /**
     * After a write has responded to its client, how long it waits for owners that have not replied before it stores
     * hints for them.
     */
    hintWaitMs: 2_000,
    /** How long a request waits for an owner's reply before it asks a fallback too. */
    fallbackAfterMs: 500,
    /** The most fallbacks that one request may ask. */
    fallbacksMax: 8,
    /**
     * A coordinator normally asks a fallback when an owner is late in confirming a write. But if that owner is still
     * confirming other writes, a large write may just be waiting in its queue. The coordinator then waits up to one
     * millisecond for every this many bytes of the write before it asks a fallback.
     */
    queuedBytesPerMs: 256,
    /** How many hints are delivered to one member at once. */
    handoffsAtOnce: 16,
    /** How long the delivery of one hint may take. */
    handoffTimeoutMs: 5_000,
    /** How long a stopping node continues to deliver hints. */
    handoffStopMs: 2_000,
    /** How often a node tries to deliver its hints. */
    handoffIntervalMs: 10_000,
    /**
     * Once a hint is this old, it no longer waits for the member that missed the write, and may be delivered to any
     * owner of the key.
     */
    hintRedirectAfterMs: 3 * 3_600_000,
    /**
     * Before a former owner or a fallback deletes its copies, it asks the owners to confirm that they have them. This
     * is the most records in one such message.
     */
    verifyRecordsMax: 512,
    /** The lowest value of the adaptive rate limit that all background work of a node shares. */
    backgroundBytesPerSecondMin: 512 * 1024,
    /** The highest value of the adaptive rate limit that all background work of a node shares. */
    backgroundBytesPerSecondMax: 64 * 1024 * 1024,
    /** The step by which the adaptive rate limit of a node's background work rises. */
    backgroundBytesPerSecondStep: 2 * 1024 * 1024,
    /** How many bytes a node's background work may send without a pause, in spite of its rate limit. */
    backgroundBurstBytes: 1024 * 1024,
    /** How often the rate limit of background work is adjusted. */
    backgroundWindowMs: 250,
    /** How often a node compares its hash trees with those of other owners; varied by up to a quarter. */
    antiEntropyIntervalMs: 60_000,
    /**
     * After a member comes back up, how long a node waits before it compares Merkle trees with it, so that hints are
     * delivered first.
     */
    exchangeAfterReturnMs: 2_000,
    /**
     * Anti-entropy compares keys that differ a second time before it repairs them. This is the pause in between, which
     * lets writes in flight arrive.
     */
    exchangePauseMs: 200,
    /** A comparison of Merkle trees is abandoned when the other node has sent nothing for this long. */
    exchangeSilenceMs: 10_000,
    /**
     * The longest random pause before a comparison of Merkle trees is retried, after it failed or found the other node
     * busy.
     */
    exchangeRetryMs: 500,
    /** The most attempts at one comparison of Merkle trees. */
    exchangeTriesMax: 20,
    /** How many differing keys anti-entropy collects before it repairs them. */
    exchangeKeysAtOnce: 1_024,
    /** The approximate size of one Merkle tree node in a message, for the rate limit of background work. */
    exchangeNodeBytes: 160,
    /** The most key hashes in one request of anti-entropy. */
    hashesAtOnce: 16 * 1024,
    /** The most keys that one reply lists when a node pages through another node's keys of a partition. */
    indexEntriesMax: 4_096,
    /**
     * The most bytes in one message with which anti-entropy repairs differing keys. A single larger state is sent
     * alone.
     */
    repairBytesAtOnce: 256 * 1024,
    /** The most keys in one message with which anti-entropy repairs differing keys. */
    repairKeysAtOnce: 128,
    /**
     * The most damaged records that may wait for repair. If there are more, their whole partitions are synced again.
     */
    damagedKeysMax: 65_536,
    /** The repair of one damaged record counts as this many bytes for the rate limit of background work. */
    recordRepairBytes: 4 * 1024,
    /** How long the other owners may take to send their copies of a damaged record. */
    recordRepairAskMs: 5_000,
    /** The shortest pause between attempts to repair a damaged record. It doubles after each attempt. */
    recordRepairRetryMinMs: 1_000,
    /** The longest pause between attempts to repair a damaged record. */
    recordRepairRetryMaxMs: 60_000,
    /**
     * After this many attempts to repair a damaged record, in which another owner's copy was damaged or incomplete too,
     * the readable copies are accepted as all that is left.
     */
    recordRepairRoundsMax: 3,
    /** The maximum number of client requests that a node processes at once. Further requests are rejected. */
    requestsInFlightMax: 4096,
    /**
     * An overloaded node lowers its limit on concurrent client requests, but only during a flood below this number, which
     * is what one client or import sends at once.
     */
    requestsInFlightMin: 512,
    /** How long a client is told to wait after a write was refused for lack of memory. */
    writeRetryMs: 100,

    /** The size at which the log of a large store starts a new segment file. On a small disk, segments are smaller. */
    segmentBytes: 64 * 1024 * 1024,
    /**
     * The size at which the log of a store with little data starts a new segment file. On a small disk, segments are
     * smaller still.
     */
    segmentBytesMin: 16 * 1024 * 1024,
    /**
     * The ratio of the log's size to its live data above which compaction merges segments. It works faster the closer
     * the ratio gets to `storeSpaceMax`.
     */
    storeSpaceTarget: 1.75,
    /** The highest ratio of the log's size to its live data. Writes are delayed so that it is not exceeded. */
    storeSpaceMax: 2,
    /**
     * The storage engine's log may take the disk space of this many segment files of the full size (`segmentBytes`),
     * even if that exceeds the usual ratio to its live data (`storeSpaceMax`). A small store needs this allowance,
     * because compaction must start two segments below the limit: one for its copies, and one for the writes in the
     * meantime. The allowance does not apply when the disk is nearly full.
     */
    storeSegmentsLeast: 4,
    /** How fast compaction copies data while the disk has enough space. */
    mergeBytesPerSecond: 16 * 1024 * 1024,
    /** How many bytes compaction copies without a pause. */
    mergeSliceBytes: 128 * 1024,
    /** How many damaged segment files of its log the storage engine keeps for inspection. */
    quarantinedSegmentsMax: 4,

    /** The *scrub* reads all records in the background to find damage. It pauses after this many records. */
    scrubRecordsAtOnce: 64,
    /** The scrub (the background check of all records) pauses after it has read this many bytes. */
    scrubBytesAtOnce: 256 * 1024,
    /**
     * The length of each pause of the scrub (the background check of all records). It results in about 2,500 records of
     * 1 KiB a second.
     */
    scrubPauseMs: 25,
    /** About how often the scrub (the background check for damage) passes over all records. */
    scrubIntervalMs: 24 * 60 * 60_000,
    /**
     * How long after startup the scrub (the background check of all records) waits, to leave the disk to the first
     * requests.
     */
    scrubDelayMs: 30_000,

    /** How many partitions one member moves to other owners at once. While a partition moves, its writes go to two sets of owners. */
    partitionsChangingMax: 256,
    /** How often a node looks for tombstones to garbage collect. */
    reapIntervalMs: 10_000,
    /** The most tombstones of one partition that are garbage collected in one batch. */
    reapBatchMax: 1_024,
    /** How long other members may take to respond in each step of garbage collecting tombstones. */
    reapStepMs: 5_000,
    /** How long a restarted node waits for other members to confirm that its data directory is not an old copy. */
    cloneCheckMs: 3_000,
    /**
     * After its data has changed, a node increments a durable counter (a *tick*) and sends it to other members, so that
     * they can recognize an old copy of its data directory. This is the shortest time between two ticks.
     */
    tickIntervalMs: 100,
    /**
     * A node stores a counter (a *tick*), by which other members recognize an old copy of its data directory. To save
     * an fsync, a new tick waits to go to disk together with the next write of data. The timeout of that wait is a
     * multiple of the time that the last tick took to write, but at least this long.
     */
    tickFlushWaitMs: 20,
    /**
     * To how many members a node sends each *tick*, the counter by which they recognize an old copy of its data
     * directory.
     */
    tickWitnessesMax: 4,
    /**
     * How long a node waits for another member to store its *tick*: the counter by which that member can later
     * recognize an old copy of the node's data directory.
     */
    tickAskMs: 2_000,
    /**
     * The risk report warns about owners whose Merkle trees were not compared for this many intervals of anti-entropy.
     */
    comparedStaleRounds: 10,
    /**
     * The risk report warns about a tombstone that has waited this long for garbage collection. That is longer than it
     * must stay for retries.
     */
    tombstoneOldMs: 15 * 60_000,
    /** How long the risk report shows a fault whose cause is gone. */
    faultShownMs: 3_600_000,
    /**
     * How long a message may still arrive after its sender has stopped waiting for the reply. It is twice
     * `stallTimeoutMs`, the time for which a connection may stall.
     */
    messageLifeMs: 20_000,

    /** The time between rounds of gossip. */
    gossipIntervalMs: 1_000,
    /** The maximum size of a gossip message. */
    gossipMessageBytesMax: 16 * 1024,
    /** How many members a round of gossip reaches. */
    gossipFanout: 3,
    /**
     * From this many live members on, a gossip round contacts one peer fewer. Messages are longer in a large cluster,
     * and this keeps the cost for an idle member about the same.
     */
    gossipManyMembers: 16,
    /**
     * On average once in this many gossip rounds, a member requests all of its peer's own entries, and not only new
     * ones. That corrects entries which were relayed falsely.
     */
    gossipCheckRounds: 8,
    /** The maximum size of a gossiped entry's key, which is printable ASCII. */
    gossipKeyBytesMax: 255,
    /** The maximum size of a gossiped entry's value. Together with its key, it must fit in half a gossip message. */
    gossipValueBytesMax: 4 * 1024,
    /**
     * The maximum number of buckets with their own settings. The settings are gossiped to every node and stored there.
     */
    bucketsConfiguredMax: 4_096,
    /** The maximum number of valid access tokens in a cluster. Each is gossiped to every node and stored there. */
    tokensMax: 4_096,
    /**
     * The most entries that one node may publish by gossip. That is more than one for each partition of the largest
     * ring.
     */
    gossipEntriesMax: 128 * 1024,
    /** The maximum total size of the entries that one node publishes by gossip. */
    gossipOriginBytesMax: 8 * 1024 * 1024,
    /** The most members, counted by instance ID, whose gossiped entries a node stores. */
    gossipOriginsMax: 4_096,
    /**
     * Each member gossips how many times it has been started. Such a count is rejected as false if it exceeds the
     * number of seconds since 1970 by more than this. Real counts can be that high, because a member whose data
     * directory was restored or reinstated continues counting from the wall clock.
     */
    bootsAheadMax: 16 * 1024 * 1024,
    /** The most old owners, and the most new owners, that a valid assignment of a partition may name. */
    ownersMax: 16,
    /** The highest epoch that a valid assignment of a partition may have. */
    assignmentEpochMax: 2 ** 40,
    /** A received assignment is rejected as false if its epoch is more than this ahead of the known one. */
    epochStepsAheadMax: 1024 * 1024,
    /** How many partitions a ring has at most. */
    partitionsMax: 65_536,
    /**
     * A restarting member tells the others about those of its earlier starts that no other member has confirmed yet.
     * They need this list to recognize an old copy of its data directory. This is the most starts in the list.
     */
    startsMax: 16,
    /**
     * How many of the node's latest starts its data directory records. With these, the node can tell its own earlier
     * starts from those of a process that runs on a copy of the directory.
     */
    startHistoryMax: 1_000,
    /** How many earlier addresses of the cluster's members a data directory remembers. */
    formerAddressesMax: 256,
    /**
     * In the handshake of a connection, a node lists the last start that it knows of each member, so that copies of
     * data directories can be recognized. This is the most members in that list.
     */
    greetingMarksMax: 64,
    /**
     * A second process that claims to be the same member is refused while the first one still has open connections,
     * unless the first has sent no heartbeat for this long.
     */
    placeKeptMs: 15_000,
    /** How many heartbeat intervals of each member the failure detector remembers. */
    heartbeatSamplesMax: 64,
    /** Within about this time, a silent node is reported as suspect. */
    suspectAfterMs: 5_000,
    /** Within about this time, a silent node is reported as down. */
    downAfterMs: 15_000,
    /** How many pages of listings, such as lists of keys, a node assembles at once for its clients. */
    pagesAtOnceMax: 4,
    /** How many requests for pages of listings may wait at a node while it assembles other pages. */
    pagesWaitingMax: 64,
    /** A page of a range, scan or index query ends with the item that brings it to this size. */
    pageBytesMax: 4 * 1024 * 1024,
    /** A page of a find or a bulk change ends after it has examined this many items, however few of them match. */
    examinedMax: 10_000,
    /** The most items that one step of a bulk change writes for a grant, and counts for against its user's limits. */
    grantStepItems: 16,
    /** How long the idempotency key of a bulk change is remembered. */
    bulkMemoryMs: 30 * 24 * 3_600_000,
    /** The maximum size of a bound in a range query or an index query, including its key. */
    boundBytesMax: 64 * 1024,
    /**
     * The total size of one document's entries in one index. A `*` in the index's path gives an entry for each distinct
     * element, and each entry repeats the document's key. Queries do not find the elements beyond the limit.
     */
    indexDocumentBytesMax: 16 * 1024 * 1024,
    /**
     * The status report of a secondary index says, for each of the index's paths, how many documents have a value
     * there. It counts them in a sample of at most this many documents.
     */
    indexSampleMax: 1_000,
    /** The maximum number of segments in a parallel scan. */
    segmentsMax: 1_000_000,
    /**
     * How long a client is told to wait before it retries a read that failed because a sorted index or a secondary
     * index was still being built.
     */
    sortingRetryMs: 1_000,

    /**
     * The fraction of a node's limits on connections and watches that a single end user, as named by a grant, may take.
     */
    userShare: 1 / 4,
    /**
     * How many reads of one user of a grant run on a node at once, and how many writes. Further ones wait, within their
     * timeout.
     */
    userRequestsMax: 64,
    /**
     * Limits the total cost of the requests that one end user, as named by a grant, has running on a node while other
     * users are active there. One small read costs 1.
     */
    userWeightMax: 16,
    /**
     * Limits the total cost of the requests that one end user, as named by a grant, has running on a node while no
     * other user is active there. One small read costs 1.
     */
    loneUserWeightMax: 256,

    /** The maximum number of watchers per node. */
    watchersMax: 20_000,
    /** The maximum number of watched buckets. */
    watchedBucketsMax: 1_024,
    /**
     * How long nodes keep recording a bucket's changes after its last watcher disconnects. A watcher that is away for
     * longer receives a reset.
     */
    watchKeptMs: 10 * 60_000,

    /** The maximum size of an HTTP request line and its headers. */
    httpHeaderBytesMax: 32 * 1024,
    /** The maximum size of an HTTP body with settings, such as those of a bucket or a link. */
    httpDocumentBytesMax: 64 * 1024,
    /** The maximum number of open HTTP connections per node. */
    httpConnectionsMax: 10_000,
    /** The maximum number of open console pages per node. Each receives live data over its own connection. */
    httpEventStreamsMax: 100,
    /**
     * The maximum number of HTTP watchers per node; lower with a small `--memory`. Their connections are never closed to
     * make room, so this limit leaves connections for other requests.
     */
    httpWatchersMax: 2_000,
    /**
     * HTTP bodies larger than `valueBytesMax` wait in a queue until there is memory to process them. This is the
     * longest wait. The request's own timeout starts afterwards, and the two together are shorter than the time for
     * which the `kvorum` command waits for a response.
     */
    httpBodyWaitMs: 20_000,
    /** The most pipelined requests that an HTTP connection may send while an earlier one has no response yet. */
    httpPipelinedMax: 1_024,
    /** The time allowed for receiving an HTTP request's headers. */
    httpHeadTimeoutMs: 20_000,
    /** The time allowed for receiving a whole HTTP request. */
    httpReceiveTimeoutMs: 120_000,
    /** An idle HTTP connection is closed after this time. */
    httpIdleTimeoutMs: 65_000,
    /**
     * If an HTTP request gets its response before its whole body has arrived, the rest is read and discarded. The
     * connection is closed if the rest exceeds this many bytes.
     */
    httpLingerBytesMax: 64 * 1024 * 1024,
    /**
     * While a node discards the rest of an HTTP request to which it has already responded, it closes the connection if
     * nothing arrives for this long.
     */
    httpLingerIdleMs: 2_000,
    /** How long a stopping node waits for requests in progress. */
    httpStopGraceMs: 10_000,

    /** The maximum size of a WebSocket message to or from a client. */
    webClientPieceBytesMax: 64 * 1024,
    /** How often a node pings a client's WebSocket, so that proxies keep it open. */
    webClientPingMs: 10_000,
    /** How long a WebSocket client can go without sending anything, even a pong, or without reading. */
    webClientSilenceMs: 20_000,
    /** A WebSocket client must complete its handshake within this time. */
    webClientWaitMs: 10_000,
    /**
     * While a WebSocket client is sending a request, it must send this many more bytes within each period of
     * `webClientWaitMs`.
     */
    webClientProgressBytes: 8 * 1024,
    /**
     * A client's WebSocket is closed after this time without a request. It is more than a minute because timers in a
     * hidden browser tab run only once a minute.
     */
    webClientIdleMs: 90_000,
    /** When a client's WebSocket is being closed, how long the last messages may take to reach the client. */
    webClientLingerMs: 3_000,
  } as const))();
