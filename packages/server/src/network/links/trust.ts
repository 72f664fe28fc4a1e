/** Which certificates a calling site accepts (I652). */
import { readFileSync } from "node:fs";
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
  for (const pem of [ca, ...extraAuthorities()]) (secureContext.context as NativeContext).addCACert(pem);
  return { ...trust, secureContext };
}

/** Node.js 20 leaves these out of a store to which a certificate is added. */
function extraAuthorities(): string[] {
  try {
    return [readFileSync(process.env["NODE_EXTRA_CA_CERTS"] ?? "", "utf8")];
  } catch {
    // Node.js has warned at its start if the variable names no readable file.
    return [];
  }
}
