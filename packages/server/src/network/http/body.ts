/** Reads the body of a request into memory, if it is within a limit. */
import type { HttpExchange } from "./exchange.js";
import { Refusal } from "./refusal.js";

const EMPTY = new Uint8Array(0);

/**
 * Calls `done` once with the whole body. The request is refused as `overloaded` if the arriving bytes do not fit into
 * the connections' memory. A large body that has arrived also waits for the memory to process it, and is refused in the
 * same way if there is none. A body above `bytesMax` is refused as `too-large`: by a {@link Refusal} that this function
 * throws if the headers announce the length, and otherwise when the limit is exceeded. After a refusal, or if the
 * client disconnects, `done` is not called.
 */
export function readBody(exchange: HttpExchange, bytesMax: number, done: (body: Uint8Array) => void): void {
  const { request } = exchange;
  const { headers } = request;
  const isChunked = headers["transfer-encoding"] !== undefined;
  const announcedBytes = isChunked ? 0 : Number(headers["content-length"] ?? 0);
  if (announcedBytes > bytesMax) throw tooLarge(exchange, `${announcedBytes} bytes`, bytesMax);
  if (announcedBytes === 0 && !isChunked) return done(EMPTY);
  // The client may have disconnected while the request was queued. The stream then emits no further event to wait for.
  if (request.destroyed) return exchange.abandon();
  if (!isChunked && request.complete && request.readableLength === announcedBytes) {
    // A small body usually arrives with its headers, and needs no listeners.
    exchange.received(announcedBytes);
    // Without a size, `read` would return only the first chunk.
    return done(request.read(announcedBytes) as Buffer);
  }
  exchange.askForBody();
  exchange.connection.expects(true);
  collect(exchange, bytesMax, done);
}

function collect(exchange: HttpExchange, bytesMax: number, done: (body: Uint8Array) => void): void {
  const { request } = exchange;
  const chunks: Buffer[] = [];
  let length = 0;

  const take = (chunk: Buffer): void => {
    length += chunk.length;
    if (length > bytesMax) throw tooLarge(exchange, "more", bytesMax);
    exchange.received(chunk.length);
    chunks.push(chunk);
  };
  const onData = (chunk: Buffer): void => {
    exchange.run(() => take(chunk));
    if (exchange.open) return;
    // The request has its response already, for example because its body is too large. So the rest of the body is
    // ignored and the chunks are released.
    stop();
    chunks.length = 0;
  };
  const onEnd = (): void => {
    stop();
    exchange.connection.expects(false);
    exchange.inTurn(length, () =>
      exchange.afterBody(() =>
        done(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks.splice(0), length)),
      ),
    );
  };
  const onClose = (): void => {
    stop();
    exchange.abandon();
  };
  const stop = (): void => {
    request.off("data", onData).off("end", onEnd).off("close", onClose);
  };
  request.on("data", onData).on("end", onEnd).on("close", onClose);
}

function tooLarge(exchange: HttpExchange, size: string, bytesMax: number): Refusal {
  return new Refusal("too-large", exchange.tooLarge(size, bytesMax));
}
