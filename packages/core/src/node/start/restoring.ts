/**
 * Gives a restored data directory a new identity, so that it does not count as the member from which it was copied
 * (I25, decision 14). If all members of a cluster are restored, they form a new cluster. If a single member is
 * restored, it joins as a new instance and receives its data from the others.
 */
import type { Primitives } from "../../base/primitives.js";
import { run, wait, type Task } from "../../base/task.js";
import { termAfter } from "../../consensus/ballot.js";
import type { PublishedEntry } from "../../gossip/state.js";
import type { MetaWrite, Storage, StorageError } from "../../ports/storage.js";
import {
  clusterIdText,
  decodeIdentity,
  disownedMetaName,
  encodeIdentity,
  encodeJoining,
  identityMetaName,
  type Identity,
} from "../api/identity.js";
import { roundAt } from "../consensus/outbidding.js";
import { Promises } from "../consensus/promises.js";
import { AssignmentTable } from "../membership/placement/assignment-table.js";
import { readStored } from "../membership/facts/fact-store.js";
import { addressKey, decodeAddressFact } from "../membership/facts/facts.js";
import {
  addressesMetaName,
  decodeAddresses,
  encodeAddresses,
  type AddressRecord,
} from "../membership/members/original-addresses.js";
import { bootMetaName, decodeBoot, encodeBoot } from "../replica/actors.js";
import { checkpointRemovals, readMeta, write, type Folder } from "./folder.js";

/**
 * When a cluster is restored from backups, this is added to each member's count of how often it has started. The
 * members' backups may be from different times, so another member's backup may know of later starts of this member. The
 * new count must exceed those, and no member restarts this often between two backups.
 */
const BOOTS_BETWEEN = 1_000_000;
/**
 * A restore raises each partition's consensus promise by this many terms. The members' backups may be from different
 * times, so another member's backup may hold votes from later terms, which must not outrank the writes of the restored
 * cluster. This number is more than the terms that can have begun between two members' backups.
 */
const TERMS_BETWEEN = 1_000;

/** The member, and its cluster, whose data directory a backup is a copy of. */
export interface CopyOf {
  readonly name: string;
  readonly cluster: string;
}

/**
 * Reads a member's name and cluster from `identity`, the identity record in a backup of its data directory. Returns
 * undefined if that record is missing or damaged.
 */
export function copyOf(primitives: Primitives, identity: Uint8Array | undefined): CopyOf | undefined {
  const decoded = identityIn(primitives, identity);
  return decoded && { name: decoded.name, cluster: clusterIdText(decoded.clusterId) };
}

/**
 * Makes the restored data directory in `storage` a member of a new cluster. `wallMs` is the time of the restore.
 *
 * The new cluster's ID and secret are derived from the old ones and the text `label`. So the restored directories of
 * all members form one cluster if they get the same label, and that cluster rejects the old one's messages and causal
 * contexts. Each directory has everything that its member had acknowledged before its backup, so quorums give the same
 * results as after a power failure (I503).
 */
export function beginNewCluster(
  primitives: Primitives,
  storage: Storage,
  label: string,
  wallMs: number,
  done: (result: CopyOf | StorageError | "unreadable") => void,
): void {
  run(moveToNewCluster({ primitives, storage }, label, wallMs), done);
}

function* moveToNewCluster(folder: Folder, label: string, wallMs: number): Task<CopyOf | StorageError | "unreadable"> {
  const { primitives } = folder;
  const identity = yield* readMeta(folder, identityMetaName, decodeIdentity);
  const boot = yield* readMeta(folder, bootMetaName, decodeBoot);
  if (typeof identity !== "object" || typeof boot !== "object") return "unreadable";
  const { former } = yield* readMeta(folder, addressesMetaName, decodeAddresses);
  const renamed = renamedIdentity(primitives, identity, label);
  // Raise the member's count of starts by far. After its backup was taken, the member may have created further dots,
  // which other members' backups contain. The count of starts is part of each new actor, so the dots that the member
  // creates from now on differ from those. The new count also exceeds any that the other backups know for this member.
  const later = { ...boot, boot: boot.boot + BOOTS_BETWEEN, clean: false, unproven: [] };
  const meta = [
    encodeIdentity(primitives, renamed),
    encodeBoot(primitives, later),
    encodeAddresses(primitives, { former, original: yield* originalMembers(folder, identity) }),
    // If the members of the old cluster had found this data directory to be an old copy, it has a record that forbids
    // starting from it. Delete that record, since it does not apply in the new cluster.
    { name: disownedMetaName, value: undefined },
    ...(yield* higherPromises(folder, identity, wallMs)),
    ...(yield* checkpointRemovals(folder)),
  ];
  return (yield* write(folder, { meta })) ?? { name: renamed.name, cluster: clusterIdText(renamed.clusterId) };
}

