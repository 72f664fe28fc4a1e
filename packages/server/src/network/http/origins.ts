/**
 * Rejects requests from web pages that are neither the node's own nor allowed by `--cors-origin` (I120). A user's
 * browser may be able to reach this node, and would send it the requests of any page that the user has open. The
 * headers `Origin` and `Sec-Fetch-Site` show which page has sent a request. An unknown name in `Host` is rejected too,
 * because a hostile site may have pointed its own domain name at this node.
 */
import { quoted } from "@kvorum/core/checks";
import { isIP } from "node:net";
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import { AllowedOrigins, normalizedOrigin } from "../../config/allowed-origins.js";

export interface OriginOptions {
  /**
   * Host names by which clients may address this node, without ports. IP addresses, names without a dot, and names in
   * the local domains of container tools, such as `host.docker.internal`, are always allowed.
   */
  readonly hosts: readonly string[];
  /** Whether the node's TLS certificate lists this host name. Such a name is allowed as if it were in `hosts`. */
  readonly isCertified?: (host: string) => boolean;
  /** The origins of web pages that may use this node, such as `https://app.example` or `https://*.app.example`. */
  readonly corsOrigins: readonly string[];
  /**
   * Whether requests through a reverse proxy are accepted, which is the case if the node requires tokens or runs with
   * `--insecure`. On any other node, a proxy would expose unprotected data to other machines, so its requests are
   * accepted only for the health checks and the endpoint for links.
   */
  readonly allowsProxies?: () => boolean;
}

/**
 * An API's CORS rules: what an allowed page may send, and which response headers it may read. Each field is a
 * comma-separated list.
 */
export interface CorsRules {
  readonly methods: string;
  readonly requestHeaders: string;
  readonly answerHeaders: string;
}

/**
 * The domains under which containers find their host and each other. Names in them are always accepted as a request's
 * `Host`, because nobody can register them in the public DNS, so a hostile site cannot point one at this node.
 */
const LOCAL_DOMAINS = [
  ...["docker", "testcontainers", "containers", "rancher-desktop", "lima", "orb", "minikube", "k3d"].map(
    (tool) => `.${tool}.internal`,
  ),
  ".localhost",
  ".cluster.local",
  ".clusterset.local",
  ".svc",
  ".orb.local",
  ".dns.podman",
];
const PREFLIGHT_SECONDS = "600";
/** How many allowed values of `Host` are remembered, so that they need not be parsed for every request. */
const JUDGED_MAX = 64;

export class Origins {
  readonly #hosts: ReadonlySet<string>;
  readonly #corsOrigins: AllowedOrigins;
  readonly #isCertified: OriginOptions["isCertified"];
  readonly #judged = new Set<string>();
  readonly allowsProxies: () => boolean;

  constructor({ hosts, corsOrigins, isCertified, allowsProxies = () => true }: OriginOptions) {
    this.allowsProxies = allowsProxies;
    this.#isCertified = isCertified;
    this.#hosts = new Set(hosts.map(comparable));
    this.#corsOrigins = new AllowedOrigins(corsOrigins);
  }

