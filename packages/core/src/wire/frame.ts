/**
 * The frames of the peer protocol: a fixed header, then one encoded message. Layout in design/formats/frame.md.
 *
 * The header contains the cluster's id, so that clusters never mix; the request id, which pairs a reply with its
 * request; and the time left for the request, so that no node works on requests that have expired.
 */
import { MalformedError, Reader, type TextCodec, type Writer } from "../base/bytes.js";
import type { AllowedFrames, Encoder, MessageSet } from "./message-set.js";
import type { Envelope, Message } from "./messages.js";
import { isSpoken, OLDEST_PROTOCOL, PROTOCOL_VERSION } from "./protocol.js";

export const FRAME_MAGIC = 0x4b56; // "KV"
/** The first two bytes of an HTTP response. They show that the connection was opened to the HTTP port by mistake. */
const HTTP_MAGIC = 0x4854; // "HT"
/**
 * The number of the message `refused`. It is the same in all protocol versions, so that any release can tell any other
 * why they cannot work together.
 */
const REFUSED = 2;
export const FRAME_HEADER_BYTES = 24;
const U32_MAX = 0xffff_ffff;
/**
 * The estimated memory overhead of one buffered fragment of a frame, in addition to its bytes. It matters if a frame
 * arrives byte by byte.
 */
const PIECE_BYTES = 512;

/** The cluster id in frames of joining nodes and clients that do not know their cluster yet. */
export const NO_CLUSTER = 0n;

/** Appends a frame: magic u16, version u8, kind u8, payload bytes u32, request id u32, deadline ms u32, cluster id u64, payload. */
export function encodeFrame(encoder: Encoder<Message>, writer: Writer, clusterId: bigint, envelope: Envelope): void {
  const start = writer.length;
  writer.u16(FRAME_MAGIC);
  writer.u16(0);
  writer.u32(0);
  writer.u32(envelope.requestId);
  // Round the deadline up, because 0 would mean that no response is expected.
  writer.u32(Math.min(Math.ceil(envelope.deadlineMs), U32_MAX));
  writer.u64(clusterId);
  const { message } = envelope;
  const kind = encoder.encode(writer, message);
  // A greeting has the same form in all releases, and its header tells which release the sender runs.
  const protocol = message.kind === "hello" ? (message.protocol ?? PROTOCOL_VERSION) : encoder.protocol;
  writer.patchU8(start + 2, protocol);
  writer.patchU8(start + 3, kind);
  writer.patchU32(start + 4, writer.length - start - FRAME_HEADER_BYTES);
}

export interface Frame {
  readonly clusterId: bigint;
  readonly envelope: Envelope;
}

/**
 * Splits a byte stream into frames.
 *
 * Blobs in the decoded messages are not copied. They are slices of the chunks passed in, or of a joined copy if the
 * frame spans several chunks. A slice keeps its whole chunk in memory (up to 64 KiB from a socket). So copy any blob
 * that you keep for longer than it takes to handle the frame and fsync its data. Chunks must not be modified
 * afterwards.
 *
 * Throws {@link MalformedError} if the stream is not valid; the connection must then be closed.
 */
export class FrameParser {
  /**
   * The fragments received so far of an incomplete frame or header. `#held` is their total length, and `#wanted` is the
   * length at which the frame or header is complete.
   */
  #pieces: Uint8Array[] = [];
  #held = 0;
  #wanted = 0;
  /**
   * The kinds of frame that the other side may send from now on, with their maximum sizes. Undefined allows all kinds.
   */
  allowed: AllowedFrames | undefined;
  /**
   * Encodes the frames that go the other way on this connection. The side that opens a connection sends requests before
   * it has the other side's greeting, so this begins with the form of the last release, which both releases read.
   */
  encoder: Encoder<Message>;
  #isEnded = false;

  /** `frameBytesMax` includes the header. It may be raised once the other side has been identified. */
  constructor(
    readonly messages: MessageSet<Message>,
    readonly text: TextCodec,
    public frameBytesMax: number,
  ) {
    this.encoder = messages.encoderFor(OLDEST_PROTOCOL);
  }

  /** The estimated memory that the buffered fragments of an incomplete frame take. */
  get heldBytes(): number {
    return this.#held + this.#pieces.length * PIECE_BYTES;
  }

  /**
   * Call this when this side has ended the connection. Buffered bytes are dropped, and all further bytes are ignored.
   */
  end(): void {
    this.#isEnded = true;
    this.#forget();
  }

