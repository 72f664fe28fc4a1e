/** The values of `--cors-origin`: how they may be written, and which pages they allow. */

export const ORIGIN_FORMS =
  "an origin without a path, such as https://app.example, https://*.app.example, http://127.0.0.1:3000 or capacitor://localhost";

/** No page has such an origin of its own. All local files share one, and the others are the schemes of addresses that a page calls. */
const NOT_OF_PAGES = new Set(["file:", "ws:", "wss:", "ftp:"]);

/** The form in which browsers send this origin, with its wildcard. Undefined if the text is no origin of a page. */
export function normalizedOrigin(written: string): string | undefined {
  const url = /^[a-z][a-z\d+.-]*:\/\/[^/?#@]+\/?$/i.test(written) ? URL.parse(written) : null;
  if (url === null || NOT_OF_PAGES.has(url.protocol)) return undefined;
  // `url.origin` is "null" for the schemes of apps and extensions.
  return `${url.protocol}//${url.host.toLowerCase()}`;
}

/**
 * Why a normalized origin allows no page, or undefined. That only causes a warning, because the node's
 * other origins must go on working.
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

  /** A wildcard stands for one or more labels, so it covers neither the domain itself nor another scheme or port. */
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
