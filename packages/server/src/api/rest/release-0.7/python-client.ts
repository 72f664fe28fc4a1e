/** Recognizes the Python client of release 0.7, which does not say that its program may have a model. */
import type { IncomingMessage } from "node:http";

/** Unlike curl, browsers and the HTTP libraries of Go and Node.js, it names no user agent and asks for no keep-alive. */
export function isPythonOfRelease07({ headers, url = "" }: IncomingMessage): boolean {
  return headers["user-agent"] === undefined && headers.connection !== "keep-alive" && /[?&]timeout=/.test(url);
}
