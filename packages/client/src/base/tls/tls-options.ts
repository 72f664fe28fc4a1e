/** The type of the option `tls`. It uses no types of Node.js, so that programs compile without those. */

/**
 * The certificates for encrypted connections. All fields are PEM texts, such as the contents of the files that `kvorum
 * certs` writes.
 */
export interface TlsOptions {
  /** The certificate of the certificate authority that has signed the nodes' certificates: the contents of `ca.crt`. */
  readonly ca: string | Uint8Array;
  /**
   * This client's own certificate: the contents of the file `tls.crt`. If it is given together with `key`, the contents
   * of the file `tls.key`, the client need not send a token. It then has the permissions of the access token whose name
   * is in the certificate.
   */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
}
