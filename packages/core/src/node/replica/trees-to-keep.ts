/**
 * The interface through which a replica updates the Merkle trees with every write, so that they always match the store
 * (I45).
 */
export interface TreesToKeep {
  /**
   * Called when a key's state changes from one digest to another, in the same step in which the batch is applied.
   * {@link NO_DIGEST} means "no state".
   */
  changed(partition: number, hash: bigint, before: bigint, after: bigint): void;
  /**
   * Called if the partition's tree may be wrong: the digest that it contained for a key is not known, or a reported
   * change did not happen.
   */
  doubt(partition: number): void;
}
