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
  /** All keys below this hash were merged. */
  readonly fromHash: bigint | typeof ENDED;
}

export class Checkpoints {
  /** The checkpoints, by partition and then by the member from which the data is copied. */
  readonly #known = new Map<number, Map<string, Checkpoint>>();

  constructor(
    readonly primitives: Primitives,
    readonly storage: Storage,
  ) {}

  static load(primitives: Primitives, storage: Storage, done: (checkpoints: Checkpoints) => void): void {
    const checkpoints = new Checkpoints(primitives, storage);
    const read = (name: string, value: Uint8Array): void => {
      const bytes = unseal(primitives, name, value);
      // A damaged checkpoint is ignored: the transfer starts again.
      if (bytes !== undefined) checkpoints.#note(decode(primitives, bytes));
    };
    storage.scanMeta(metaPrefix, read, () => done(checkpoints));
  }

  /** The writes that remove all checkpoints from disk. */
  static removals(storage: Storage, done: (meta: readonly MetaWrite[]) => void): void {
    const meta: MetaWrite[] = [];
    const remove = (name: string): number => meta.push({ name, value: undefined });
    storage.scanMeta(metaPrefix, remove, () => done(meta));
  }

  /** The hash from which to continue; 0 if there is no checkpoint for this transfer. */
  get({ partition, epoch, from }: TransferId): bigint | typeof ENDED {
    const known = this.#known.get(partition)?.get(from);
    return known?.epoch === epoch ? known.fromHash : 0n;
  }

  /** Stores a checkpoint without waiting for the disk. If it is lost, a part of the transfer is repeated. */
  keep(checkpoint: Checkpoint): void {
    this.#note(checkpoint);
    const name = nameOf(checkpoint);
    this.storage.apply(
      { meta: [{ name, value: seal(this.primitives, name, encode(this.primitives, checkpoint)) }] },
      () => {},
    );
  }

  /** Removes a partition's checkpoints, except those of the epoch `except`. */
  forget(partition: number, except?: number): void {
    const meta = this.forgotten(partition, except);
    if (meta.length > 0) this.storage.apply({ meta }, () => {});
  }

  /**
   * Like {@link forget}, but removes the partition's checkpoints only from memory, and returns the writes that remove
   * them from disk.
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
    const known = this.#known.get(partition) ?? new Map<string, Checkpoint>();
    this.#known.set(partition, known.set(from, checkpoint));
  }
}

function nameOf({ partition, from }: TransferId): string {
  return `${metaPrefix}${partition.toString(16).padStart(4, "0")}/${from}`;
}

/** Encodes a checkpoint as: partition u16, epoch uvarint, from string, ended u8, hash u64. */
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
