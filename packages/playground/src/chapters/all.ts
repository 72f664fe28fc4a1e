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

export interface Entry {
  readonly name: string;
  readonly question: string;
  readonly idea: string;
  /** Only free play lets the reader choose the number of nodes. */
  readonly Chapter: new (primitives: Primitives, nodes?: number) => Chapter;
}

export const chapters: Readonly<Record<ChapterId, Entry>> = {
  partition: {
    name: "Partition",
    question: "Which node holds a key?",
    idea: "Dynamo spreads its data over equal nodes, with no master. A key's hash puts it into one of the ring's partitions, and each partition has three owners, which hold a copy each. On the ring, a slice is a partition, and its three cells name the owners.",
    Chapter: Partition,
  },
  "preference-list": {
    name: "Preference list",
    question: "Where does a write go if a node is down?",
    idea: "Every node can work out the same list for a key: first its three owners, then the other nodes in a fixed order. A write, or PUT, goes to the first three on this preference list that are alive.",
    Chapter: PreferenceList,
  },
  quorums: {
    name: "R + W > N",
    question: "Does a read see the latest write?",
    idea: "A key has N = 3 copies, but waiting for all of them is slow. So a write is answered when W copies are on disk, and a read when R copies have replied. Such a group of copies is a quorum. Smaller quorums are faster, and have a price.",
    Chapter: Quorums,
  },
  "vector-clocks": {
    name: "Vector clocks",
    question: "What if two people write at once?",
    idea: "Dynamo takes both writes. Each version carries a vector clock: for each node, how many of the writes in its history went through that node. A version replaces another only if none of its counts is lower. Otherwise both stay, until a reader resolves them.",
    Chapter: VectorClocks,
  },
  gossip: {
    name: "Gossip",
    question: "How does the news of a death spread?",
    idea: "No node watches over the others. Once a second, each one raises its own counter, the heartbeat, and swaps the latest counters of all nodes with three others at random. A node whose counter stops rising comes under suspicion.",
    Chapter: Gossip,
  },
  "merkle-trees": {
    name: "Merkle trees",
    question: "How do copies find out where they differ?",
    idea: "Each node keeps a tree of hashes. A leaf sums up a few keys, a branch sums up 16 leaves, and the root sums up everything. Where two nodes have the same hash, all below it is equal, so they only descend where hashes differ.",
    Chapter: MerkleTrees,
  },
  "free-play": {
    name: "Free play",
    question: "Break it yourself",
    idea: "Alice and Bob share a cart. Each change reads it, merges its versions by adding up quantities, and writes it. Try this: set W and R to 1, cut off Bob's node, let both shop, and reconnect it.",
    Chapter: FreePlay,
  },
};
