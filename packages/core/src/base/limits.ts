/**
 * All limits of Kvorum but those that follow `--memory` (memory-shares.ts).
 * Names end with their unit. Limits that refuse data apply to clients' requests only: repair
 * never drops data because of a limit. Each comment describes the lines below it. Those of the limits that
 * docs/src/reference.ts names appear in docs/reference/limits.md.
 */

/** Those that clients need as well. They stand apart so that a bundle of the client does not contain the others. */
export const sharedLimits = {
  /** The length of a bucket's name. */
  bucketBytesMax: 64,
  /** The length of a key in UTF-8. */
  keyBytesMax: 1024,
  /** The length of a key in an ordered bucket, and of a sort key. DynamoDB's binary keys fit into them as hex digits. */
  orderedKeyBytesMax: 4096,
  sortKeyBytesMax: 2048,
  /** The size of a value, unless `--value-bytes-max` says otherwise. */
  valueBytesMax: 1024 * 1024,
  /** The size of a write to a document that has merged to more than a value may have; twice `--value-bytes-max`, if that is more. */
  sentDocumentBytesMax: 4 * 1024 * 1024,
  /** The length of a content type. An embedded node and the fake also take a longer one in an available bucket. */
  contentTypeBytesMax: 255,
  /** The operations of a transaction, each on a key of its own, and the bytes of the values that it writes, and of those that it reads. */
  transactionKeysMax: 100,
  transactionBytesMax: 4 * 1024 * 1024,
  /** How long a client repeats a transaction's function, unless the call has a timeout. */
  clientTransactionTimeoutMs: 30_000,
  /** The longest time to live of a client's lock. */
  lockTtlSecondsMax: 86_400,
  /** The length of the name that a writer may store with a version, in Unicode characters. */
  writerCharsMax: 64,
  /** The longest time to live of a value: a hundred years. */
  ttlSecondsMax: 3_155_760_000,
  /** The year 1980. An earlier expiry was meant in seconds: as milliseconds, it would remove the value at once. */
  expiresAtMsMin: 315_532_800_000,
  /** The latest moment at which a value can expire, in milliseconds since the epoch. */
  expiresAtMsMax: 4_000_000_000_000_000,
  /** The length of a grant. */
  grantCharsMax: 3_000,
  /** The length of the user's name in a grant. */
  grantUserCharsMax: 255,
  /** How far ahead a grant's expiry may be. */
  grantSecondsMax: 86_400,
  /** The length of an idempotency key. */
  idempotencyKeyBytesMax: 255,
  /** The length of a context in its base64url form. */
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
  /** Frames that arrive before the greeting was accepted. The low limit keeps them from filling a node's memory. */
  helloBytesMax: 4 * 1024,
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
  /** How long a request may take unless it names a timeout, and the longest timeout that it may name. */
  requestTimeoutMs: 5_000,
  requestTimeoutMaxMs: 120_000,
  /** For how long a backup with members of 0.2.0 can hold back commits, streams and changes of tables. Less than a request's time, so that held transactions still commit. */
  backupPauseMs: 3_000,
  /** How long a member may take for each of the three rounds with which a backup begins. A slower one is left out of that attempt. */
  backupCutRoundMs: 8_000,
  /** For so many backups at once a member keeps a snapshot that is not fetched yet. */
  backupCutsMax: 8,
  /** For how long it keeps one. Meanwhile merging frees no space. */
  backupCutKeptMs: 120_000,
  /** A request that takes longer is logged. */
  slowRequestMs: 500,

  /** How many calls a client has in flight at once. Further ones wait in the client, as long as their timeout allows. */
  clientCallsInFlightMax: 512,
  /** How many requests of one batch (`getMany`, `putMany`) a client has in flight at once. */
  clientBatchInFlightMax: 256,
  /** How many bytes of values these requests may have in flight. Writes begin with a quarter, and send less while their answers are delayed. */
  clientBatchBytesMax: 8 * 1024 * 1024,
  /** How many keys a session remembers; it forgets the least recently used one first. */
  clientSessionKeysMax: 10_000,
  /** Keys whose last write a client remembers, so that its next put replaces it. */
  clientOwnWritesMax: 10_000,
  /** Bytes of JSON and text that a process keeps of its last reads, so that a put with the context of one says what it changed. */
  clientRecentReadsBytes: 4 * 1024 * 1024,
  /** Bytes that a client keeps of the documents that it last saw, so that their updates need no read. */
  clientLastSeenBytes: 16 * 1024 * 1024,

  /** How many keys a page of a list has by default, and at most. */
  listLimitDefault: 1_000,
  listLimitMax: 10_000,
  /** How many keys one request for previews may name, and how much of each value it shows. */
  previewKeysMax: 100,
  previewBytesMax: 240,
  /** How far the clock of a server that signs grants may be ahead. */
  grantClockAheadMs: 30_000,
  /** How long a watcher's request waits for a change, before it is answered with an empty page. */
  watchWaitMs: 5_000,
  /** How deeply JSON may be nested where Kvorum looks into it: to import, compare or merge it. A put stores any bytes. */
  jsonDepthMax: 256,
  /** The merge rules of a bucket, as JSON. */
  mergeRulesBytesMax: 3072,
  /** The indexes of a bucket, the paths of one index, and all indexes of a bucket as JSON. */
  indexesMax: 8,
  indexPathsMax: 4,
  indexesBytesMax: 600,
  /** A string that a search names. Documents may have longer ones, which an index sorts only by their beginning. */
  indexStringBytesMax: 512,
  /** A change record takes the size of its value and the first. Counters, sets, open questions and recent edits of tiny fields may add the second. */
  changesBytes: 512,
  changesCountedBytesMax: 128 * 1024,
  /** A value and its record together, so that two of the largest fit into a key's state. */
  changesWithValueBytesMax: 19 * 1024 * 1024,
  /** The encoded size of a version vector above which a coordinator removes actors that write no more. */
  vectorBytesMax: 5_000,
  /**
   * The receipts of increments in one version (decision 64), about 13 bytes each. Above the first size, a patch drops
   * those that all owners have. While an owner is away they grow up to the second.
   */
  receiptsBytesUsual: 8 * 1024,
  receiptsBytesMax: 144 * 1024,
} as const;

