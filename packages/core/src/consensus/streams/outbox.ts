/**
 * A register's outbox: the changes of its value that may not be in their stream yet. It is part of the state, so a change
 * and its record are chosen together (I477). docs/formats/stream.md has the bytes.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";

export interface Change {
  readonly shard: string;
  /** The version that the change has made. */
  readonly version: Ballot;
  /**
   * A length that the shard had before the change was first sent, so that only later pages can have it.
   * Undefined until a proposer knows one; so long the change is not sent.
   */
  readonly floor: number | undefined;
  readonly record: Uint8Array;
}

/** The oldest change first. */
export type Outbox = readonly Change[];

export const NO_CHANGES: Outbox = [];

/** A shard has the register's changes up to this version. */
export interface Published {
  readonly shard: string;
  readonly upTo: Ballot;
}

export function isFull(outbox: Outbox): boolean {
  const bytes = outbox.reduce((sum, { record }) => sum + record.length, 0);
  return outbox.length >= limits.outboxChangesMax || bytes >= limits.outboxBytesMax;
}

/** The same outbox if nothing is removed. */
export function without(outbox: Outbox, { shard, upTo }: Published): Outbox {
  const left = outbox.filter((change) => change.shard !== shard || compareBallots(change.version, upTo) > 0);
  return left.length === outbox.length ? outbox : left;
}

/** The same outbox if no change gets a floor. */
export function withFloors(outbox: Outbox, floorOf: (shard: string) => number | undefined): Outbox {
  if (outbox.every(({ shard, floor }) => floor !== undefined || floorOf(shard) === undefined)) return outbox;
  return outbox.map((change) => ({ ...change, floor: change.floor ?? floorOf(change.shard) }));
}

export function writeOutbox(writer: Writer, outbox: Outbox): void {
  writer.uvarint(outbox.length);
  for (const { shard, version, floor, record } of outbox) {
    writer.string(shard);
    writeBallot(writer, version);
    writer.uvarint(floor ?? 0);
    writer.blob(record);
  }
}

/** The records are slices of the reader's bytes. @throws MalformedError */
export function readOutbox(reader: Reader): Outbox {
  return Array.from({ length: reader.count(6, limits.listItemsMax) }, () => ({
    shard: reader.string(),
    version: readBallot(reader),
    floor: reader.uvarint() || undefined,
    record: reader.blob(),
  }));
}
