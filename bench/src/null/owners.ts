/** Where the null Dynamo keeps a key when it has more than three members. As in Kvorum, each member shares partitions with all others. */
import { Rng } from "@kvorum/core";

const PARTITIONS = 256;

/** FNV-1a. */
export function partitionOf(key: string): number {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
  return (hash >>> 0) % PARTITIONS;
}

/** For each partition, the ports of its three owners. The first one coordinates. */
export function ownersOf(ports: readonly number[]): readonly (readonly number[])[] {
  const rng = new Rng(1);
  return Array.from({ length: PARTITIONS }, (_, partition) => {
    const left = ports.toSorted((a, b) => a - b);
    const take = (at: number): number[] => left.splice(at, 1);
    return [...take(partition % left.length), ...take(rng.below(left.length)), ...take(rng.below(left.length))];
  });
}
