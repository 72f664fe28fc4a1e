/**
 * The files of the web console, which the build copies from `packages/console` into this package. They are read into
 * memory when the first one is requested. Each also has a copy compressed with gzip, because browsers accept Brotli
 * only over TLS.
 */
import type { OutgoingHttpHeaders } from "node:http";
import { extname } from "node:path";
import { readConsole } from "./folder.js";

/**
 * The console's Content Security Policy. The browser runs only scripts that this node serves as files, and contacts
 * only this node. With trusted types it also refuses to create HTML from text, so that a stored value cannot become
 * part of the page, even if the page's code has a mistake.
 */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data: blob:",
  "connect-src 'self'",
  "form-action 'none'",
  "base-uri 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const contentTypes: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

export interface ConsoleFile {
  readonly headers: OutgoingHttpHeaders;
  readonly plain: Buffer;
  readonly gzip: Buffer;
}

const files = new Map<string, ConsoleFile>();

/** Returns a file of the console by its path below `/`, such as `assets/index-1a2b.js`; undefined if there is none. */
export function consoleFile(path: string): ConsoleFile | undefined {
  if (files.size === 0) readFiles();
  return files.get(path);
}

/** Returns the compressed or the plain file, depending on `Accept-Encoding`. */
export function encoded(file: ConsoleFile, accepted = ""): { headers: OutgoingHttpHeaders; body: Buffer } {
  const takesGzip = accepted.split(",").some((range) => /^\s*(gzip|\*)\s*(;\s*q=(?!0(\.0*)?\s*$).*)?$/i.test(range));
  return takesGzip
    ? { headers: { ...file.headers, "Content-Encoding": "gzip" }, body: file.gzip }
    : { headers: { ...file.headers }, body: file.plain };
}

function readFiles(): void {
  for (const { path, plain, gzip } of readConsole()) {
    const contentType = contentTypes[extname(path)];
    if (contentType !== undefined) files.set(path, { headers: headersOf(path, contentType), plain, gzip });
  }
}

/**
 * The name of each asset contains a hash of its content, so browsers may cache it forever. The HTML page, which refers
 * to these names, must be revalidated each time.
 */
function headersOf(path: string, contentType: string): OutgoingHttpHeaders {
  return {
    "Content-Type": contentType,
    "Cache-Control": path.startsWith("assets/") ? "public, max-age=31536000, immutable" : "no-cache",
    "Content-Security-Policy": POLICY,
    "Cross-Origin-Opener-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    Vary: "Accept-Encoding",
  };
}
