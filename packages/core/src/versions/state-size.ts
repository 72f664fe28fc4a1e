/**
 * Measures an encoded state without decoding it, so that the memory for decoding can be estimated first. The decoded
 * objects can take thirty times the memory of the bytes.
 */
import { MalformedError, Reader } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import { OPERATION_ID_BYTES } from "./operation.js";
import { stateLayout } from "./state-codec.js";
import { SHOWN_ACTORS_MAX } from "./version-vector.js";

export interface StateSize {
  bytes: number;
  siblings: number;
  /** The number of runs in the state's version vector, whose counters are run-length encoded (see chain-runs.ts). */
  vectorRuns: number;
  /**
   * The total number of runs in the run-length encoded version vectors of all siblings. Each sibling has one as its
   * clock. A touch has a second one (`Touch.repeats`), which names the writes whose value it repeats.
   */
  clockRuns: number;
  /** The total number of actors in the siblings' clocks, as a response would list them one by one. */
  clockActors: number;
  /**
   * The number of siblings whose clock equals the state's version vector, and is therefore not encoded separately. If a
   * merge changes the state's vector, each of these clocks may have to be encoded in full.
   */
  sharedClocks: number;
  /** The total size of the deduplication records that the siblings carry for replaced writes. */
  receiptBytes: number;
  /** The size of the longest content type, node name or writer name. */
  textBytes: number;
}

const { FORMAT, flag, extension } = stateLayout;
const CHECK_BYTES = 8;

/**
 * Counts the parts of an encoded state without decoding it. Stops early once the number of siblings, or of runs in its
 * vectors, exceeds `most`.
 *
 * @throws MalformedError for some malformed states, but not for all
 */
export function sizeOfState(body: Uint8Array, most = Infinity): StateSize {
  const reader = new Reader(noText, body);
  const format = reader.u8();
  if (format < FORMAT.STAYING || format > FORMAT.EXTENDED) throw new MalformedError(`a state of format ${format}`);
  reader.uvarint();
  if (format !== FORMAT.STAYING) skipNumbers(reader, reader.count(1, most));
  const vector = sizeOfVector(reader, most);
  const siblings = vector.runs > most ? 0 : reader.count();
  const size = {
    bytes: body.length,
    siblings,
    vectorRuns: vector.runs,
    clockRuns: 0,
    clockActors: 0,
    sharedClocks: 0,
    receiptBytes: 0,
    textBytes: 0,
  };
  for (let left = siblings > most ? 0 : siblings; left > 0 && size.clockRuns <= most; left--) {
    const flags = reader.u8();
    // Skip the dot (three numbers) and the timestamp.
    skipNumbers(reader, 4);
    const clock = flags & flag.OWN_CLOCK ? sizeOfVector(reader, most) : vector;
    size.clockRuns += clock.runs;
    if (clock.runs > most) break;
    if (clock.actors <= SHOWN_ACTORS_MAX) size.clockActors += clock.actors;
    if (clock === vector) size.sharedClocks++;
    if (flags & flag.WITH_OPERATION) reader.raw(OPERATION_ID_BYTES + CHECK_BYTES);
    if (flags & flag.WITH_REPLACED) size.receiptBytes += blobBytes(reader);
    if (flags & flag.WITH_EXPIRY) reader.uvarint();
    for (let texts = flags & flag.WITH_WRITER ? 3 : 2; texts > 0; texts--)
      size.textBytes = Math.max(size.textBytes, blobBytes(reader));
    reader.skipBlob();
    const more = format === FORMAT.EXTENDED ? reader.u8() : 0;
    if (more & extension.WITH_CHANGES) reader.skipBlob();
    if (more & extension.WITH_TOUCH) {
      reader.uvarint();
      size.clockRuns += sizeOfVector(reader, most).runs;
    }
  }
  return size;
}

function sizeOfVector(reader: Reader, most: number): { runs: number; actors: number } {
  const size = { runs: 0, actors: 0 };
  for (let instances = reader.uvarint(); instances > 0; instances--) {
    reader.u48();
    for (let lifetimes = positive(reader); lifetimes > 0; lifetimes--) {
      skipNumbers(reader, 2);
      for (let runs = positive(reader); runs > 0; runs--) {
        if (++size.runs > most) return size;
        const chains = reader.uvarint();
        if (reader.uvarint() > 0) size.actors += chains;
      }
    }
  }
  return size;
}

function positive(reader: Reader): number {
  const count = reader.uvarint();
  if (count === 0) throw new MalformedError("an empty part of a vector");
  return count;
}

function skipNumbers(reader: Reader, count: number): void {
  for (let left = count; left > 0; left--) reader.uvarint();
}

function blobBytes(reader: Reader): number {
  const from = reader.skipBlob();
  return reader.offset - from;
}
