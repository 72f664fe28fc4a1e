/**
 * The error for a client that calls the REST API on the DynamoDB API's port, or the reverse. Both speak HTTP, and so
 * are easy to confuse.
 */
import type { HttpExchange } from "./exchange.js";

const STATUS = 421;

/**
 * Responds with a body that both kinds of client can show: a problem document of the REST API, with the two fields from
 * which an AWS SDK builds its error (`__type` and `message`).
 */
export function refuseWrongPort(exchange: HttpExchange, detail: string): void {
  const problem = { type: "urn:kvorum:wrong-port", title: "This is another API's port", status: STATUS, detail };
  const body = JSON.stringify({ ...problem, effect: "none", __type: "UnknownOperationException", message: detail });
  exchange.send(STATUS, { "Content-Type": "application/problem+json" }, Buffer.from(`${body}\n`), "wrong-port");
}
