/** Each hash tree agrees with the data on disk (known disaster 24): the checker computes the roots again from the records alone. */
import {
  decodeRecord,
  kindOfId,
  namesOf,
  NO_DIGEST,
  shareOf,
  Sum,
  treeDigest,
  WRONG_TREE,
  type KeyId,
} from "@kvorum/core";
import { DOCUMENT_KEYS } from "../workload/documents.js";
import { indexedBuckets } from "../world/indexed.js";
import { PATCHED } from "../world/world.js";
import type { Bench, Checker } from "./checker.js";
import type { FinalKey } from "./finals.js";

type Named = Pick<FinalKey, "bucket" | "key">;

interface Held {
  readonly key: KeyId;
  readonly bytes: Uint8Array | undefined;
}

export function trees(bench: Bench): Checker {
  return {
    event: (event) => {
      if (event.kind !== "log" || event.text !== WRONG_TREE) return;
      bench.report("trees-equal-the-data", `${event.node} found its own tree to be another than its store`);
    },
    end: ({ keys }) => {
      for (const name of bench.world.names) {
        // Without editors, the documents' partitions may be those of a member that errs, which are not judged.
        const documents = DOCUMENT_KEYS.filter(
          ({ bucket, key }) => bench.world.stored(name, bucket, key) !== undefined,
        );
        compare(bench, name, [...keys, ...documents]);
      }
    },
  };
}

function compare(bench: Bench, name: string, keys: readonly Named[]): void {
  const node = bench.world.node(name);
  if (node === undefined) return;
  const { partitions } = node.digests();
  for (const [partition, held] of byPartition(bench, name, keys)) {
    const isOwner = bench.lens.ownersOf(partition).includes(name);
    const root = partitions[partition];
    if (!isOwner) continue;
    const expected = rootOf(bench, held);
    if (expected === undefined) bench.skip("unreadable-record");
    if (expected === undefined || root === expected) continue;
    const what = root === undefined ? "has no tree" : `has the root ${root} for what is ${expected}`;
    bench.report("trees-equal-the-data", `${name} ${what} in partition ${partition}`);
  }
}

function byPartition({ world }: Bench, name: string, keys: readonly Named[]): Map<number, Held[]> {
  const plain = keys.map(({ bucket, key }) => ({
    key: world.keyOf(bucket, key),
    bytes: world.stored(name, bucket, key),
  }));
  const isOfOthers = (id: Uint8Array): boolean =>
    kindOfId(id) !== "plain" ||
    [PATCHED, ...Object.keys(indexedBuckets)].includes(namesOf(world.primitives, id).bucket);
  const found = new Map<number, Held[]>();
  for (const held of [...plain, ...world.records(name, isOfOthers)]) {
    found.set(held.key.partition, [...(found.get(held.key.partition) ?? []), held]);
  }
  return found;
}

/** Undefined if a record cannot be read: the tree still contains its digest, which the index remembers. A sole owner's record stays unreadable. */
function rootOf({ world }: Bench, held: readonly Held[]): string | undefined {
  const sum = new Sum();
  for (const { key, bytes } of held) {
    const { hash } = key;
    if (bytes === undefined) continue;
    const record = decodeRecord(world.primitives, hash, bytes);
    if (record === undefined) return undefined;
    const digest = treeDigest(record);
    if (digest !== NO_DIGEST) sum.add(shareOf(hash, digest));
  }
  return sum.value.toString(16).padStart(16, "0");
}
