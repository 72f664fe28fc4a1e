/** The response to HTTP clients that connect to the peer port by mistake. It tells them where HTTP is served. */
import { STATUS_CODES } from "node:http";

const STATUS = 421;
const REQUEST = /^(GET|HEAD|PUT|POST|DELETE|OPTIONS|PATCH) [/*h]/;
const LONGEST_METHOD = 9;

/**
 * The HTTP response to send if `first`, the first bytes on a connection, begin an HTTP request; otherwise undefined.
 * `http` is the address at which this node serves HTTP, or empty if that is not known.
 */
export function answerToHttp(first: Uint8Array, http: string): string | undefined {
  const [, method] = REQUEST.exec(Buffer.from(first.subarray(0, LONGEST_METHOD)).toString("latin1")) ?? [];
  if (method === undefined) return undefined;
  const detail = `this is the peer port, for members and typed clients; HTTP is on ${http || "the port of --http (7400)"}`;
  const problem = { type: "urn:kvorum:peer-port", title: "This is the peer port", status: STATUS, detail };
  // The text is repeated as `message`, because an AWS SDK shows only that field.
  const body = `${JSON.stringify({ ...problem, effect: "none", message: detail })}\n`;
  const head =
    `HTTP/1.1 ${STATUS} ${STATUS_CODES[STATUS]}\r\nConnection: close\r\nContent-Type: application/problem+json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n`;
  return method === "HEAD" ? head : head + body;
}
