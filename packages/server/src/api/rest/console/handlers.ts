/** The web console: its page at `/`, its assets, and the live data that it shows. */
import { consoleFile, encoded } from "./files.js";
import type { Exchange } from "../exchange.js";
import { ProblemError } from "../problem.js";
import { decodeSegment } from "../target.js";
import type { Target } from "../target.js";

const PAGE = "index.html";
const PLACE_OF_FILE = 2;

export function page(exchange: Exchange): void {
  sendFile(exchange, PAGE);
}

export function asset(exchange: Exchange, { path }: Target): void {
  sendFile(exchange, `assets/${decodeSegment(path[PLACE_OF_FILE] ?? "", "the file's name")}`);
}

function sendFile(exchange: Exchange, path: string): void {
  const file = consoleFile(path);
  if (file === undefined) {
    const isBuilt = consoleFile(PAGE) !== undefined;
    const why = isBuilt ? "this version's console has no such file; load its page again" : "run npm run build";
    throw new ProblemError("not-found", why);
  }
  const { headers, body } = encoded(file, String(exchange.request.headers["accept-encoding"] ?? ""));
  exchange.send(200, headers, body);
}

export function events(exchange: Exchange): void {
  exchange.api.events.open(exchange);
}