/** All limits. They are the result of a marked call so that bundlers leave them out where they are not used. */
export const limits = /* @__PURE__ */ (() =>
  Object.freeze({
    ...sharedLimits,
    /** The highest value that an operator may set `valueBytesMax` and `siblingsBytesMax` to. */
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
     * Overwritten values of last-write-wins buckets, and the candidates that a write has discarded, which count as one value: how long they are kept by default, how many of one key, how many
     * of them from any one minute, how large they are together (the newest may be larger), and how much a node keeps of all keys, in total and per second.
     * Each counts as 1 KiB at least.
     */
    lwwHistoryMs: 24 * 3_600_000,
    overwrittenVersionsMax: 16,
    overwrittenPerMinuteMax: 8,
    overwrittenKeyBytesMax: 1024 * 1024,
    overwrittenBytesMax: 128 * 1024 * 1024,
    overwrittenBytesPerSecond: 256 * 1024,

    /** Keys with more siblings are counted in a metric. */
    siblingsWarn: 25,
    /** A put without a context is refused if the key has this many siblings. */
    siblingsMax: 256,
    /**
     * The total size of a key's siblings, without the largest of them, above which a put without a context is refused. So
     * one more value always fits.
     */
    siblingsBytesMax: 8 * 1024 * 1024,
    /** The size of a key's encoded state above which a client's write is refused. */
    stateBytesMax: 40 * 1024 * 1024,
    /** How long a client may retry a write. */
    operationMemoryMs: 10 * 60_000,
    /** A register keeps a receipt for `operationMemoryMs`, and as much longer as two clocks may differ. */
    receiptLifeMs: 11 * 60_000 + 1_000,
    /** The journal of receipts may take a quarter of its disk, and this much if the disk does not tell its size. */
    journalBytesMax: 384 * 1024 * 1024,
    /** How many receipts a register's state carries before some go to the journal; from then on an eighth, or those of its last round. As many again may be of refused retries. */
    receiptsMax: 256,
    /** The size up to which a patch's new value is kept in the journal, so that a retry gets it even after later writes. */
    patchResultBytesMax: 16 * 1024,
    /** How many operations on one register share a round, and after how many bytes of values no further one joins them. */
    roundOperationsMax: 128,
    roundBytesMax: 4 * 1024 * 1024,
    /** How many operations a batch over HTTP may have, and how many of them run at once. */
    batchOperationsMax: 1_000,
    batchOperationsAtOnce: 128,
    /** The size of a batch as JSON, and of the values in its answer. */
    batchBytesMax: 16 * 1024 * 1024,
    /** For how long a stream keeps a change, and how long a write waits for its change to be there before it is answered. */
    streamRetentionMs: 24 * 3_600_000,
    streamWaitMs: 200,
    /** With so many changes of one key, or bytes of them, that are not in its stream yet, further writes of the key wait. */
    outboxChangesMax: 1_024,
    outboxBytesMax: 2 * 1024 * 1024,
    /** The changes in one page of a stream, and their bytes; a single one may be larger. */
    streamPageChangesMax: 1_000,
    streamPageBytesMax: 1024 * 1024,
    /** How many of a stream's last changes a node remembers, to skip repeats without reading pages. */
    streamRememberedChangesMax: 32 * 1024,
    /** How many versions a condition may list. */
    conditionVersionsMax: 64,
    /** How long an available table waits for a quorum before one replica will do. Members that were just cut off still seem alive. */
    quorumWaitMs: 1_000,
    /** How many patches or other functions of one key share a read and a write, and after how many bytes of values no further one joins them. */
    patchesSharedMax: 128,
    patchRoundBytesMax: 256 * 1024,
    /** Patches and merges of more bytes run in a worker process. Many siblings count as more than their size. */
    inlineWorkBytesMax: 64 * 1024,
    /** Of so many keys with siblings a node remembers whether they merge. Lists call further ones unchecked. */
    conflictVerdictsMax: 250_000,
    /** The inbox sends a key's state up to this size, so that a decision can return it. With a value, it fits a frame. */
    shownStateBytesMax: 3_584 * 1024,
    /** A patch or a merge that needs more time there, or whose view is larger, is refused as too large. */
    workerTimeoutMs: 60_000,
    mergeViewBytesMax: 32 * 1024 * 1024,
    /** How long an idle worker process stays. */
    workerIdleMs: 60_000,
    /** After an owner has failed to show its state, patches do not ask all owners for this long. */
    receiptsPauseMs: 2_000,

    /**
     * The error of a wall clock beyond which its member does not stamp writes. Stamps further ahead than this come from a
     * wrong clock.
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
    /** If no pending write became durable for this long, the disk counts as stalled, and fallbacks replace its member. */
    diskStallMs: 2_000,
    /**
     * Replies that the other side of a connection has not read: above the first limit no more requests are read from it,
     * above the second it is closed.
     */
    replyQueueBytesPause: 8 * 1024 * 1024,
    replyQueueBytesMax: 64 * 1024 * 1024,
    /** Inbound connections from members and clients; further ones are refused. */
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
    /** How many hints a node stores, and the total size of the hinted states. Above either, it refuses to serve as a fallback. */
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
    /** How many client requests a node processes at once; more are refused. */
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
    /** Buckets with their own configuration. Each configuration is gossiped to every member and stored there. */
    bucketsConfiguredMax: 4_096,
    /** Tokens that are valid at the same time. Each is gossiped to every member and stored there. */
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
    /** How many heartbeat intervals of each member the failure detector remembers. */
    heartbeatSamplesMax: 64,
    /** How long a member may be silent before it is reported as suspect, and as down. */
    suspectAfterMs: 5_000,
    downAfterMs: 15_000,
    /** How many pages of lists a node collects at once for its clients, and how many more may wait. */
    pagesAtOnceMax: 4,
    pagesWaitingMax: 64,
    /** A page of a range, a scan or an index ends with the item at which it reaches this size. */
    pageBytesMax: 4 * 1024 * 1024,
    /** A bound of a range or of an index query, with its key. */
    boundBytesMax: 64 * 1024,
    /** How many distinct elements of a document's list an index has. Further ones are not found. */
    indexElementsMax: 256,
    /** Into how many segments a scan can be divided. */
    segmentsMax: 1_000_000,
    /** When a read may be repeated that has failed because a collection was still being sorted, or an index built. */
    sortingRetryMs: 1_000,

    /** Watchers that wait at one node, and buckets that are watched. */
    watchersMax: 20_000,
    watchedBucketsMax: 1_024,
    /** How long members go on noting a bucket's changes after its last watcher has left. One that is away for longer gets a reset. */
    watchKeptMs: 10 * 60_000,

    /** The size of an HTTP request's head. */
    httpHeaderBytesMax: 32 * 1024,
    /** The size of a configuration sent over HTTP. */
    httpDocumentBytesMax: 64 * 1024,
    /** Open HTTP connections of one node. */
    httpConnectionsMax: 10_000,
    /** Open pages of the console, each of which gets live data over a connection of its own. */
    httpEventStreamsMax: 100,
    /** Watchers over HTTP. Their connections are never closed for room, so they must leave some for other requests. Fewer with a small `--memory`. */
    httpWatchersMax: 2_000,
    /** How long a body above `valueBytesMax` waits for its turn. With the request's own time, which begins then, it is less than the command line waits for an answer. */
    httpBodyWaitMs: 20_000,
    /** Requests that a connection may send ahead of the one that it has no answer to yet. */
    httpPipelinedMax: 1_024,
    /** A request's head must have come within this time, and the whole request within the second. */
    httpHeadTimeoutMs: 20_000,
    httpReceiveTimeoutMs: 120_000,
    /** An HTTP connection without a request is closed after this time. */
    httpIdleTimeoutMs: 65_000,
    /**
     * If a request is answered before its whole body arrived: how much of the rest is read and discarded, and how long a
     * pause may be, before the connection is closed.
     */
    httpLingerBytesMax: 64 * 1024 * 1024,
    httpLingerIdleMs: 2_000,
    /** How long a stopping node waits for requests in progress. */
    httpStopGraceMs: 10_000,

    /** A WebSocket message from a client or to it. */
    webClientPieceBytesMax: 64 * 1024,
    /** How often a node pings a client's WebSocket, so that proxies keep it open. */
    webClientPingMs: 10_000,
    /** How long a client over a WebSocket may send nothing, not even a pong, or read nothing. */
    webClientSilenceMs: 20_000,
    /** How long such a client may take to greet, or to send so many more bytes of a request that it has begun. */
    webClientWaitMs: 10_000,
    webClientProgressBytes: 8 * 1024,
    /** A client's WebSocket is closed after this time without a request. The timers of a hidden tab run only once a minute. */
    webClientIdleMs: 90_000,
    /** How long the last frames may take to reach such a client. */
    webClientLingerMs: 3_000,
  } as const))();
