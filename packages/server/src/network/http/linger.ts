/**
 * Responds to a request before its body has arrived, in such a way that the client receives the response. If a
 * connection is closed while unread data arrives, the kernel resets it, and the client may lose the response (RFC 9112
 * §9.6). So the response is sent first, and then the rest of the body is read and dropped, up to a limit.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";

export interface LingerLimits {
  readonly httpLingerBytesMax: number;
  readonly httpLingerIdleMs: number;
}

/**
 * Sends a response before the request's body has arrived, and then discards that body, up to a limit, before it closes
 * the connection. Closing at once would reset it, and the client could lose the response. `headers` must contain the
 * content length: the connection stays open after the last byte, so the client could not otherwise tell that the
 * response is complete.
 */
export function answerAndLinger(
  request: IncomingMessage,
  response: ServerResponse,
  answer: { readonly status: number; readonly headers: OutgoingHttpHeaders; readonly body: Uint8Array | undefined },
  limits: LingerLimits,
): void {
  response.writeHead(answer.status, { ...answer.headers, Connection: "close" });
  if (answer.body === undefined) response.flushHeaders();
  else response.write(answer.body);

  let allowedBytes = limits.httpLingerBytesMax;
  // Ending the response closes the connection, because its headers say `Connection: close`.
  const close = (): void => {
    if (!response.writableEnded) response.end();
  };
  request.on("data", (chunk: Buffer) => {
    allowedBytes -= chunk.length;
    if (allowedBytes < 0) close();
  });
  request.once("end", close);
  request.once("close", close);
  // After this time without data, Node's server destroys the connection.
  request.socket.setTimeout(limits.httpLingerIdleMs);
  request.resume();
}
