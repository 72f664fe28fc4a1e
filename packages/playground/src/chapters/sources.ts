/**
 * For each chapter, the files of packages/core/src that do its work, and what each does there. A test measures that each one
 * runs while the chapter is played.
 */
export const sources = {
  partition: {
    "ring/rebalance.ts": "chooses the copies that move",
    "ring/assignment-step.ts": "changes a partition's owners in phases",
    "node/rebalancing/transfers.ts": "fetches the keys",
    "node/rebalancing/sweeper.ts": "deletes a former owner's copies",
  },
  "preference-list": {
    "node/requests/put-driver.ts": "coordinates the write",
    "ring/fallbacks.ts": "orders the nodes that may stand in",
    "replication/hint-queue.ts": "remembers for whom a copy is kept",
    "node/handoff/handoff.ts": "hands it over",
  },
  quorums: {
    "quorum/put-accumulator.ts": "counts to W",
    "quorum/get-accumulator.ts": "counts to R",
    "node/requests/get-driver.ts": "asks the owners, and repairs old copies",
  },
  "vector-clocks": {
    "versions/version-vector.ts": "compares clocks",
    "versions/write.ts": "replaces what a writer has seen",
    "versions/merge.ts": "keeps concurrent versions",
    "merging/merge.ts": "merges their values",
  },
  gossip: {
    "gossip/peers.ts": "picks whom to tell",
    "gossip/state.ts": "exchanges heartbeats",
    "gossip/detector.ts": "turns silence into suspicion",
  },
  "merkle-trees": {
    "merkle/hash-tree.ts": "keeps the hashes up to date",
    "merkle/descent.ts": "descends where they differ",
    "node/anti-entropy/exchange.ts": "leads one comparison",
    "node/anti-entropy/repair-batch.ts": "repairs the keys",
  },
  "free-play": {
    "node/node.ts": "is each node",
    "node/start/starter.ts": "starts it from its disk, or joins",
    "node/requests/coordinator.ts": "takes reads and writes",
  },
} as const satisfies Record<string, Record<string, string>>;
