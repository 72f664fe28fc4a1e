/**
 * Serializes a JSON response in pieces. Built as one string, a large response would block the event loop for long, and
 * take up to twelve times the size of its values on the heap.
 */
import { withoutPause, type Steps } from "@kvorum/core";
import { asBuffer } from "./value-document.js";

/** A part of a JSON response that is already serialized, and is inserted as it is. */
export class RawJson {
  constructor(readonly bytes: Uint8Array) {}

  /**
   * The serialized part as bytes, or as a string if it is short. Short parts are cheaper as strings: `joining`, which
   * assembles the response, concatenates those, but takes a separate step for each piece of bytes.
   */
  get piece(): string | Uint8Array {
    return this.bytes.length > SHORT_BYTES ? this.bytes : asBuffer(this.bytes).toString();
  }
}

export type Pieces = Iterable<string | Uint8Array>;

const PIECE_CHARS = 256 * 1024;
const SHORT_BYTES = 4 * 1024;
const PART_CHARS = 16;

/**
 * Yields the same text as `JSON.stringify` does for plain data, but in pieces, so that a large response need not be
 * built in one step that blocks the event loop. A `RawJson` inside the data is inserted as it is.
 */
export function* jsonPieces(root: unknown): Pieces {
  // An explicit stack is used, because nested generators would pass each piece up through all levels.
  const open = [partsOf(root)];
  for (let top = open[0]; top !== undefined; top = open.at(-1)) {
    const { done, value } = top.next();
    if (done === true) open.pop();
    else if (typeof value === "string" || value instanceof Uint8Array) yield value;
    else open.push(partsOf(value.part));
  }
}

function* partsOf(value: unknown): Generator<string | Uint8Array | { readonly part: unknown }, void, void> {
  if (value instanceof RawJson) return yield value.piece;
  if (typeof value !== "object" || value === null || roomAfter(value, PIECE_CHARS) > 0)
    return yield JSON.stringify(value ?? null);
  const isList = Array.isArray(value);
  let comma = "";
  yield isList ? "[" : "{";
  for (const [name, part] of Object.entries(value)) {
    if (part === undefined && !isList) continue;
    yield isList ? comma : `${comma}${JSON.stringify(name)}:`;
    yield { part };
    comma = ",";
  }
  yield isList ? "]" : "}";
}

/**
 * Finds out whether a value is small enough for one call of `JSON.stringify`, by subtracting an estimate of its length
 * in JSON from `room`, in characters. It stops as soon as the result is 0 or less, so that a large value is not
 * traversed whole. A `RawJson` uses up all the room, because `JSON.stringify` cannot insert it as it is.
 */
function roomAfter(value: unknown, room: number): number {
  if (value instanceof RawJson) return 0;
  let left = room - PART_CHARS;
  if (typeof value === "string") return left - value.length;
  if (typeof value !== "object" || value === null) return left;
  for (const part of Array.isArray(value) ? value : Object.values(value))
    if ((left = roomAfter(part, left)) <= 0) break;
  return left;
}

/**
 * Joins the pieces into one buffer, and yields between large chunks so that the caller can pause. Returns undefined as
 * soon as the finished chunks exceed `bytesMax`; the last short one is not checked.
 */
export function* joining(pieces: Pieces, bytesMax: number): Steps<Buffer | undefined> {
  const chunks: Uint8Array[] = [];
  let text = "";
  let length = 0;
  for (const piece of pieces) {
    if (typeof piece === "string" && (text += piece).length < PIECE_CHARS) continue;
    for (const chunk of typeof piece === "string" ? [Buffer.from(text)] : [Buffer.from(text), piece]) {
      chunks.push(chunk);
      length += chunk.length;
    }
    text = "";
    if (length > bytesMax) return undefined;
    yield;
  }
  return chunks.length === 0 ? Buffer.from(text) : Buffer.concat([...chunks, Buffer.from(text)]);
}

export function jsonBytes(value: unknown, bytesMax: number): Buffer | undefined {
  return withoutPause(joining(jsonPieces(value), bytesMax));
}