  /**
   * Why a request with these headers is rejected; undefined if it is allowed. `route` is the path of the route that it
   * matched.
   */
  refusalOf(headers: IncomingHttpHeaders, route: string): string | undefined {
    const { host, origin } = headers;
    if (host !== undefined && !this.#judged.has(host)) {
      if (!this.#isKnown(host)) return unknownHost(host);
      if (this.#judged.size < JUDGED_MAX) this.#judged.add(host);
    }
    // A hyperlink or a redirect on any web site may open the console's page. Opening it changes nothing, and that web
    // site cannot read it.
    if (route === "/" && headers["sec-fetch-mode"] === "navigate") return undefined;
    if (origin === undefined) return this.#refusalOfSite(headers);
    if (this.#corsOrigins.has(origin)) return undefined;
    const site = headers["sec-fetch-site"];
    if (site === undefined || site === "same-origin") {
      // A page is allowed if this node has served it. The console's scripts (`/assets/`) are no secret, and browsers
      // load them with an `Origin`, so for them it need not match `Host`.
      if (isOwn(origin, host) || route.startsWith("/assets/")) return undefined;
      // The origin differs from `Host`, but a proxy may have replaced `Host`, so the page may still be the node's own
      // console. The browser confirms that with `Sec-Fetch-Site`, but only over HTTPS and on loopback. Elsewhere the
      // proof is the header `Kvorum-Path`, which the console sends: a page of another origin needs a CORS preflight to
      // send that header, and the node never allows it in one.
      const page = URL.parse(origin);
      if (page !== null && (site !== undefined || headers["kvorum-path"] !== undefined)) {
        // To prevent DNS rebinding (see `#isKnown`), the page's host name must be one by which clients may address this
        // node. An HTTPS page may have any name, because the attack does not work over HTTPS.
        return page.protocol === "https:" || this.#isKnown(page.host) ? undefined : unknownHost(page.host);
      }
    }
    const advice =
      normalizedOrigin(origin) === undefined
        ? "a local file or a sandboxed frame cannot be allowed, so serve the page over HTTP or under a scheme of its own"
        : `to allow that page, start the node with --cors-origin ${quoted(shown(origin))}`;
    return `a web page of ${shown(origin)} sent this request; ${advice}`;
  }

  /**
   * Headers that allow a page of another origin to read the response; undefined if the request does not come from an
   * allowed one.
   */
  answerHeadersFor(origin: string | undefined, cors: CorsRules): OutgoingHttpHeaders | undefined {
    if (origin === undefined || !this.#corsOrigins.has(origin)) return undefined;
    return {
      "Access-Control-Allow-Origin": origin,
      "Access-Control-Expose-Headers": cors.answerHeaders,
      Vary: "Origin",
    };
  }

  /**
   * Before some requests a browser asks whether the page may send them (a "preflight" with OPTIONS). Returns the
   * headers of the response that permits them. Returns undefined if the request is no preflight, or the page's origin
   * is not among the allowed ones.
   */
  preflightHeadersFor(
    method: string | undefined,
    headers: IncomingHttpHeaders,
    cors: CorsRules,
  ): OutgoingHttpHeaders | undefined {
    if (method !== "OPTIONS" || headers["access-control-request-method"] === undefined) return undefined;
    if (this.answerHeadersFor(headers.origin, cors) === undefined) return undefined;
    return {
      "Access-Control-Allow-Methods": cors.methods,
      "Access-Control-Allow-Headers": [cors.requestHeaders, ...furtherHeaders(headers)].join(", "),
      "Access-Control-Max-Age": PREFLIGHT_SECONDS,
      // Some browsers ask for this permission when a page from the internet sends a request to a private address.
      ...(headers["access-control-request-private-network"] === "true" && {
        "Access-Control-Allow-Private-Network": "true",
      }),
    };
  }

  /**
   * Whether `host` is a name by which clients may address this node: a configured one, one in its certificate, or a
   * safe one. Checking this prevents DNS rebinding: a hostile site can make its own domain name point to this node's
   * address, so that the browser treats the node as a part of that site. But the browser still sends the site's name as
   * `Host`.
   *
   * Three kinds of names are safe. IP addresses are not looked up. Names without a dot, such as those of containers,
   * are only defined in the local network. So are those in {@link LOCAL_DOMAINS}.
   */
  #isKnown(host: string): boolean {
    const name = comparable(host);
    const isSafe = isIP(name) !== 0 || !name.includes(".") || LOCAL_DOMAINS.some((domain) => name.endsWith(domain));
    return isSafe || this.#hosts.has(name) || this.#isCertified?.(name) === true;
  }

  /**
   * Checks a request without `Origin`, which browsers omit from simple GETs. Such GETs change nothing, but cost work.
   * So they are rejected if `Sec-Fetch-Site` says that a page of another origin sent them, unless the user followed a
   * hyperlink within the same web site (the same registrable domain).
   */
  #refusalOfSite(headers: IncomingHttpHeaders): string | undefined {
    const site = headers["sec-fetch-site"];
    const isForeign = site === "cross-site" || (site === "same-site" && headers["sec-fetch-mode"] !== "navigate");
    if (!isForeign) return undefined;
    return "a web page of another site sent this request; to open this page yourself, type its address into the browser";
  }
}

/**
 * The headers that a CORS preflight asks for, and that are granted. Tracing, caches and frameworks add headers of their
 * own, so an allowed page may send any. The exception is `Kvorum-Path`, by which the node recognizes its own pages.
 */
function furtherHeaders({ "access-control-request-headers": asked = "" }: IncomingHttpHeaders): string[] {
  const names = asked.split(",").map((name) => name.trim().toLowerCase());
  return names.filter((name) => /^[\w.-]+$/.test(name) && name !== "kvorum-path");
}

/**
 * Whether this node served the web page that sent a request: the page's `origin` has the same name and port as the
 * request's `Host`. The scheme may differ, if a proxy in front of the node handles TLS.
 */
function isOwn(origin: string, host: string | undefined): boolean {
  const at = origin.indexOf("://");
  return at > 0 && host !== undefined && origin.slice(at + 3).toLowerCase() === host.toLowerCase();
}

/** The host name without port, brackets and final dot, in lower case: `Node1.Example.:7400` becomes `node1.example`. */
function comparable(host: string): string {
  const bracketed = /^\[([^\]]*)\](?::\d+)?$/.exec(host);
  if (bracketed !== null) return (bracketed[1] as string).toLowerCase();
  const name = isIP(host) === 6 ? host : host.replace(/:\d*$/, "");
  return name.toLowerCase().replace(/\.$/, "");
}

function unknownHost(host: string): string {
  const name = comparable(host);
  return `this node is not known as ${shown(name)}; if that is its name, start it with --http-hosts ${quoted(shown(name))}`;
}

/** Makes text from a header short and printable, so that an error message can quote it. */
function shown(text: string): string {
  const plain = text.replaceAll(/[^\x21-\x7e]/g, "?");
  return plain.length > 100 ? `${plain.slice(0, 100)}…` : plain;
}
