/** Sends the body of a request: at once, or only after the server has had the chance to refuse it. */
import type { ClientRequest } from "node:http";
import type { LazyBody, HttpRequest } from "./messages.js";

/**
 * How long to wait after the server's `100 Continue` before sending a request's body. A server or proxy may send that
 * interim response automatically, and refuse the request immediately afterwards. The pause lets such a refusal arrive
 * before a large body is sent in vain.
 */
const REFUSAL_GRACE_MS = 20;
const OFFER_UNANSWERED_MS = 1000;

export function isOffered(body: HttpRequest["body"], offer: boolean | undefined): boolean {
  return body !== undefined && ("open" in body || offer === true);
}

export function sendBody(outgoing: ClientRequest, { body, offer }: HttpRequest): void {
  if (body === undefined) {
    outgoing.end();
  } else if (!isOffered(body, offer)) {
    outgoing.end(body);
  } else {
    offerBody(outgoing, body);
  }
}

/**
 * Sends a request with `Expect: 100-continue`: first the headers, and then the body, unless the server refuses the
 * request in between. The body follows {@link REFUSAL_GRACE_MS} after the server's `100 Continue`, or after
 * `OFFER_UNANSWERED_MS` if the server says nothing.
 */
function offerBody(outgoing: ClientRequest, body: Uint8Array | LazyBody): void {
  let settled = false;
  const send = (): void => {
    if (settled) return;
    settle();
    if (!("open" in body)) return void outgoing.end(body);
    const source = body.open();
    source.on("error", (error) => outgoing.destroy(error));
    outgoing.on("close", () => source.destroy());
    source.pipe(outgoing);
  };
  // A server or proxy may ignore `Expect: 100-continue`. After this time the body is sent anyway (RFC 9110 §10.1.1).
  let timer = setTimeout(send, OFFER_UNANSWERED_MS);
  const settle = (): void => {
    settled = true;
    clearTimeout(timer);
  };
  outgoing.on("continue", () => {
    clearTimeout(timer);
    timer = setTimeout(send, REFUSAL_GRACE_MS);
  });
  outgoing.on("response", settle);
  outgoing.on("close", settle);
  outgoing.flushHeaders();
}
