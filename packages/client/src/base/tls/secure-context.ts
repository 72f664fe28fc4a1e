/** Converts a client's option `tls` into Node's `SecureContext`. */
import type { SecureContext } from "node:tls";
import type { PemFile } from "./pem.js";
import { checkTls } from "./tls-files.js";
import type { TlsOptions } from "./tls-options.js";

/**
 * Validates the certificates and the key in `options`, and builds Node's TLS context from them. If the client
 * authenticates with an access token (`hasToken`), the dates, chain and key usage of its own certificate are not
 * checked, because members then ignore that certificate.
 * @throws Error if they are damaged, or cannot work, for example because the client's certificate has expired.
 */
export function secureContextOf(options: TlsOptions, hasToken: boolean): SecureContext {
  const given = (field: "cert" | "key"): PemFile | undefined => {
    const content = options[field];
    return content === undefined ? undefined : { name: `tls.${field}`, content };
  };
  try {
    const files = { ca: { name: "tls.ca", content: options.ca ?? "" }, cert: given("cert"), key: given("key") };
    const { pem } = checkTls(files, hasToken ? [] : ["clientAuth"], Date.now());
    return process.getBuiltinModule("node:tls").createSecureContext(pem);
  } catch (error) {
    throw new Error(`tls can't be used: ${(error as Error).message}`, { cause: error });
  }
}
