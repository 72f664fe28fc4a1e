/**
 * Rejects malformed addresses and CA certificates for a link to another site. It also requires TLS, unless that site is
 * on loopback, or the link or the node has `--insecure` (I652).
 */
import { X509Certificate } from "node:crypto";
import { fail, ok, quote, type LinkTarget, type Outcome } from "@kvorum/core";
import { isLoopback } from "../../config/address.js";

export const LINK_PATH = "/v1/link";

/**
 * Validates a link's target, and returns it normalized: each address as `http[s]://HOST[:PORT][/PREFIX]`, and `ca` with
 * nothing but its certificates. `isNodeInsecure` (the node's `--insecure`) allows plain HTTP but is not copied into the
 * result, so that permission ends when the node runs without the flag.
 */
export function checkLinkTarget({ to, token, ca, insecure }: LinkTarget, isNodeInsecure = false): Outcome<LinkTarget> {
  // This is checked first, because later errors quote the address, and a password or a query may be secret.
  if (/[@?#]/.test(to)) return fail("bad-parameter", "a link's address has no user, password, query or fragment");
  const addresses = new Set<string>();
  for (const given of to.split(",")) {
    const url = urlOf(given.trim(), Boolean(ca));
    if (url === undefined)
      return fail("bad-parameter", `a link's address is a URL such as https://hq.example, not ${quote(given)}`);
    if (url.protocol === "http:" && !isOnLoopback(url) && insecure !== true && !isNodeInsecure)
      return fail(
        "link-refused",
        `beyond loopback a link needs TLS, or others could read its token and data: use https:// instead of ${url.origin}, or allow it with --insecure`,
      );
    const path = url.pathname.replace(/(?<!\/)\/+$/, "");
    addresses.add(url.origin + (path.endsWith(LINK_PATH) ? path.slice(0, -LINK_PATH.length) : path));
  }
  const certificates = ca ? certificatesOf(ca) : ok(undefined);
  if (!certificates.ok) return certificates;
  return ok({ to: [...addresses].join(), token, ca: certificates.value, insecure: insecure === true });
}

export function isOnLoopback(url: URL): boolean {
  return isLoopback({ host: hostOf(url), port: 0 });
}

/** The URL's host name, without the brackets of an IPv6 address. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "");
}

function urlOf(text: string, hasCa: boolean): URL | undefined {
  // Rejects typing mistakes that the URL parser would accept with a surprising meaning. For example, it would read
  // "https" as a host name, and the port "7400" as the address 0.0.28.232.
  if (/[\s\\]|^\/|^\d+$|^(?:http|ws)s?(?![\w.-]|:\/\/[^/])/i.test(text)) return undefined;
  if (!text.includes("://")) {
    const plain = urlOf(`http://${text}`, hasCa);
    return plain !== undefined && isOnLoopback(plain) && !hasCa ? plain : urlOf(`https://${text}`, hasCa);
  }
  const url = URL.parse(text.replace(/^ws/i, "http"));
  return url !== null && /^https?:$/.test(url.protocol) && url.port !== "0" ? url : undefined;
}

/** Extracts the certificates from a PEM text, without what surrounds them, such as a byte order mark and comments. */
function certificatesOf(pem: string): Outcome<string> {
  if (pem.includes("PRIVATE KEY"))
    return fail("bad-parameter", "a link's ca contains a private key; give only the other site's CA certificate");
  const found = pem.split("-----BEGIN CERTIFICATE-----").slice(1).map(certificateOf);
  if (found.length === 0)
    return fail(
      "bad-parameter",
      "a link's ca must be certificates in PEM, which begin with -----BEGIN CERTIFICATE-----",
    );
  if (found.includes(undefined))
    return fail("bad-parameter", `certificate ${found.indexOf(undefined) + 1} of the link's ca is damaged or cut off`);
  return ok([...new Set(found)].join(""));
}

function certificateOf(text: string): string | undefined {
  const [, base64 = ""] = /^([\s\w+/=]*)-----END CERTIFICATE-----/.exec(text) ?? [];
  try {
    return new X509Certificate(Buffer.from(base64, "base64")).toString();
  } catch {
    return undefined;
  }
}
