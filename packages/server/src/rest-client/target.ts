/** Parses the URL of a node as users type it, with or without `http://`. */
import { usageError } from "../terminal/exit.js";

export interface Target {
  readonly url: string;
  readonly hostname: string;
  readonly port: string;
  readonly base: string;
}

export function targetOf(text: string): Target {
  const { protocol, host, hostname, port, pathname } = parseUrl(text);
  const base = pathname.replace(/\/$/, "");
  return {
    url: `${protocol}//${host}${base}`,
    hostname: hostname.replace(/^\[(.*)\]$/, "$1"),
    port: port || (protocol === "https:" ? "443" : "80"),
    base,
  };
}

function parseUrl(text: string): URL {
  try {
    const url = new URL(text.includes("://") ? text : `http://${text}`);
    if ((url.protocol === "http:" || url.protocol === "https:") && url.search === "" && url.hash === "") return url;
  } catch {
    // An unparsable text gets the same error as any other invalid URL, below.
  }
  throw usageError(`${JSON.stringify(text)} is not a node's URL; give one such as http://127.0.0.1:7400`);
}
