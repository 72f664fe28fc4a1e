/**
 * The identity of a data directory, which never changes: the cluster's ID, secret, number of partitions (Q) and number
 * of replicas (N), the member's name, and a random instance ID.
 *
 * Only one process at a time may use an identity (I25). A new directory gets a new instance ID, even under the same
 * member name. So two processes with the same ID must be running on copies of one directory.
 */
import { Reader, Writer } from "../../base/bytes.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, ReadOutcome } from "../../ports/storage.js";

export interface Identity {
  readonly clusterId: bigint;
  /**
   * 32 bytes, the same on all members. Causal contexts are authenticated with this secret, so that clients cannot forge
   * them.
   */
  readonly secret: Uint8Array;
  readonly name: string;
  /** 48 random bits, generated when the data directory was created. */
  readonly instance: number;
  readonly partitions: number;
  readonly replicas: number;
}

/** Generates the instance ID for a new member: 48 random bits, but never 0. */
export function drawInstance(entropy: (count: number) => Uint8Array): number {
  return entropy(6).reduce((number, byte) => number * 256 + byte, 0) || 1;
}

export const identityMetaName = "identity";

export function encodeIdentity(primitives: Primitives, identity: Identity): MetaWrite {
  const writer = new Writer(primitives.text);
  writer.u64(identity.clusterId);
  writer.blob(identity.secret);
  writer.string(identity.name);
  writer.u48(identity.instance);
  writer.u32(identity.partitions);
  writer.u8(identity.replicas);
  return { name: identityMetaName, value: seal(primitives, identityMetaName, writer.take()) };
}

/**
 * Decodes the stored identity. Returns undefined for a new data directory, which has none yet. Returns "damaged" if the
 * record cannot be read, in which case it is unknown which member the directory belongs to.
 */
export function decodeIdentity(primitives: Primitives, outcome: ReadOutcome): Identity | undefined | "damaged" {
  if (outcome.kind === "absent") return undefined;
  const bytes = outcome.kind === "found" ? unseal(primitives, identityMetaName, outcome.value) : undefined;
  if (bytes === undefined) return "damaged";
  const reader = new Reader(primitives.text, bytes);
  return {
    clusterId: reader.u64(),
    secret: reader.blob().slice(),
    name: reader.string(),
    instance: reader.u48(),
    partitions: reader.u32(),
    replicas: reader.u8(),
  };
}

/**
 * The name of the metadata record in which a new node keeps the instance ID with which it asks to join, until it has
 * become a member.
 */
export const joiningMetaName = "joining";

export function encodeJoining(primitives: Primitives, instance: number): MetaWrite {
  const writer = new Writer(primitives.text);
  writer.u48(instance);
  return { name: joiningMetaName, value: seal(primitives, joiningMetaName, writer.take()) };
}

/**
 * Decodes the instance ID with which this node has asked to join. Undefined if the record is missing or damaged: the
 * node then chooses another ID.
 */
export function decodeJoining(primitives: Primitives, outcome: ReadOutcome): number | undefined {
  const bytes = outcome.kind === "found" ? unseal(primitives, joiningMetaName, outcome.value) : undefined;
  return bytes && new Reader(primitives.text, bytes).u48();
}

/**
 * The name of the metadata record that forbids starting this data directory as the member that it used to be. The
 * record contains the reason: the directory was found to be a copy, or to be older than the cluster remembers it.
 */
export const disownedMetaName = "disowned";

export function encodeDisowned(primitives: Primitives, reason: string): MetaWrite {
  const writer = new Writer(primitives.text);
  writer.string(reason);
  return { name: disownedMetaName, value: seal(primitives, disownedMetaName, writer.take()) };
}

/**
 * Decodes the metadata record that says why this data directory must not be started as the member that it used to be.
 * Returns undefined if there is no such record, so that the directory may be used. If that record is damaged, a default
 * reason is returned, and the directory is still refused.
 */
export function decodeDisowned(primitives: Primitives, outcome: ReadOutcome): string | undefined {
  if (outcome.kind === "absent") return undefined;
  const bytes = outcome.kind === "found" ? unseal(primitives, disownedMetaName, outcome.value) : undefined;
  return bytes === undefined ? "it was found to be a copy" : new Reader(primitives.text, bytes).string();
}

export function clusterIdText(clusterId: bigint): string {
  return clusterId.toString(16).padStart(16, "0");
}
