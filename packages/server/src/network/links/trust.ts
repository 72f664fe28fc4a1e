/** Decides which TLS certificates this node accepts when it opens a link's connection to another site (I652). */
import { checkServerIdentity, createSecureContext, type ConnectionOptions } from "node:tls";
import { hostOf } from "./target.js";

type Trust = Pick<ConnectionOptions, "rejectUnauthorized" | "checkServerIdentity" | "secureContext">;

interface NativeContext {
  addCACert(pem: string): void;
}

/**
 * Returns the TLS options for a connection to `url`. The server's certificate must be for that host, and come from a
 * certificate authority that Node.js trusts by default. If `ca` is given, that authority is trusted as well.
 */
export function trustFor(url: URL, ca: string | undefined): Trust {
  const trust: Trust = {
    rejectUnauthorized: true,
    // The host is named explicitly, because in a proxy's tunnel to an IP address, Node.js would compare the certificate
    // with the name of the proxy.
    checkServerIdentity: (_host, certificate) => checkServerIdentity(hostOf(url), certificate),
  };
  if (ca === undefined) return trust;
  // The link's CA is added to the default trust store through the native context. The TLS option `ca` would replace
  // that store, and it cannot be rebuilt from `rootCertificates`, which lacks the system's certificates.
  const secureContext = createSecureContext({ allowPartialTrustChain: true });
  (secureContext.context as NativeContext).addCACert(ca);
  return { ...trust, secureContext };
}
