/** Which certificates a calling site accepts (I652). */
import { checkServerIdentity, createSecureContext, type ConnectionOptions } from "node:tls";
import { hostOf } from "./target.js";

type Trust = Pick<ConnectionOptions, "rejectUnauthorized" | "checkServerIdentity" | "secureContext">;

interface NativeContext {
  addCACert(pem: string): void;
}

/** Trusts the link's `ca` and everything that Node.js trusts by default, for the host of `url`. */
export function trustFor(url: URL, ca: string | undefined): Trust {
  const trust: Trust = {
    rejectUnauthorized: true,
    // In a tunnel to an IP address, Node.js would compare the certificate with the name of the proxy.
    checkServerIdentity: (_host, certificate) => checkServerIdentity(hostOf(url), certificate),
  };
  if (ca === undefined) return trust;
  // The option `ca` would replace the default store, and `rootCertificates` lacks those of the system.
  const secureContext = createSecureContext({ allowPartialTrustChain: true });
  (secureContext.context as NativeContext).addCACert(ca);
  return { ...trust, secureContext };
}
