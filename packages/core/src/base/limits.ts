/**
 * All limits of Kvorum but those that follow `--memory` (memory-shares.ts).
 * Names end with their unit. Limits that refuse data apply to clients' requests only: repair
 * never drops data because of a limit. Each comment describes the lines below it. Those of the limits that
 * docs/src/reference.ts names appear in docs/reference/limits.md.
 */

/** Those that clients need as well. They stand apart so that a bundle of the client does not contain the others. */
export const sharedLimits = {
  /** The maximum length of a bucket name. */
  bucketBytesMax: 64,
  /** The maximum length of a key, in UTF-8. */
  keyBytesMax: 1024,
  /**
   * The maximum length of a key in an ordered bucket, and of a sort key. Both are large enough for DynamoDB's binary
   * keys, which are stored as hex digits.
   */
  orderedKeyBytesMax: 4096,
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
  /**
   * The maximum number of operations in a transaction, each on a different key, and the maximum total size of the
   * values it writes. The same size limit applies separately to the values it reads.
   */
  transactionKeysMax: 100,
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
   * The number of chains in one lifetime of a key, and of runs of equal counters among them, at which its coordinator
   * starts a new lifetime.
   */
  chainsMax: 65_536,
  chainRunsMax: 256,

  /** Large enough for a key's merged state after three owners accepted writes without hearing from each other. */
  frameBytesMax: 128 * 1024 * 1024,
  /**
   * The bytes waiting to be sent to one peer above which it accepts no more. A single larger frame may be sent when
   * nothing else waits.
   */
  peerQueueBytesMax: 64 * 1024 * 1024,
  /** Frames that arrive before the greeting was accepted. The longest grant fits. The low limit keeps them from filling a node's memory. */
  helloBytesMax: 9 * 1024,
  /** Frames between members that carry no list and no value, and those that carry a list of keys or partitions. */
  smallFrameBytesMax: 32 * 1024,
  listFrameBytesMax: 4 * 1024 * 1024,
  /** A frame from a client. It holds the values of the largest transaction, and its keys at their longest. */
  clientFrameBytesMax: (4 * 1024 + 768) * 1024,
  /**
   * How many items a list in a message has at most: one for each partition of the largest ring. Then, how many buckets a member names at once, how many values a
   * client writes with one message, and how many writers of a key in conflict are named.
   */
  listItemsMax: 65_536,
  inventoryMax: 1024 * 1024,
  putsAtOnceMax: 1_024,
  writersNamedMax: 64,
  /**
   * How long the other side of a connection may take to accept it, to greet, to read any of what was sent, to send
   * anything, and to close.
   */
  dialTimeoutMs: 1_000,
  helloTimeoutMs: 5_000,
  stallTimeoutMs: 10_000,
  idleTimeoutMs: 5 * 60_000,
  lingerMs: 1_000,
  /** A read or write waits at most this long for a node to begin with it. */
  requestWaitMs: 300,
  /** The default request timeout, and the longest timeout that a request can set. */
  requestTimeoutMs: 5_000,
  requestTimeoutMaxMs: 120_000,
  /** For how long a backup with members of 0.2.0 can hold back commits, streams and changes of tables. Less than a request's time, so that held transactions still commit. */
  backupPauseMs: 3_000,
  /** How long a member may take for each of the three rounds with which a backup begins. A slower one is left out of that attempt. */
  backupCutRoundMs: 8_000,
  /** For so many backups at once a member keeps a snapshot that is not fetched yet. */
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
  /** How many bytes of values these requests may have in flight. Writes begin with a quarter, and send less while their answers are delayed. */
  clientBatchBytesMax: 8 * 1024 * 1024,
  /** How many keys a session remembers. It evicts the least recently used key first. */
  clientSessionKeysMax: 10_000,
  /** Keys whose last write a client remembers, so that its next put replaces it. */
  clientOwnWritesMax: 10_000,
  /** Items that the error of a list names as unreadable. Each has an error of its own, which may hold its siblings. */
  clientUnreadableMax: 100,
  /**
   * Bytes that the clients of a process together keep of what contexts stand for, so that a put with one says what it changed. Half is
   * for reads, 30 % for writes, and 20 % for repeated saves and shared updates. Each share forgets its older half when it is full.
   */
  clientMemoryBytes: 40 * 1024 * 1024,
  /** The most items that `editAll` holds in memory, and their stored size. */
  listEditorItemsMax: 10_000,
  listEditorBytesMax: 32 * 1024 * 1024,

  /** The default and the maximum number of keys in one page of a listing. */
  listLimitDefault: 1_000,
  listLimitMax: 10_000,
  /** How many keys one request for previews may name, and how much of each value it shows. */
  previewKeysMax: 100,
  previewBytesMax: 240,
  /** How far the clock of a server that signs grants may be ahead. */
  grantClockAheadMs: 30_000,
  /** How long a watcher's request waits for a change, before it is answered with an empty page. */
  watchWaitMs: 5_000,
  /** The maximum nesting depth of JSON that Kvorum imports, compares or merges. A plain put stores any bytes. */
  jsonDepthMax: 256,
  /** The maximum size of a bucket's merge rules, as JSON. */
  mergeRulesBytesMax: 3072,
  /**
   * The maximum number of secondary indexes per bucket, the maximum number of fields per index, and the maximum size
   * of a bucket's index definitions as JSON.
   */
  indexesMax: 8,
  indexPathsMax: 4,
  indexesBytesMax: 600,
  /**
   * The maximum length of a string in an index query. Documents can contain longer strings, but the index sorts them
   * only by their beginning.
   */
  indexStringBytesMax: 512,
  /** A change record takes the size of its value and the first. Counters, sets, open questions and recent edits of tiny fields may add the second. */
  changesBytes: 512,
  changesCountedBytesMax: 128 * 1024,
  /** A value and its record together, so that two of the largest fit into a key's state. */
  changesWithValueBytesMax: 19 * 1024 * 1024,
  /** The encoded size of a version vector above which a coordinator removes actors that write no more. */
  vectorBytesMax: 5_000,
  /**
   * The receipts of increments in one version (decision 82), about 13 bytes each. Above the first size, a patch drops
   * those that all owners have. While an owner is away they grow up to the second.
   */
  receiptsBytesUsual: 8 * 1024,
  receiptsBytesMax: 144 * 1024,
} as const;

