/**
 * Loaded into each node with `--import`, to count the frames that it sends by their kind, which its metrics do not tell. It reads only the
 * headers (design/formats/frame.md), so it costs little and works with any checkout. On SIGWINCH, it writes the counts to stderr.
 */
import { Socket } from "node:net";
import { isMainThread } from "node:worker_threads";

const MAGIC = 0x4b56;
const HEADER_BYTES = 24;
const KIND_AT = 3;
const LENGTH_AT = 4;

/** By the number of the kind. */
const counts = Array.from({ length: 256 }, () => 0);

/** A node writes only whole frames. */
function count(bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at + HEADER_BYTES <= bytes.length && view.getUint16(at) === MAGIC;) {
    const kind = view.getUint8(at + KIND_AT);
    counts[kind] = (counts[kind] ?? 0) + 1;
    at += HEADER_BYTES + view.getUint32(at + LENGTH_AT);
  }
}

if (isMainThread) {
  const write = Reflect.get(Socket.prototype, "write") as (...args: unknown[]) => boolean;
  Socket.prototype.write = function (this: Socket, chunk: unknown, encoding?: unknown, done?: unknown): boolean {
    if (chunk instanceof Uint8Array) count(chunk);
    return write.call(this, chunk, encoding, done);
  };
  process.on("SIGWINCH", () => console.error(`frames sent: ${counts.join()}`));
}
