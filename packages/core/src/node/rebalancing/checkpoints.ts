/** Stores the progress of each transfer on disk, so that a node can continue it after a crash. */
import { Reader, Writer } from "../../base/bytes.js";
import type { Primitives } from "../../base/primitives.js";
import { seal, unseal } from "../../base/sealed.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";

const metaPrefix = "transfer/";

/** The checkpoint of a transfer that has finished: the whole partition was merged from that source. */
export const ENDED = "ended";

export interface TransferId {
  readonly partition: number;
  /**
   * The epoch of the assignment that requires the transfer. 0 if the partition is merged because this node may have
   * lost data.
   */
  readonly epoch: number;
  readonly from: string;
}

export interface Checkpoint extends TransferId {
  /**
   * How far the transfer of the partition has come: all keys with a lower hash were fetched from the source and stored.
   * `ENDED` if the transfer is finished.
   */
  readonly fromHash: bigint | typeof ENDED;
}

export class Checkpoints {
  /**
   * The saved progress of each transfer (its *checkpoint*), from which the transfer continues after a failure or a
   * restart. The maps are keyed by partition, and then by the member from which the data is copied.
   */
  readonly #known = new Map<number, Map<string, Checkpoint>>();

  constructor(
    readonly primitives: Primitives,
    readonly storage: Storage,
  ) {}

  static load(primitives: Primitives, storage: Storage, done: (checkpoints: Checkpoints) => void): void {
    const checkpoints = new Checkpoints(primitives, storage);
    const read = (name: string, value: Uint8Array): void => {
      const bytes = unseal(primitives, name, value);
      // A damaged checkpoint is ignored, so the transfer whose progress it recorded starts again from the beginning.
      if (bytes !== undefined) checkpoints.#note(decode(primitives, bytes));
    };
    storage.scanMeta(metaPrefix, read, () => done(checkpoints));
  }

  /**
   * Passes `done` the metadata writes that delete the saved progress of all partition transfers from disk, so that each
   * transfer starts again from the beginning.
   */
  static removals(storage: Storage, done: (meta: readonly MetaWrite[]) => void): void {
    const meta: MetaWrite[] = [];
    const remove = (name: string): number => meta.push({ name, value: undefined });
    storage.scanMeta(metaPrefix, remove, () => done(meta));
  }

  /**
   * Returns the key hash from which the transfer of a partition from the member `from` continues. It is 0 if no
   * progress was saved for this epoch, and `ENDED` if the transfer is finished.
   */
  get({ partition, epoch, from }: TransferId): bigint | typeof ENDED {
    const known = this.#known.get(partition)?.get(from);
    return known?.epoch === epoch ? known.fromHash : 0n;
  }

  /**
   * Saves how far the transfer of a partition has come, without waiting for the disk. If a crash loses this checkpoint,
   * a part of the transfer is merely repeated.
   */
  keep(checkpoint: Checkpoint): void {
    this.#note(checkpoint);
    const name = nameOf(checkpoint);
    this.storage.apply(
      { meta: [{ name, value: seal(this.primitives, name, encode(this.primitives, checkpoint)) }] },
      () => {},
    );
  }

  /**
   * Removes the saved progress of a partition's transfers, except of those for the assignment with the epoch `except`.
   */
  forget(partition: number, except?: number): void {
    const meta = this.forgotten(partition, except);
    if (meta.length > 0) this.storage.apply({ meta }, () => {});
  }

  /**
   * Forgets the saved progress of a partition's transfers, like {@link forget}, but only in memory. Returns the writes
   * that remove it from disk, which the caller must apply.
   */
  forgotten(partition: number, except?: number): MetaWrite[] {
    const known = this.#known.get(partition);
    if (known === undefined) return [];
    const gone = [...known.values()].filter(({ epoch }) => epoch !== except);
    for (const { from } of gone) known.delete(from);
    if (known.size === 0) this.#known.delete(partition);
    return gone.map((checkpoint) => ({ name: nameOf(checkpoint), value: undefined }));
  }

  #note(checkpoint: Checkpoint): void {
    const { partition, from } = checkpoint;
    this.#known.getOrInsertComputed(partition, () => new Map()).set(from, checkpoint);
  }
}

function nameOf({ partition, from }: TransferId): string {
  return `${metaPrefix}${partition.toString(16).padStart(4, "0")}/${from}`;
}

/**
 * Encodes the progress of a transfer. The fields are, in order: the partition (u16), the epoch (uvarint), the source's
 * name (string), whether the transfer has ended (u8), and the hash from which it continues (u64).
 */
function encode(primitives: Primitives, { partition, epoch, from, fromHash }: Checkpoint): Uint8Array {
  const writer = new Writer(primitives.text);
  writer.u16(partition);
  writer.uvarint(epoch);
  writer.string(from);
  writer.u8(fromHash === ENDED ? 1 : 0);
  writer.u64(fromHash === ENDED ? 0n : fromHash);
  return writer.take();
}

function decode(primitives: Primitives, bytes: Uint8Array): Checkpoint {
  const reader = new Reader(primitives.text, bytes);
  const id: TransferId = { partition: reader.u16(), epoch: reader.uvarint(), from: reader.string() };
  const ended = reader.u8() === 1;
  const hash = reader.u64();
  return { ...id, fromHash: ended ? ENDED : hash };
}
