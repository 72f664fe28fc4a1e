/** The null Dynamo's frames: length, operation, request id, key, value. All frames of one turn of the event loop leave in one write. */
import type { Socket } from "node:net";

export const operations = { put: 1, get: 2, store: 3, digest: 4, reply: 5 } as const;

const SLAB_BYTES = 256 * 1024;
/** Length u32, operation u8, request id u32, key length u16. */
const HEADER_BYTES = 11;

/** `value` is a slice of the received bytes, valid until the next turn of the event loop. */
export type OnFrame = (operation: number, id: number, key: string, value: Buffer | undefined) => void;

/** Splits the bytes of a socket into frames. */
export function frameReader(onFrame: OnFrame): (chunk: Buffer) => void {
  let rest: Buffer | undefined;
  return (chunk) => {
    const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + bytes.readUInt32BE(at);
      if (end > bytes.length) break;
      const valueAt = at + HEADER_BYTES + bytes.readUInt16BE(at + 9);
      const key = bytes.toString("latin1", at + HEADER_BYTES, valueAt);
      onFrame(
        bytes[at + 4] as number,
        bytes.readUInt32BE(at + 5),
        key,
        valueAt < end ? bytes.subarray(valueAt, end) : undefined,
      );
      at = end;
    }
    rest = at < bytes.length ? bytes.subarray(at) : undefined;
  };
}

/** Builds frames in a buffer that is only filled forwards, because the socket may still hold earlier parts of it. */
export class FrameWriter {
  readonly #socket: Socket;
  #slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #from = 0;
  #at = 0;
  #isQueued = false;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  send(operation: number, id: number, key: string, value: Buffer | undefined): void {
    const length = HEADER_BYTES + key.length + (value?.length ?? 0);
    if (this.#at + length > this.#slab.length) this.#renew(length);
    const slab = this.#slab;
    const at = this.#at;
    slab.writeUInt32BE(length, at);
    slab[at + 4] = operation;
    slab.writeUInt32BE(id, at + 5);
    slab.writeUInt16BE(key.length, at + 9);
    slab.write(key, at + HEADER_BYTES, "latin1");
    value?.copy(slab, at + HEADER_BYTES + key.length);
    this.#at = at + length;
    if (this.#isQueued) return;
    this.#isQueued = true;
    process.nextTick(this.#flush);
  }

  #renew(length: number): void {
    this.#write();
    this.#slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, length));
    this.#from = this.#at = 0;
  }

  readonly #flush = (): void => {
    this.#isQueued = false;
    this.#write();
  };

  #write(): void {
    if (this.#at === this.#from) return;
    const written = this.#slab.subarray(this.#from, this.#at);
    this.#from = this.#at;
    this.#socket.write(written);
  }
}
