/**
 * What a replica has flushed of a key only grows, since states are only ever merged (known disaster 25). It may shrink when the disk is lost, or when
 * a key without live values is reaped.
 */
import type { VersionVector } from "@kvorum/core";
import type { Excuse } from "../excuses.js";
import { nameOf } from "../history.js";
import { endsSomething, type Bench, type Checker } from "./checker.js";

interface Seen {
  readonly bucket: string;
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly vector: VersionVector;
}

/** The vector of a larger record may have been cut to its size limit. */
const SMALL_RECORD_BYTES = 4_000;

export function forgetting(bench: Bench): Checker {
  const { world, lens } = bench;
  /** By member, then by key. */
  const seen = new Map<string, Map<string, Seen>>();
  /** After a ring change, a member may hand a key over, drop it, and get it back later. */
  let hasRingChanged = false;
  const founded = world.standing.map((name) => world.node(name)?.ring.version).find((version) => version !== undefined);
  const report = (node: string, name: string, what: string, excuse: Excuse = false): void => {
    if (mayGo(bench, name)) return;
    bench.report("a-replica-forgets-nothing", `${node}: ${name} ${what}`, hasRingChanged ? "copy-handed-over" : excuse);
  };
  const look = (node: string, bucket: string, key: string): void => {
    const name = nameOf({ bucket, key });
    const ofNode = seen.getOrInsertComputed(node, () => new Map());
    const before = ofNode.get(name);
    const bytes = world.flushed(node, bucket, key);
    if (bytes === before?.bytes) return;
    const record = lens.flushed(node, bucket, key);
    const isReaped = bytes === undefined || record?.reaped === true;
    if (isReaped && before !== undefined) report(node, name, "is gone");
    if (isReaped && before !== undefined && !hasRingChanged) bench.mark("a tombstone was reaped");
    if (isReaped || record === undefined) {
      ofNode.delete(name);
      return;
    }
    const { vector } = lens.state(record.body);
    if (before !== undefined && !vector.dominates(before.vector))
      report(node, name, "covers less than it did", bytes.length >= SMALL_RECORD_BYTES && "vector-cut");
    ofNode.set(name, { bucket, key, bytes, vector });
  };
  /** Damage in the last group before a crash looks like an incomplete write, so the log removes that group. */
  const forgetRemoved = (node: string): void => {
    const ofNode = seen.get(node);
    for (const [name, { bucket, key, vector }] of ofNode ?? []) {
      const record = lens.flushed(node, bucket, key);
      if (record !== undefined && lens.state(record.body).vector.dominates(vector)) continue;
      report(node, name, "has lost its last write", "last-flush-damaged");
      ofNode?.delete(name);
    }
  };
  return {
    event: (event) => {
      // A member that restarts reports the ring that it already had.
      if (event.kind === "ring" && event.version !== founded) hasRingChanged = true;
      if (event.kind !== "fault") return;
      if (event.fault === "wipe") seen.delete(event.node);
      if (event.fault === "damage") seen.get(event.node)?.delete(event.about);
      if (event.fault === "damage-fact") forgetRemoved(event.node);
    },
    attempt: ({ operation: { bucket, key } }) => {
      for (const owner of lens.owners(bucket, key)) look(owner, bucket, key);
    },
    end: ({ keys }) => {
      for (const { bucket, key, holdings } of keys) for (const owner of holdings.keys()) look(owner, bucket, key);
    },
  };
}

/** If the key was deleted or had an expiry, it may have been reaped and created anew since the last look. */
function mayGo({ history }: Bench, name: string): boolean {
  const operations = history.keys.get(name) ?? [];
  return operations.some(endsSomething);
}
