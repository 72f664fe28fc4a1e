/**
 * A register's outbox holds the changes of its value that may not have been published to its change stream yet. The
 * outbox is part of the register's state, so a change and its stream record are committed together (I477).
 * design/formats/stream.md has the bytes.
 */
import type { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { compareBallots, readBallot, writeBallot, type Ballot } from "../ballot.js";

export interface Change {
  readonly shard: string;
  /** The version that the register got by this change. */
  readonly version: Ballot;
  /**
   * A length, in pages, that the stream's shard had before this change was first sent to it. The change can only be in
   * later pages, so the search for a duplicate starts there. It is undefined until a proposer knows such a length, and
   * the change is not sent before that.
   */
  readonly floor: number | undefined;
  readonly record: Uint8Array;
}

/** The changes of a register that are waiting to be published to its stream, the oldest first. */
export type Outbox = readonly Change[];

export const NO_CHANGES: Outbox = [];

/** Says that a stream's shard has received all of a register's changes up to and including the version `upTo`. */
export interface Published {
  readonly shard: string;
  readonly upTo: Ballot;
}

export function isFull(outbox: Outbox): boolean {
  const bytes = outbox.reduce((sum, { record }) => sum + record.length, 0);
  return outbox.length >= limits.outboxChangesMax || bytes >= limits.outboxBytesMax;
}

/**
 * Removes from the outbox the changes that were published to this shard, up to the version `upTo`. Returns the same
 * array if there are none.
 */
export function without(outbox: Outbox, { shard, upTo }: Published): Outbox {
  const left = outbox.filter((change) => change.shard !== shard || compareBallots(change.version, upTo) > 0);
  return left.length === outbox.length ? outbox : left;
}

/**
 * Fills in `floor` for the changes in the outbox that lack it. That is the number of pages that the stream's shard has
 * before the change is first sent to the shard's appender. The change can only land in a later page, so the check that
 * it is not appended twice can skip the pages up to there. Returns the same array if `floorOf` knows no such number for
 * any of the changes.
 */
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

/**
 * Decodes an outbox. The stream records in the result share their memory with the reader's bytes. @throws
 * MalformedError
 */
export function readOutbox(reader: Reader): Outbox {
  return Array.from({ length: reader.count(6, limits.listItemsMax) }, () => ({
    shard: reader.string(),
    version: readBallot(reader),
    floor: reader.uvarint() || undefined,
    record: reader.blob(),
  }));
}
