/**
 * Answers a request before its body has arrived, in such a way that the client receives the answer. If a connection is
 * closed while unread data arrives, the system resets it, and the client loses the answer (RFC 9112 §9.6). So the
 * answer is sent first, then the rest of the body is read and dropped, up to a limit.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";

export interface LingerLimits {
  readonly httpLingerBytesMax: number;
  readonly httpLingerIdleMs: number;
}

/** `headers` must contain the content length, because the connection stays open after the end of the answer. */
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
  // Closes the connection, because the answer says `Connection: close`.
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
