/**
 * Creates the part of a node that serves watchers their pages of changes, and connects it to the members' change
 * notifications.
 */
import { limits } from "../../base/limits.js";
import { majority, neededReplies } from "../../quorum/needed.js";
import type { WatchStats } from "../api/watch.js";
import { KeyReader } from "../watch/key-reader.js";
import { Moments, type MirrorOptions } from "../watch/mirror.js";
import { LogMemory } from "../watch/notice-log.js";
import { PositionTexts } from "../watch/position.js";
import { SharedReads } from "../watch/shared-reads.js";
import { Watches, type WatchesOptions } from "../watch/watches.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export interface WatchParts {
  readonly watches: Watches;
  readonly keyReader: KeyReader;
  readonly stats: () => WatchStats;
  readonly memoryBytes: () => number;
}

export function composeWatch(parts: NodeParts, requests: RequestParts): WatchParts {
  const { environment, peers, membership, placements, buckets, states, deleted, registers } = parts;
  const { changes, catchUp } = parts;
  const stats: WatchStats = { watchers: 0, bufferBytes: 0, changesSent: 0, reads: 0, resets: 0 };
  const moments = new Moments();
  const memory = new LogMemory(() => environment.settings.watchMirrorBytes - changes.room.bytes);
  const reading = { environment, peers, membership, placements, buckets, states, deleted, registers, ...requests };
  const keyReader = new KeyReader(reading);
  const reads = new SharedReads({ environment, moments, stats, reader: keyReader });
  const self = { name: environment.self, instance: environment.identity.instance };
  const ask: MirrorOptions["ask"] = (member, question, done) => {
    if (member !== environment.self)
      return peers.askWithin(member, question, question.waitMs + limits.requestTimeoutMs, done);
    changes.handle(question, self, done);
    return () => {};
  };
  const tell: WatchesOptions["tell"] = (member, end) =>
    member === environment.self ? changes.handle(end, self, () => {}) : void peers.tell(member, end);
  const copiesOf = (bucket: string): number => {
    const { n, w } = buckets.config(bucket);
    const owners = Math.min(n, membership.memberTable.members().length);
    const needed = neededReplies(w, n, owners);
    // Return on how many members, at least, a write is stored once a client can know of it. Each of them reports the
    // write to watchers. An acknowledged write is on W members. But a read from a majority can show a write before it
    // is acknowledged, when fewer than W have it. So the result is at most a majority.
    return Math.min(needed.kind === "needed" ? needed.count : owners, majority(owners));
  };
  const isStray = (id: Uint8Array): boolean => buckets.isStray(id);
  const watches = new Watches({
    environment,
    membership,
    buckets,
    catchUp,
    moments,
    memory,
    reads,
    stats,
    ask,
    tell,
    copiesOf,
    isStray,
    texts: new PositionTexts(environment),
    boot: changes.boot,
    refusal: () => requests.intake.refusal(),
  });
  return {
    watches,
    keyReader,
    memoryBytes: () => memory.bytes + changes.memory.bytes + changes.room.bytes + reads.memoryBytes,
    stats: () => ({ ...stats, watchers: watches.waiting, bufferBytes: memory.bytes + changes.memory.bytes }),
  };
}
