/** The values of `--cors-origin`: how they may be written, and which web pages they allow to use the node. */

export const ORIGIN_FORMS =
  "an origin without a path, such as https://app.example, https://*.app.example, http://127.0.0.1:3000 or capacitor://localhost";

/**
 * URL schemes that `--cors-origin` refuses, because they identify no web page: all local files share one origin, and
 * `ws:`, `wss:` and `ftp:` are only addresses that a page connects to.
 */
const NOT_OF_PAGES = new Set(["file:", "ws:", "wss:", "ftp:"]);

/**
 * Normalizes an origin to the form in which browsers send it, keeping a wildcard. Undefined if the text is not a web
 * page's origin.
 */
export function normalizedOrigin(written: string): string | undefined {
  const url = /^[a-z][a-z\d+.-]*:\/\/[^/?#@]+\/?$/i.test(written) ? URL.parse(written) : null;
  if (url === null || NOT_OF_PAGES.has(url.protocol)) return undefined;
  // The origin is built by hand, because `url.origin` is "null" for the schemes of mobile apps and browser extensions.
  return `${url.protocol}//${url.host.toLowerCase()}`;
}

/**
 * The warning for a value of `--cors-origin` with a misplaced or too broad `*`, which is ignored and so allows no page;
 * undefined for a valid origin. It is not an error, because the node's other origins must keep working.
 */
export function wildcardProblem(origin: string): string | undefined {
  if (!origin.includes("*") || /^[^:]+:\/\/\*\.(localhost|[^*.:]+(\.[^*.:]+)+)(:\d+)?$/.test(origin)) return undefined;
  return `--cors-origin ${origin} allows no page: a * must stand alone before a domain of your own, as in https://*.app.example`;
}

export class AllowedOrigins {
  readonly #origins: ReadonlySet<string>;

  constructor(origins: readonly string[]) {
    this.#origins = new Set(origins.map((origin) => origin.toLowerCase()).filter((origin) => !wildcardProblem(origin)));
  }

  /**
   * Whether a request's `Origin` header is allowed. In an allowed origin such as `https://*.app.example`, the wildcard
   * stands for one or more subdomain labels, so `app.example` itself does not match. The scheme and port must be equal.
   */
  has(header: string): boolean {
    const origin = header.toLowerCase();
    if (origin.includes("*")) return false;
    if (this.#origins.has(origin)) return true;
    const [, scheme, name = "", port = ""] = /^([^:]+):\/\/([\w.-]{1,253})(:\d+)?$/.exec(origin) ?? [];
    for (let dot = name.indexOf("."); dot > 0; dot = name.indexOf(".", dot + 1))
      if (this.#origins.has(`${scheme}://*.${name.slice(dot + 1)}${port}`)) return true;
    return false;
  }
}
