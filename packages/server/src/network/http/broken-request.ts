/**
 * Responds to requests that Node.js could not parse as HTTP, or that did not arrive in time. Node.js reports such an
 * error with only the socket and no response object, so the response is written directly to the socket.
 */
import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { LingerLimits } from "./linger.js";
import type { Answer, HttpProblem } from "./refusal.js";

/**
 * Handles the server's `clientError` event: responds to a request that is not valid HTTP, or did not arrive in time, by
 * writing directly to its socket. The socket stays open for a while and discards what the client still sends: closing a
 * connection with unread bytes resets it, and the client may then miss the response.
 */
export function answerBrokenRequest(
  error: NodeJS.ErrnoException,
  socket: Socket,
  api: { answerTo(problem: HttpProblem): Answer },
  limits: LingerLimits,
): void {
  // The parser reports its error again for each further chunk of the request, which has had its response already.
  if (socket.writableEnded && error.code?.startsWith("HPE_")) return;
  if (error.code === "ECONNRESET" || !socket.writable) {
    socket.destroy();
    return;
  }
  const { status, headers, body } = api.answerTo(problemOf(error.code));
  const all = Object.entries({ Connection: "close", ...headers, "Content-Length": body.length });
  const lines = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    ...all.map(([name, value]) => `${name}: ${String(value)}`),
  ];
  socket.end(Buffer.concat([Buffer.from(`${lines.join("\r\n")}\r\n\r\n`), body]));
  const deadline = setTimeout(() => socket.destroy(), limits.httpLingerIdleMs).unref();
  socket.once("close", () => clearTimeout(deadline));
}

function problemOf(errorCode: string | undefined): HttpProblem {
  const describe = (code: HttpProblem["code"], detail: string): HttpProblem => ({ code, detail, effect: "none" });
  switch (errorCode) {
    case "HPE_HEADER_OVERFLOW":
      return describe(
        "headers-too-large",
        "the request line and headers are more than is taken; shorten the key or the headers",
      );
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return describe("request-timeout", "the request did not arrive completely in time; send it again");
    default:
      return describe(
        "malformed-request",
        "the request is not well-formed HTTP/1.1; bytes outside ASCII are percent-encoded in its target",
      );
  }
}
