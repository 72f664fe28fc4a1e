/**
 * Answers requests that Node's parser could not read as HTTP, or that did not arrive in time. Since there is no
 * response object for them, the problem document is written directly to the socket.
 */
import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { PROBLEM_TYPE, problemDocument, problemKinds } from "./problem.js";
import type { Problem, ProblemName } from "./problem.js";

/**
 * Handles the server's `clientError`. No part of the request was carried out. What the client still sends is thrown
 * away for `lingerMs`: closing a connection with unread bytes resets it, and the client may then miss the answer.
 */
export function answerBrokenRequest(error: NodeJS.ErrnoException, socket: Socket, lingerMs: number): void {
  // The parser reports its error again for each further piece of the request.
  if (socket.writableEnded && error.code?.startsWith("HPE_")) return;
  if (error.code === "ECONNRESET" || !socket.writable) {
    socket.destroy();
    return;
  }
  const problem = problemOf(error.code);
  const { status } = problemKinds[problem.code];
  const body = JSON.stringify(problemDocument(problem, undefined));
  socket.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: ${PROBLEM_TYPE}\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
  const deadline = setTimeout(() => socket.destroy(), lingerMs).unref();
  socket.once("close", () => clearTimeout(deadline));
}

function problemOf(errorCode: string | undefined): Problem {
  const describe = (code: ProblemName, detail: string): Problem => ({ code, detail, effect: "none" });
  switch (errorCode) {
    case "HPE_HEADER_OVERFLOW":
      return describe(
        "headers-too-large",
        "the request line and headers are more than is taken; shorten the key or the headers",
      );
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return describe("request-timeout", "the request was not whole in time; send it again");
    default:
      return describe(
        "malformed-request",
        "the request is not well-formed HTTP/1.1; bytes outside ASCII are percent-encoded in its target",
      );
  }
}
