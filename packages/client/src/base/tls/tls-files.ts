/**
 * Checks the TLS files of a member or client when they are loaded. OpenSSL loads nearly anything, and the fault would
 * show only later, on the other side of a connection and without the file's name.
 */
import type { X509Certificate } from "node:crypto";
import { warn } from "../platform/node-warn.js";
import { certificatesIn, keyIn, type PemFile } from "./pem.js";

export interface TlsFiles {
  readonly ca: PemFile;
  readonly cert?: PemFile | undefined;
  readonly key?: PemFile | undefined;
}

export interface CheckedTls {
  /** The contents of the files as normalized PEM, to pass to Node's TLS functions. */
  readonly pem: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /**
   * The certificate chain, from this side's own certificate to its root. A member uses it to find the certificate that
   * expires first. A client's chain ends earlier if the files lack an issuer. The chain is empty if this side has no
   * certificate, or is a client that authenticates with a token.
   */
  readonly chain: readonly Link[];
}

export interface Link {
  readonly certificate: X509Certificate;
  /** How messages refer to the certificate, such as `the certificate authority CN=Example in ca.crt`. */
  readonly what: string;
  readonly endsAtMs: number;
}

const USAGES = { serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" } as const;
export type Usage = keyof typeof USAGES;

/**
 * Validates a set of TLS files: that they parse, that the key matches the certificate, and that the chain is complete
 * and valid now. For a client, an incomplete chain only causes a warning. `usages` lists the extended key usages that
 * this side's certificate must allow. It is empty for a client that authenticates with a token, because members ignore
 * that client's certificate, and its chain is then not checked.
 * @throws Error that names the file and the reason
 */
export function checkTls({ ca, cert, key }: TlsFiles, usages: readonly Usage[], nowMs: number): CheckedTls {
  const trusted = certificatesIn(ca);
  if (!trusted.some(isRoot)) {
    const { issuer } = trusted.at(-1) as X509Certificate;
    throw new Error(`${ca.name} holds no root certificate, only an intermediate or a leaf; add ${oneLine(issuer)}`);
  }
  if (cert === undefined && key === undefined) return { pem: { ca: pemOf(trusted) }, chain: [] };
  if (cert === undefined || key === undefined) {
    if (usages.length === 0) return { pem: { ca: pemOf(trusted) }, chain: [] };
    throw new Error(`${(cert ?? key)?.name} is given without its ${cert === undefined ? "certificate" : "key"}`);
  }
  const shown = certificatesIn(cert);
  const secret = keyIn(key);
  const own = shown.find((each) => each.checkPrivateKey(secret));
  if (own === undefined) throw new Error(`${key.name} does not belong to ${cert.name}`);
  const others = shown.filter((each) => each !== own);
  const pem = {
    ca: pemOf(trusted),
    cert: pemOf([own, ...others]),
    key: secret.export({ type: "pkcs8", format: "pem" }).toString(),
  };
  if (usages.length === 0) return { pem, chain: [] };
  const authorities = [
    ...trusted.map((each) => linkOf(each, `the certificate authority ${oneLine(each.subject)} in ${ca.name}`)),
    // A root certificate is trusted only if it is in the `ca` file, so take only intermediates from the `cert` file.
    ...others
      .filter((each) => !isRoot(each))
      .map((each) => linkOf(each, `the intermediate ${oneLine(each.subject)} in ${cert.name}`)),
  ];
  const chain = chainOf(linkOf(own, cert.name), authorities, nowMs);
  const last = (chain.at(-1) as Link).certificate;
  if (!trusted.some((each) => isRoot(each) && each.raw.equals(last.raw))) {
    const problem =
      `${cert.name} does not chain to a certificate authority in ${ca.name}: its issuer ${oneLine(last.issuer)} ` +
      `is missing; append an intermediate to ${cert.name}, or a root to ${ca.name}`;
    // For a member this is an error, because all members trust the same certificate authorities. A client only gets a
    // warning: its certificate may come from a separate authority, which only the members need to know.
    if (usages.includes("serverAuth")) throw new Error(problem);
    warn("KVORUM_TLS_CHAIN", `${problem}. Members will reject it unless they trust that issuer.`);
  }
  for (const link of chain) {
    const problem = timeProblem(link, nowMs) ?? usageProblem(link, usages);
    if (problem !== undefined) throw new Error(`${link.what} ${problem}`);
  }
  return { pem, chain };
}

/**
 * Builds the certificate chain from `own` towards its root, as far as the issuers are among `authorities`. If an
 * authority has several certificates, as after a renewal, it prefers one that is valid now, then a root, and then the
 * one that expires last.
 */
function chainOf(own: Link, authorities: readonly Link[], nowMs: number): Link[] {
  const rank = (link: Link): number => (timeProblem(link, nowMs) === undefined ? link.endsAtMs : 0);
  const best = authorities.toSorted(
    (a, b) =>
      Math.sign(rank(b)) - Math.sign(rank(a)) || +isRoot(b.certificate) - +isRoot(a.certificate) || rank(b) - rank(a),
  );
  const chain = [own];
  for (let last = own.certificate; !isRoot(last);) {
    const issuer = best.find((link) => !chain.includes(link) && isIssuedBy(last, link.certificate));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer.certificate;
  }
  return chain;
}

function timeProblem({ certificate, endsAtMs }: Link, nowMs: number): string | undefined {
  if (endsAtMs < nowMs)
    return `has expired by this machine's clock: it was valid until ${new Date(endsAtMs).toISOString()}`;
  const begin = new Date(certificate.validFrom);
  if (begin.getTime() <= nowMs) return undefined;
  return `is not yet valid by this machine's clock: it begins at ${begin.toISOString()}`;
}

function usageProblem({ certificate }: Link, usages: readonly Usage[]): string | undefined {
  // Node's `keyUsage` is really the extended key usage. A certificate without that extension may be used for anything.
  const allowed = certificate.keyUsage as readonly string[] | undefined;
  const lacking = usages.filter((usage) => allowed?.includes(USAGES[usage]) === false);
  if (lacking.length === 0) return undefined;
  return `lacks the extended key usage ${lacking.join(" and ")}; it needs ${usages.join(" and ")}`;
}

const isIssuedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

const isRoot = (certificate: X509Certificate): boolean =>
  certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey);

const linkOf = (certificate: X509Certificate, what: string): Link => ({
  certificate,
  what,
  endsAtMs: Date.parse(certificate.validTo),
});

const pemOf = (certificates: readonly X509Certificate[]): string =>
  certificates.map((each) => each.toString().trim()).join("\n");

/** Formats a certificate's subject or issuer on one line. Node returns undefined if that name is empty. */
const oneLine = (name: string | undefined): string => name?.replaceAll("\n", ", ") ?? "without a name";