/** All limits. They are the result of a marked call so that bundlers leave them out where they are not used. */
export const limits = /* @__PURE__ */ (() =>
  Object.freeze({
    ...sharedLimits,
    /** The highest value that you can configure for `valueBytesMax` and `siblingsBytesMax`. */
    valueBytesCeiling: 16 * 1024 * 1024,
    /** How many keys of one transaction its coordinator asks at once. */
    transactionKeysAtOnceMax: 32,
    /** After this time, a write that a transaction blocks aborts it. Each further attempt of the transaction gets as much more, up to the second. */
    transactionPatienceMs: 1_000,
    transactionPatienceMaxMs: 5_000,
    /** A waiter that holds no key aborts only the transactions that began at least this much later. */
    transactionCourtesyMs: 100,
    /** Among how many replaced states of a key a coordinator looks for what a writer had read. */
    recentStatesSearchedMax: 4_096,
    /** By how much a write's change record may be larger than its value. Only counters come near it, with their totals and receipts. */
    changesBytesBeyondValue: 288 * 1024,
    /**
     * Limits on the history of overwritten values in last-write-wins buckets, and of discarded conflicting values. In
     * order: the default retention time, the entries per key, the entries per key from any one minute, the total size
     * per key (the newest entry can be larger), the total size per node, and the size that a node adds per second. All
     * conflicting values that one write discards count as one entry, and each entry counts as at least 1 KiB.
     */
    lwwHistoryMs: 24 * 3_600_000,
    overwrittenVersionsMax: 16,
    overwrittenPerMinuteMax: 8,
    overwrittenKeyBytesMax: 1024 * 1024,
    overwrittenBytesMax: 128 * 1024 * 1024,
    overwrittenBytesPerSecond: 256 * 1024,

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
    /** A smaller expired value, with its change record, stays until its record goes. Rewriting that would free next to nothing. */
    emptiedBytesMin: 128,
    /** A register keeps a receipt for `operationMemoryMs`, and as much longer as two clocks may differ. */
    receiptLifeMs: 11 * 60_000 + 1_000,
    /** The journal of receipts may take a quarter of its disk, and this much if the disk does not tell its size. */
    journalBytesMax: 384 * 1024 * 1024,
    /** How many receipts a register's state carries before some go to the journal; from then on an eighth, or those of its last round. As many again may be of refused retries. */
    receiptsMax: 256,
    /**
     * A patch's result is kept in the journal if it is no larger than this, so that a retry returns the same result even
     * after later writes.
     */
    patchResultBytesMax: 16 * 1024,
    /** How many operations on one register share a round, and after how many bytes of values no further one joins them. */
    roundOperationsMax: 128,
    roundBytesMax: 4 * 1024 * 1024,
    /** The maximum number of operations in an HTTP batch, and how many of them run concurrently. */
    batchOperationsMax: 1_000,
    batchOperationsAtOnce: 128,
    /** The maximum size of a batch as JSON, and of the values in its response. */
    batchBytesMax: 16 * 1024 * 1024,
    /**
     * How long a stream retains a change, and how long a write waits for its change to reach the stream before it is
     * acknowledged.
     */
    streamRetentionMs: 24 * 3_600_000,
    streamWaitMs: 200,
    /** With so many changes of one key, or bytes of them, that are not in its stream yet, further writes of the key wait. */
    outboxChangesMax: 1_024,
    outboxBytesMax: 2 * 1024 * 1024,
    /** The maximum number of changes in one page of a stream, and their total size. A single change can be larger. */
    streamPageChangesMax: 1_000,
    streamPageBytesMax: 1024 * 1024,
    /** How many of a stream's last changes a node remembers, to skip repeats without reading pages. */
    streamRememberedChangesMax: 32 * 1024,
    /** The maximum number of versions in a condition. */
    conditionVersionsMax: 64,
    /** How long an available table waits for a quorum before one replica will do. Members that were just cut off still seem alive. */
    quorumWaitMs: 1_000,
    /** How many patches or other functions of one key share a read and a write, and after how many bytes of values no further one joins them. */
    patchesSharedMax: 128,
    patchRoundBytesMax: 256 * 1024,
    /** A node that is close to its memory limit refuses requests that write, read or merge more bytes. */
    largeRequestBytes: 64 * 1024,
    /** Patches and merges of more bytes run in a worker process. Many siblings count as more than their size. */
    inlineWorkBytesMax: 64 * 1024,
    /**
     * The number of keys with siblings for which a node remembers whether they merge automatically. Listings report any
     * further keys as unchecked.
     */
    conflictVerdictsMax: 250_000,
    /** The inbox sends a key's state up to this size, so that a decision can return it. With a value, it fits a frame. */
    shownStateBytesMax: 3_584 * 1024,
    /**
     * A patch or merge is rejected as too large if its worker process needs more time than this, or if its merge view
     * exceeds this size.
     */
    workerTimeoutMs: 60_000,
    mergeViewBytesMax: 32 * 1024 * 1024,
    /** How long an idle worker process stays. */
    workerIdleMs: 60_000,
    /** After an owner has failed to show its state, patches do not ask all owners for this long. */
    receiptsPauseMs: 2_000,

    /**
     * A node whose clock is off by more than this stops timestamping writes. Timestamps that are further in the future
     * are treated as coming from a faulty clock.
     */
    clockSkewMaxMs: 60_000,
    /** The year 2200. Stamps end in 2248; a clock that shows a later time than this is treated as showing this time. */
    wallMsMax: 7_258_118_400_000,
    /**
     * After the clock jumped ahead, or was wrong, by more than this, nothing expires or is reaped for this long: the new
     * time may be wrong.
     */
    leapHeldMs: 24 * 3_600_000,
    /** Wall clocks that differ by less than this are considered equal. Gossip can't measure differences much more exactly. */
    clocksApartMs: 2_000,
    /** How long a starting node waits for the other members' clocks. */
    clockWaitMs: 1_000,
    /**
     * If a timer is later than this, the process was paused. With the timer's own length, that is less than the second for which
     * the deletion of a bucket waits for a silent member.
     */
    pauseMs: 700,
    /**
     * If no pending write becomes durable for this long, the disk is considered stalled, and fallback replicas take over
     * for its node.
     */
    diskStallMs: 2_000,
    /**
     * Replies that the other side of a connection has not read: above the first limit no more requests are read from it,
     * above the second it is closed.
     */
    replyQueueBytesPause: 8 * 1024 * 1024,
    replyQueueBytesMax: 64 * 1024 * 1024,
    /**
     * The maximum number of inbound connections to a node's peer port, from nodes and clients. Further connections are
     * rejected.
     */
    peerConnectionsMax: 4_096,
    /** The pause after a failed attempt to connect; doubled after each further one. */
    redialMinMs: 25,
    redialMaxMs: 1_000,
    /** How long a request that can no longer succeed waits for pending replies, so that its error reports how many arrived. */
    failureGraceMs: 200,
    /** How long an answered read waits for the remaining replies in order to repair these members too. */
    readRepairWaitMs: 1_000,
    /** How long a member may take to confirm a read repair. */
    repairAnswerMs: 5_000,
    /**
     * The maximum number of hints that a node stores for hinted handoff, and their total size. Above either limit, the
     * node stops acting as a fallback replica.
     */
    hintsMax: 500_000,
    hintBytesMax: 16 * 1024 * 1024 * 1024,
    /** How long an answered write waits for owners that have not replied, before it stores hints for them. */
    hintWaitMs: 2_000,
    /** How long an owner may be silent before a fallback is asked too, and how many fallbacks one request may ask. */
    fallbackAfterMs: 500,
    fallbacksMax: 8,
    /** While an owner confirms other writes, a large one waits for it a millisecond for each so many bytes before a fallback is asked. */
    queuedBytesPerMs: 256,
    /**
     * How many hints are handed over to one member at once, how long each may take, and how long a stopping node
     * continues to hand over.
     */
    handoffsAtOnce: 16,
    handoffTimeoutMs: 5_000,
    handoffStopMs: 2_000,
    /** How often hints are tried, and after how long any owner may take one. */
    handoffIntervalMs: 10_000,
    hintRedirectAfterMs: 3 * 3_600_000,
    /** How many copies a member may ask an owner to confirm in one message, before it deletes its own. */
    verifyRecordsMax: 512,
    /**
     * All background work together: the lowest and highest speed, the step by which it rises, and the bytes that may be
     * sent without a pause.
     */
    backgroundBytesPerSecondMin: 512 * 1024,
    backgroundBytesPerSecondMax: 64 * 1024 * 1024,
    backgroundBytesPerSecondStep: 2 * 1024 * 1024,
    backgroundBurstBytes: 1024 * 1024,
    /** How often that speed is adjusted. */
    backgroundWindowMs: 250,
    /** How often a node compares its hash trees with those of other owners; varied by up to a quarter. */
    antiEntropyIntervalMs: 60_000,
    /** How long a node waits with a comparison after a member returned, so that hints are handed over first. */
    exchangeAfterReturnMs: 2_000,
    /** The time between the two comparisons of keys that differ, in which writes in flight arrive. */
    exchangePauseMs: 200,
    /** An exchange ends when the other side was silent for this long. */
    exchangeSilenceMs: 10_000,
    /** The longest pause before an exchange is tried again that failed or found the other side busy, and the number of attempts. */
    exchangeRetryMs: 500,
    exchangeTriesMax: 20,
    /** How many differing keys are collected before they are repaired, and the approximate size of a tree's node in a message. */
    exchangeKeysAtOnce: 1_024,
    exchangeNodeBytes: 160,
    /** How many keys one request may name by their hashes, and how many entries of an index one reply contains. */
    hashesAtOnce: 16 * 1024,
    indexEntriesMax: 4_096,
    /** How many bytes and keys one repair message contains. A single larger state is sent alone. */
    repairBytesAtOnce: 256 * 1024,
    repairKeysAtOnce: 128,
    /**
     * How many damaged records may wait for repair; if there are more, their partitions are synced anew. Each repair
     * counts as this many bytes of background work, and other owners get this long to answer.
     */
    damagedKeysMax: 65_536,
    recordRepairBytes: 4 * 1024,
    recordRepairAskMs: 5_000,
    /** The pause before the next attempt to repair a record; doubled after each attempt. */
    recordRepairRetryMinMs: 1_000,
    recordRepairRetryMaxMs: 60_000,
    /**
     * After this many attempts in which some owner's copy was damaged or incomplete too, the readable copies are accepted
     * as all that is left.
     */
    recordRepairRoundsMax: 3,
    /** The maximum number of client requests that a node processes at once. Further requests are rejected. */
    requestsInFlightMax: 4096,
    /**
     * A node with more work than time accepts fewer, but never less than this: what one client or import sends at once.
     */
    requestsInFlightMin: 512,
    /** How long a client is told to wait after a write was refused for lack of memory. */
    writeRetryMs: 100,

    /** The size at which the log starts a new segment: in a large store, and in a small one. Less on a small disk. */
    segmentBytes: 64 * 1024 * 1024,
    segmentBytesMin: 16 * 1024 * 1024,
    /**
     * The log's size in relation to its live data. Above the first value segments are merged, faster the closer it gets
     * to the second; writes are delayed before it exceeds the second.
     */
    storeSpaceTarget: 1.75,
    storeSpaceMax: 2,
    /**
     * A log of up to this many large segments may exceed that relation: one segment is being written, one is the target of a
     * merge, and one is about to be deleted.
     */
    storeSegmentsLeast: 4,
    /** How fast merging copies while there is enough space, and how much it copies without a pause. */
    mergeBytesPerSecond: 16 * 1024 * 1024,
    mergeSliceBytes: 128 * 1024,
    /** How many damaged segments are kept for inspection. */
    quarantinedSegmentsMax: 4,

    /** The scrub reads this much and then pauses: about 2,500 records of 1 KiB a second. It reads all records about once a day. */
    scrubRecordsAtOnce: 64,
    scrubBytesAtOnce: 256 * 1024,
    scrubPauseMs: 25,
    scrubIntervalMs: 24 * 60 * 60_000,
    /** For how long after a start the scrub leaves the disk to the first requests. */
    scrubDelayMs: 30_000,

    /** How many partitions one member moves to other owners at once. While a partition moves, its writes go to two sets of owners. */
    partitionsChangingMax: 256,
    /**
     * How often a node looks for tombstones to reap, how many of one partition it handles at once, and how long other
     * members may take for each step.
     */
    reapIntervalMs: 10_000,
    reapBatchMax: 1_024,
    reapStepMs: 5_000,
    /** How long a restarted node waits for other members to confirm that its data folder is not an old copy. */
    cloneCheckMs: 3_000,
    /**
     * The least time between two ticks of a node, how long a tick at least waits for a flush to share, how many members
     * get it, and how long they may take to store it.
     */
    tickIntervalMs: 100,
    tickFlushWaitMs: 20,
    tickWitnessesMax: 4,
    tickAskMs: 2_000,
    /**
     * When the risk report names owners that were not compared (in rounds of anti-entropy) and tombstones that wait for
     * longer than retries explain.
     */
    comparedStaleRounds: 10,
    tombstoneOldMs: 15 * 60_000,
    /** How long the risk report shows a fault whose cause is gone. */
    faultShownMs: 3_600_000,
    /** How long after its sender gave it up a message may still arrive: twice as long as a connection may stall. */
    messageLifeMs: 20_000,

    /** The time between rounds of gossip, the size of a message, and how many members a round reaches. */
    gossipIntervalMs: 1_000,
    gossipMessageBytesMax: 16 * 1024,
    gossipFanout: 3,
    /** From this many live members on, a round reaches one fewer: its messages are longer, and an idle member shall not cost much more. */
    gossipManyMembers: 16,
    /** In one of so many rounds, a member gets all that the other one publishes, and not only what is new. */
    gossipCheckRounds: 8,
    /** Keys of gossiped entries are printable ASCII. Key and value together must fit in half a message. */
    gossipKeyBytesMax: 255,
    gossipValueBytesMax: 4 * 1024,
    /**
     * The maximum number of buckets with their own settings. The settings are gossiped to every node and stored there.
     */
    bucketsConfiguredMax: 4_096,
    /** The maximum number of valid tokens. Each is gossiped to every node and stored there. */
    tokensMax: 4_096,
    /** How many entries one node gossips: more than one assignment for each partition of the largest ring. */
    gossipEntriesMax: 128 * 1024,
    /** The size of all that one node gossips, and the number of instances of which a node stores what they gossip. */
    gossipOriginBytesMax: 8 * 1024 * 1024,
    gossipOriginsMax: 4_096,
    /** How many starts beyond one for each second since 1970 are believed: reinstated and restored members skip numbers. */
    bootsAheadMax: 16 * 1024 * 1024,
    /** Assignments of partitions: how many owners a set has, the last epoch, and how far the next one known may be ahead. */
    ownersMax: 16,
    assignmentEpochMax: 2 ** 40,
    epochStepsAheadMax: 1024 * 1024,
    /** How many partitions a ring has at most. */
    partitionsMax: 65_536,
    /** How many earlier starts a member names that no other has confirmed. */
    startsMax: 16,
    /** For how many starts a data folder can tell its own from those of a copy. */
    startHistoryMax: 1_000,
    /** How many earlier addresses of its members a data folder remembers. */
    formerAddressesMax: 256,
    /** Of how many members a greeting names the last start. */
    greetingMarksMax: 64,
    /** How long a silent process whose connections are open keeps its place against another process of the same member. */
    placeKeptMs: 15_000,
    /** How many heartbeat intervals of each member the failure detector remembers. */
    heartbeatSamplesMax: 64,
    /** Within about this time, a silent node is reported as suspect, and then as down. */
    suspectAfterMs: 5_000,
    downAfterMs: 15_000,
    /** How many pages of lists a node collects at once for its clients, and how many more may wait. */
    pagesAtOnceMax: 4,
    pagesWaitingMax: 64,
    /** A page of a range, scan or index query ends with the item that brings it to this size. */
    pageBytesMax: 4 * 1024 * 1024,
    /** A bound of a range or of an index query, with its key. */
    boundBytesMax: 64 * 1024,
    /** How many distinct elements of an array, or fields of an object, a `*` indexes per document. Queries do not find the remaining ones. */
    indexElementsMax: 256,
    /** How many documents the status of an index reads to count those that have each of its paths. */
    indexSampleMax: 1_000,
    /** The maximum number of segments in a parallel scan. */
    segmentsMax: 1_000_000,
    /** When a read may be repeated that has failed because a collection was still being sorted, or an index built. */
    sortingRetryMs: 1_000,

    /** The part of a node's connections and watches that the user of a grant can have. */
    userShare: 1 / 4,
    /** How many reads of one user run on a node at once, and how many writes. Further ones wait, within their timeout. */
    userRequestsMax: 64,
    /** How much work these may be, counted in small reads: beside other users, and if no other user is at the node. */
    userWeightMax: 16,
    loneUserWeightMax: 256,

    /** The maximum number of watchers per node, and of watched buckets. */
    watchersMax: 20_000,
    watchedBucketsMax: 1_024,
    /**
     * How long nodes keep recording a bucket's changes after its last watcher disconnects. A watcher that is away for
     * longer receives a reset.
     */
    watchKeptMs: 10 * 60_000,

    /** The maximum size of an HTTP request line and its headers. */
    httpHeaderBytesMax: 32 * 1024,
    /** The size of a configuration sent over HTTP. */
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
    /** How long a body above `valueBytesMax` waits for its turn. With the request's own time, which begins then, it is less than the command line waits for an answer. */
    httpBodyWaitMs: 20_000,
    /** Requests that a connection may send ahead of the one that it has no answer to yet. */
    httpPipelinedMax: 1_024,
    /** The time allowed for receiving a request's headers, and for receiving the whole request. */
    httpHeadTimeoutMs: 20_000,
    httpReceiveTimeoutMs: 120_000,
    /** An idle HTTP connection is closed after this time. */
    httpIdleTimeoutMs: 65_000,
    /**
     * If a request is answered before its whole body arrived: how much of the rest is read and discarded, and how long a
     * pause may be, before the connection is closed.
     */
    httpLingerBytesMax: 64 * 1024 * 1024,
    httpLingerIdleMs: 2_000,
    /** How long a stopping node waits for requests in progress. */
    httpStopGraceMs: 10_000,

    /** The maximum size of a WebSocket message to or from a client. */
    webClientPieceBytesMax: 64 * 1024,
    /** How often a node pings a client's WebSocket, so that proxies keep it open. */
    webClientPingMs: 10_000,
    /** How long a WebSocket client can go without sending anything, even a pong, or without reading. */
    webClientSilenceMs: 20_000,
    /**
     * How long a WebSocket client can take to complete its handshake, or to send this many more bytes of a request that
     * it has started.
     */
    webClientWaitMs: 10_000,
    webClientProgressBytes: 8 * 1024,
    /**
     * A client's WebSocket is closed after this time without a request. It is more than a minute because timers in a
     * hidden browser tab run only once a minute.
     */
    webClientIdleMs: 90_000,
    /** How long the last frames may take to reach such a client. */
    webClientLingerMs: 3_000,
  } as const))();
