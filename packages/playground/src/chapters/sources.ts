/**
 * For each chapter, the files of packages/core/src that do its work, and what each does there. A test measures that each one
 * runs while the chapter is played.
 */
export const sources = {
  partition: {
    "ring/rebalance.ts": "chooses the copies that move",
    "ring/assignment-step.ts": "reassigns a partition in phases",
    "node/rebalancing/transfers.ts": "fetches the keys",
    "node/rebalancing/sweeper.ts": "deletes a former replica's copies",
  },
  "preference-list": {
    "node/quorums/put-driver.ts": "coordinates the write",
    "ring/fallbacks.ts": "orders the fallbacks",
    "replication/hint-queue.ts": "records which node a copy is for",
    "node/handoff/handoff.ts": "hands the copy off",
  },
  quorums: {
    "quorum/put-accumulator.ts": "counts to W",
    "quorum/get-accumulator.ts": "counts to R",
    "node/quorums/get-driver.ts": "queries the replicas, and repairs stale ones",
  },
  "vector-clocks": {
    "versions/version-vector.ts": "compares clocks",
    "versions/write.ts": "replaces what a writer has seen",
    "versions/merge.ts": "keeps concurrent versions",
    "merging/read/merge.ts": "merges their values",
  },
  gossip: {
    "gossip/peers.ts": "picks the nodes to gossip with",
    "gossip/state.ts": "exchanges heartbeats",
    "gossip/detector.ts": "is the failure detector",
  },
  "merkle-trees": {
    "merkle/hash-tree.ts": "keeps the hashes up to date",
    "merkle/descent.ts": "descends where they differ",
    "node/anti-entropy/exchange.ts": "runs one comparison",
    "node/anti-entropy/repair-batch.ts": "repairs the keys",
  },
  "free-play": {
    "node/node.ts": "is each node",
    "node/start/starter.ts": "starts a node from its disk, or joins the cluster",
    "node/requests/coordinator.ts": "coordinates reads and writes",
  },
} as const satisfies Record<string, Record<string, string>>;
