/**
 * The statuses with which a replica responds to a read or a write. Messages encode a status as its index in its list.
 */

/**
 * What a replica knows of a key: it has a `state`, the key is `absent`, or the result is `unknown`. `unknown` means
 * that the replica may lack writes, because its record is damaged or it has not finished copying the partition. Never
 * treat that as `absent`.
 */
export const replicaStatuses = ["state", "absent", "unknown"] as const;
export type ReplicaStatus = (typeof replicaStatuses)[number];

/**
 * The results of asking a replica to store a state.
 * - `durable`: the state is merged and fsynced.
 * - `full`: the disk is full, or the key is new and the memory is full.
 * - `failed`: the store has failed.
 * - `refused`: this node does not own the key.
 */
export const storedStatuses = ["durable", "full", "failed", "refused"] as const;
export type StoredStatus = (typeof storedStatuses)[number];
