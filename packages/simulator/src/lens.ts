/** Decodes what nodes answer and store (states, contexts, records) into the form that checkers compare. It sends no request and changes nothing. */
import { decodeRecord, formatDot, isEmptied, versionsOf } from "@kvorum/core";
import type { CausalContext, Dot, KeyState, LocalRecord, Node, VersionVector } from "@kvorum/core";
import { nameOf, type History, type Operation, type Returned, type Version } from "./history.js";
import type { World } from "./world/world.js";
import { tagOf } from "./workload/values.js";

/** Used for a value whose bytes differ from those that were written. */
export const CORRUPT = "corrupt!";

const NOBODY: readonly string[] = [];

export class Lens {
  #states: Node["states"] | undefined;
  /** The last decoded answer, since several checkers look at each. */
  #last: { readonly body: Uint8Array; readonly state: KeyState } | undefined;

  constructor(
    readonly world: World,
    readonly history: History,
  ) {
    this.#lookForCodec();
  }

  state(body: Uint8Array): KeyState {
    if (this.#last?.body === body) return this.#last.state;
    const state = body.length === 0 ? this.#codec.stateOf(undefined) : this.#codec.decode(body);
    this.#last = { body, state };
    return state;
  }

  /** What a context covers; undefined if the cluster would refuse it. */
  context(bucket: string, key: string, token: Uint8Array): CausalContext | undefined {
    return this.#codec.openContext(this.world.keyOf(bucket, key), token);
  }

  /** The record that is flushed on a member's disk; undefined if it is missing or cannot be read. */
  flushed(node: string, bucket: string, key: string): LocalRecord | undefined {
    return this.#record(this.world.flushed(node, bucket, key), bucket, key);
  }

  stored(node: string, bucket: string, key: string): LocalRecord | undefined {
    return this.#record(this.world.stored(node, bucket, key), bucket, key);
  }

  /** Whether there is a record that cannot be read. */
  isUnreadable(node: string, bucket: string, key: string): boolean {
    return this.world.stored(node, bucket, key) !== undefined && this.stored(node, bucket, key) === undefined;
  }

  /** With a single owner, there is no other copy from which a damaged record could be repaired. */
  hasOneOwner(bucket: string, key: string): boolean {
    return this.owners(bucket, key).length === 1;
  }

  /** Whether there is no record, or only one that is marked as reaped. */
  holdsNothing(node: string, bucket: string, key: string): boolean {
    return this.world.stored(node, bucket, key) === undefined || this.stored(node, bucket, key)?.reaped === true;
  }

  /** The versions that a reader of the state sees, including tombstones. No client wrote an emptied version. */
  versions(name: string, state: KeyState): Returned[] {
    const written = versionsOf(state).filter((sibling) => !isEmptied(sibling));
    return written.map((sibling) => {
      const dot = formatDot(sibling.dot);
      const tag = sibling.deleted
        ? (this.history.makerOf(name, dot)?.tag ?? "")
        : (tagOf(this.world.primitives, sibling.value) ?? CORRUPT);
      return { tag, dot, stamp: sibling.stamp, deleted: sibling.deleted };
    });
  }

  /** The versions of a key that are on the disks of these members now. */
  versionsOn(members: readonly string[], { bucket, key }: Pick<Operation, "bucket" | "key">): Returned[] {
    return members.flatMap((member) => {
      const record = this.stored(member, bucket, key);
      return record === undefined ? [] : this.versions(nameOf({ bucket, key }), this.state(record.body));
    });
  }

  /** Finds the acknowledged version with this stamp on the owners' disks. If it was already replaced, only its stamp is known. */
  versionStamped(operation: Operation, stamp: number): Version | undefined {
    // Two members may have given two writes the same stamp.
    const own = this.versionsOn(this.owners(operation.bucket, operation.key), operation).find((each) => {
      return each.stamp === stamp && (each.deleted ? operation.kind === "delete" : each.tag === operation.tag);
    });
    if (own !== undefined) return { dot: own.dot, stamp };
    return operation.lww ? { dot: "", stamp } : undefined;
  }

  /** Finds the version of a put on the owners' disks. Undefined if it was already replaced. */
  versionTagged(operation: Operation): Version | undefined {
    const owners = this.owners(operation.bucket, operation.key);
    const own = this.versionsOn(owners, operation).find(({ tag }) => tag === operation.tag);
    return own && { dot: own.dot, stamp: own.stamp };
  }

  /** The owners of the key, as seen by all running nodes: during a ring change, both the old and the new ones. */
  owners(bucket: string, key: string): readonly string[] {
    return this.ownersOf(this.world.keyOf(bucket, key).partition);
  }

  ownersOf(partition: number): readonly string[] {
    const owners: string[] = [];
    for (const name of this.world.standing) {
      for (const owner of this.world.node(name)?.placement(partition).all ?? NOBODY) {
        if (!owners.includes(owner)) owners.push(owner);
      }
    }
    return owners;
  }

  /** Called early, because an answer may arrive when all members that ever ran are down again. */
  #lookForCodec(): void {
    for (const name of this.world.names) this.#states ??= this.world.node(name)?.states;
  }

  #record(bytes: Uint8Array | undefined, bucket: string, key: string): LocalRecord | undefined {
    const { primitives } = this.world;
    return bytes && decodeRecord(primitives, this.world.keyOf(bucket, key).hash, bytes);
  }

  /** Any node's codec: formats and the cluster's secret are the same on all nodes, and the codec works after its process has ended. */
  get #codec(): Node["states"] {
    this.#lookForCodec();
    if (this.#states === undefined) throw new Error("no member was ever up");
    return this.#states;
  }
}

export const EMPTY_TOKEN = new Uint8Array();

/** The dots that `after` covers and `before` does not. For each actor, only the newest. */
export function newDots(before: VersionVector, after: VersionVector): readonly Dot[] {
  const dots: Dot[] = [];
  for (const [actor, n] of after.entries()) if (n > before.get(actor)) dots.push({ actor, n });
  return dots;
}