  /** Calls `deliver` for each frame that `chunk` completes, in order. */
  push(chunk: Uint8Array, deliver: (frame: Frame) => void): void {
    if (this.#isEnded) return;
    let at = this.#held === 0 ? 0 : this.#complete(chunk, deliver);
    const reader = new Reader(this.text, chunk);
    while (chunk.length - at >= FRAME_HEADER_BYTES && !this.#isEnded) {
      const size = this.#frameBytes(chunk, at);
      if (chunk.length - at < size) return this.#begin(chunk, at, size);
      deliver(this.#decode(reader, at, size));
      at += size;
    }
    if (at < chunk.length && !this.#isEnded) this.#begin(chunk, at, FRAME_HEADER_BYTES);
  }

  /**
   * Completes the buffered frame with the first bytes of `chunk`, and delivers it. Returns the offset in `chunk` at
   * which the next frame starts, so that the caller can decode the remaining frames without copying them.
   */
  #complete(chunk: Uint8Array, deliver: (frame: Frame) => void): number {
    let at = this.#hold(chunk, 0);
    if (this.#wanted === FRAME_HEADER_BYTES && this.#held === FRAME_HEADER_BYTES) {
      this.#wanted = this.#frameBytes(this.#joined(), 0);
      at = this.#hold(chunk, at);
    }
    if (this.#held < this.#wanted) return chunk.length;
    const frame = this.#joined();
    this.#forget();
    deliver(this.#decode(new Reader(this.text, frame), 0, frame.length));
    return at;
  }

  #begin(chunk: Uint8Array, at: number, wanted: number): void {
    this.#wanted = wanted;
    this.#hold(chunk, at);
  }

  /**
   * Buffers the bytes of `chunk` from offset `at`, but no more than the incomplete frame or header still needs. Returns
   * the offset after them.
   */
  #hold(chunk: Uint8Array, at: number): number {
    const end = Math.min(chunk.length, at + this.#wanted - this.#held);
    this.#pieces.push(chunk.subarray(at, end));
    this.#held += end - at;
    return end;
  }

  /**
   * Copies the buffered fragments into one array. Memory is allocated only for bytes that have arrived, never for the
   * size that a header announces.
   */
  #joined(): Uint8Array {
    const bytes = new Uint8Array(this.#held);
    let at = 0;
    for (const piece of this.#pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return bytes;
  }

  #forget(): void {
    this.#pieces = [];
    this.#held = 0;
  }

  #frameBytes(bytes: Uint8Array, at: number): number {
    const magic = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
    if (magic === HTTP_MAGIC)
      throw new MalformedError("this is the HTTP port; clients and members use the one of --listen (7401)");
    if (magic !== FRAME_MAGIC) throw new MalformedError("this is not Kvorum's peer protocol");
    const version = bytes[at + 2] as number;
    const kind = bytes[at + 3] as number;
    if (!isSpoken(version) && kind !== REFUSED) {
      const why = "only releases that follow each other work together";
      throw new MalformedError(`peer protocol version ${version}, this node speaks ${PROTOCOL_VERSION}: ${why}`);
    }
    const size = readU32(bytes, at + 4) + FRAME_HEADER_BYTES;
    const most = Math.min(this.frameBytesMax, this.allowed === undefined ? Infinity : (this.allowed[kind] ?? 0));
    if (most === 0) throw new MalformedError(`message kind ${kind} is not for this side of the connection to send now`);
    if (size > most) throw new MalformedError(`a frame of ${size} bytes, at most ${most}`);
    return size;
  }

  #decode(reader: Reader, at: number, size: number): Frame {
    reader.moveTo(at + 8, at + size);
    const requestId = reader.u32();
    const deadlineMs = reader.u32();
    const clusterId = reader.u64();
    const protocol = reader.bytes[at + 2] as number;
    const message = this.messages.decode(reader.bytes[at + 3] as number, reader, protocol);
    // Leftover bytes are an error, except in a frame from a newer release, which may have appended fields (decision
    // 47).
    if (protocol <= PROTOCOL_VERSION) reader.finish();
    if (message.kind !== "hello") return { clusterId, envelope: { requestId, deadlineMs, message } };
    this.encoder = this.messages.encoderFor(protocol);
    return { clusterId, envelope: { requestId, deadlineMs, message: { ...message, protocol } } };
  }
}

function readU32(bytes: Uint8Array, at: number): number {
  const view = (bytes[at] as number) * 0x100_0000;
  return view + (((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));
}