/**
 * The members of the original cluster with their addresses, as far as the copy knows them. The restored node uses this
 * to avoid connecting to the original cluster.
 */
function* originalMembers({ primitives, storage }: Folder, identity: Identity): Task<AddressRecord["original"]> {
  const published = yield* wait<PublishedEntry[]>((done) =>
    readStored(primitives, storage, identity.instance, addressKey, done),
  );
  return published.flatMap(({ instance, value }) => {
    const fact = decodeAddressFact(primitives, value);
    if (fact === undefined) return [];
    // The original member and its restored copy have the same instance, and are told apart by how often they have
    // started: a restore adds `BOOTS_BETWEEN` to that number. A member with at least `restoredFrom` starts counts as
    // restored. The original may have started a few more times than this backup knows, so the threshold is set halfway:
    // at the known number of starts plus half of `BOOTS_BETWEEN`.
    return { instance, address: fact.address, restoredFrom: (fact.starts.at(-1)?.boot ?? 0) + BOOTS_BETWEEN / 2 };
  });
}

/**
 * Returns the writes that raise this restored member's consensus promise for every partition far above its current one.
 *
 * The members' backups may be from different times, so another member may hold votes from terms that this member's
 * backup has not seen. With the higher promise, no such vote can outrank a write of the new cluster, even if the member
 * that holds it is started late.
 */
export function* higherPromises(
  { primitives, storage }: Folder,
  { partitions }: Identity,
  wallMs: number,
): Task<MetaWrite[]> {
  const table = yield* wait<AssignmentTable>((done) => AssignmentTable.load({ primitives, storage, partitions }, done));
  const promises = yield* wait<Promises>((done) => Promises.load(primitives, storage, done));
  // Do not overwrite a promise whose record is unreadable. When the member starts and finds that damage, it fetches the
  // partition again from the other owners before it votes there.
  const intact = table.all().filter(({ partition }) => !promises.unreadable.includes(partition));
  return intact.flatMap(({ partition, assignment }) => {
    const promise = promises.of(partition);
    const { epoch, round } = termAfter(promise, Math.max(promise.epoch, assignment.epoch));
    return promises.raiseWith(partition, { epoch, round: Math.max(round, roundAt(wallMs)) + TERMS_BETWEEN });
  });
}

/**
 * Marks an empty store as that of a joining node. If the node is then started without seeds, it reports an error
 * instead of bootstrapping a cluster.
 */
export function beginJoining(
  primitives: Primitives,
  storage: Storage,
  instance: number,
  done: (error: StorageError | undefined) => void,
): void {
  storage.apply({ meta: [encodeJoining(primitives, instance)] }, done);
}

function identityIn(primitives: Primitives, value: Uint8Array | undefined): Identity | undefined {
  const decoded = value === undefined ? undefined : decodeIdentity(primitives, { kind: "found", value });
  return decoded === "damaged" ? undefined : decoded;
}

function renamedIdentity(primitives: Primitives, identity: Identity, label: string): Identity {
  const room = new Uint8Array(label.length * 3 + 1);
  const size = primitives.text.encodeInto(label, room, 1);
  const bytes = room.subarray(0, size + 1);
  const clusterId = primitives.hash64(bytes, identity.clusterId) | 1n;
  const secret = new Uint8Array(identity.secret.length);
  // A cluster has a secret with which it signs causal contexts. Derive the new cluster's secret from the old one and
  // from `label`, a text that is the same for all members of one restore, so that they all get the same secret. A hash
  // is only half as long as a secret, so two hashes are needed, which differ in the first byte of their input.
  for (let at = 0; at < secret.length;) {
    bytes[0] = at;
    const part = primitives.keyedHash(identity.secret, bytes);
    secret.set(part.subarray(0, secret.length - at), at);
    at += part.length;
  }
  return { ...identity, clusterId, secret };
}
