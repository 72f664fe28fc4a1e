/** The chapters in their order, each with the idea that it teaches. */
import type { Primitives } from "@kvorum/core";
import type { Chapter } from "./chapter.js";
import { FreePlay } from "./free-play.js";
import { Gossip } from "./gossip.js";
import { MerkleTrees } from "./merkle-trees.js";
import { Partition } from "./partition.js";
import { PreferenceList } from "./preference-list.js";
import { Quorums } from "./quorums.js";
import type { sources } from "./sources.js";
import { VectorClocks } from "./vector-clocks.js";

export type ChapterId = keyof typeof sources;

export interface ChapterEntry {
  readonly name: string;
  readonly question: string;
  readonly idea: string;
  /** Only free play lets the reader choose the number of nodes. */
  readonly Chapter: new (primitives: Primitives, nodes?: number) => Chapter;
}

export const chapters: Readonly<Record<ChapterId, ChapterEntry>> = {
  partition: {
    name: "Consistent hashing",
    question: "Which nodes store a key?",
    idea: "Dynamo spreads its data over equal nodes, with no master. A key's hash places it in one of the ring's partitions, and each partition is stored on three nodes, its replicas. In the picture, each slice of the ring is a partition, and its three cells name the replicas.",
    Chapter: Partition,
  },
  "preference-list": {
    name: "Preference lists",
    question: "Where does a write go if a node is down?",
    idea: "Every node computes the same preference list for a key: first its three primary replicas, then the other nodes as fallbacks. A write (a PUT) goes to the first three nodes on the list that are up.",
    Chapter: PreferenceList,
  },
  quorums: {
    name: "Quorums",
    question: "Does a read see the latest write?",
    idea: "A key has N = 3 replicas, but waiting for all of them is slow. So a write succeeds once W replicas have it on disk, and a read once R replicas have responded. These groups are the quorums. Smaller quorums are faster, but risk stale reads.",
    Chapter: Quorums,
  },
  "vector-clocks": {
    name: "Vector clocks",
    question: "What if two people write at once?",
    idea: "Dynamo accepts both writes. Each version carries a vector clock, which counts how many writes in its history went through each node. A version replaces another only if none of its counters is lower. Otherwise the two are concurrent, and both are kept until a client resolves the conflict.",
    Chapter: VectorClocks,
  },
  gossip: {
    name: "Gossip",
    question: "How do nodes learn that one has failed?",
    idea: "No node monitors the others. Once a second, each node increments its own counter, the heartbeat, and exchanges all the heartbeats it knows with three random nodes. When a node's heartbeat stops rising, the others suspect that it has failed.",
    Chapter: Gossip,
  },
  "merkle-trees": {
    name: "Merkle trees",
    question: "How do replicas find out where they differ?",
    idea: "Each node keeps a Merkle tree: a tree of hashes. A leaf summarizes a few keys, a branch summarizes 16 leaves, and the root summarizes everything. If two nodes have the same hash, everything below it is equal, so they descend only where the hashes differ. This background repair is called anti-entropy.",
    Chapter: MerkleTrees,
  },
  "free-play": {
    name: "Free play",
    question: "Break it yourself",
    idea: "Alice and Bob share a cart. Each change reads the cart and writes it back. To make a conflict, set W and R to 1, cut off Bob's node, and let both of them shop. Then reconnect the node, wait until the siblings meet on the disks, and read.",
    Chapter: FreePlay,
  },
};
