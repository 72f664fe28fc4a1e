/**
 * Reads a request's path and query from the original URL. Common routers and URL classes silently repair wrong
 * encodings: `%FF` becomes U+FFFD, `..` removes a segment, and `#` cuts off the rest. A store must not do that, because
 * the result would be a different key. So each part is decoded once, and invalid UTF-8 is refused.
 */
import { ProblemError } from "./problem.js";

export interface RawTarget {
  /**
   * The parts of the path between its slashes, still percent-encoded: `/v1/kv/a/b` gives `["", "v1", "kv", "a", "b"]`.
   */
  readonly path: readonly string[];
  /** The text after the first `?`, still percent-encoded. */
  readonly query: string;
}

/** The percent-decoded parameters of a query, by name. */
export type Query = ReadonlyMap<string, string>;

/** What a handler gets: the path, and those query parameters of its operation that the request has. */
export interface Target extends Pick<RawTarget, "path"> {
  readonly query: Query;
}

const NO_PARAMETERS: Query = new Map();
const PERCENT = 0x25;
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function parseTarget(url: string): RawTarget {
  const at = url.startsWith("/") ? 0 : startOfPath(url);
  const mark = url.indexOf("?", at);
  const path = mark < 0 ? url.slice(at) : url.slice(at, mark);
  return { path: segmentsOf(path), query: mark < 0 ? "" : url.slice(mark + 1) };
}

/**
 * Gives the same result as `path.split("/")`. That would take several times as long, because it calls into V8's
 * runtime.
 */
function segmentsOf(path: string): string[] {
  const segments: string[] = [];
  let from = 0;
  for (let slash = path.indexOf("/"); slash >= 0; slash = path.indexOf("/", from)) {
    segments.push(path.slice(from, slash));
    from = slash + 1;
  }
  segments.push(path.slice(from));
  return segments;
}

/** Decodes one segment of a path. `what` is its name in the error message. */
export function decodeSegment(text: string, what: string): string {
  if (!text.includes("%")) return text;
  const bytes = percentDecode(text);
  if (bytes === undefined) {
    throw new ProblemError(
      "bad-parameter",
      `${what} has a % without two hex digits after it; a percent sign is sent as %25`,
    );
  }
  try {
    return utf8.decode(bytes);
  } catch {
    throw new ProblemError("bad-parameter", `${what} is not UTF-8 once percent-decoded; encode it as UTF-8 first`);
  }
}

/** Reads the parameters of a query. Unknown and repeated names are refused. A `+` means a space, as in HTML forms. */
export function parseQuery(query: string, known: readonly string[]): Query {
  if (query === "") return NO_PARAMETERS;
  const parameters = new Map<string, string>();
  for (const pair of query.split("&")) {
    if (pair === "") continue;
    const mark = pair.indexOf("=");
    const name = decodeParameter(mark < 0 ? pair : pair.slice(0, mark), "a parameter's name");
    if (!known.includes(name)) throw new ProblemError("bad-parameter", unknownParameter(name, known));
    if (parameters.has(name)) throw new ProblemError("bad-parameter", `the parameter ${name} is there twice`);
    parameters.set(name, decodeParameter(mark < 0 ? "" : pair.slice(mark + 1), `the parameter ${name}`));
  }
  return parameters;
}

/**
 * Reads one parameter without rejecting unknown others. This is for code that does not know all of the operation's
 * parameters, such as the check of a grant before the handler runs.
 */
export function parameterOf(query: string, name: string): string | undefined {
  if (query === "") return undefined;
  const isIt = (pair: string): boolean => decodeParameter(pair.split("=", 1)[0] ?? "", "a parameter's name") === name;
  return parseQuery(query.split("&").filter(isIt).join("&"), [name]).get(name);
}

function unknownParameter(name: string, known: readonly string[]): string {
  const shown = JSON.stringify(name.length > 80 ? `${name.slice(0, 80)}…` : name);
  const taken = known.length === 0 ? "none is taken here" : `taken here: ${known.join(", ")}`;
  return `unknown parameter ${shown}; ${taken}`;
}

function decodeParameter(text: string, what: string): string {
  return decodeSegment(text.includes("+") ? text.replaceAll("+", " ") : text, what);
}

/** Where the path begins. Proxies may send a whole URL, `http://host/path`. */
function startOfPath(url: string): number {
  const authority = /^[A-Za-z][A-Za-z0-9+.-]*:\/\/[^/?]*/.exec(url);
  return authority === null ? 0 : authority[0].length;
}

function percentDecode(text: string): Uint8Array | undefined {
  // Each character is one byte: Node.js allows only ASCII in a URL, and decodes a header as Latin-1.
  const bytes = new Uint8Array(text.length);
  let length = 0;
  for (let i = 0; i < text.length; i++) {
    let byte = text.charCodeAt(i);
    if (byte === PERCENT) {
      byte = hexPair(text.charCodeAt(i + 1), text.charCodeAt(i + 2));
      if (byte < 0) return undefined;
      i += 2;
    }
    bytes[length++] = byte;
  }
  return bytes.subarray(0, length);
}

/** The byte that two hex digits stand for, given their character codes; -1 if either is not a hex digit. */
function hexPair(high: number, low: number): number {
  const a = hexDigit(high);
  const b = hexDigit(low);
  return a < 0 || b < 0 ? -1 : a * 16 + b;
}

function hexDigit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const letter = code | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x61 + 10 : -1;
}
