/** The ports of the two APIs lie next to each other. A client that asks at the wrong one is told so, in a form that it shows. */
import type { HttpExchange } from "./exchange.js";

const STATUS = 421;

/** A problem of the HTTP API, which also has the two members from which an AWS SDK makes its error. */
export function refuseWrongPort(exchange: HttpExchange, detail: string): void {
  const problem = { type: "urn:kvorum:wrong-port", title: "This is another API's port", status: STATUS, detail };
  const body = JSON.stringify({ ...problem, effect: "none", __type: "UnknownOperationException", message: detail });
  exchange.send(STATUS, { "Content-Type": "application/problem+json" }, Buffer.from(`${body}\n`), "wrong-port");
}
