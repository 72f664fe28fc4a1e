/**
 * Makes certificates for a cluster: one certificate authority, and below it a certificate for each member and client.
 * Keys are on the curve P-256, which every browser knows. `kvorum certs` calls this.
 */
import "reflect-metadata";
import { randomBytes, webcrypto, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate as Issued,
  X509CertificateGenerator,
  type JsonGeneralName,
} from "@peculiar/x509";
import type { Certified } from "@kvorum/core";

/** A certificate and its private key, as PEM texts. */
export interface Issue {
  readonly cert: string;
  readonly key: string;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;
/** How far a certificate's validity is backdated, because the clocks of other machines may be behind. */
const BEFORE_MS = 3_600_000;

export async function issueAuthority(days: number): Promise<Issue> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    ...validity(days),
    keys,
    signingAlgorithm: ALGORITHM,
    // The name has a random part, because TLS would confuse the certificates of two certificate authorities with the
    // same name.
    name: `CN=Kvorum ${randomBytes(4).toString("hex")}`,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return await pemOf(certificate, keys.privateKey);
}

/**
 * Issues a certificate for a member or a client, signed by `authority`. `hosts` are further names and addresses by
 * which browsers and HTTP clients reach a member.
 */
export async function issueFor(
  { role, names }: Certified,
  hosts: readonly string[],
  authority: Issue,
  days: number,
): Promise<Issue> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const der = PemConverter.decodeFirst(authority.key);
  const signingKey = await webcrypto.subtle.importKey("pkcs8", der, ALGORITHM, false, ["sign"]);
  const all: JsonGeneralName[] = names.map((name) => ({ type: "url", value: `kvorum:${role}:${name}` }));
  for (const host of hosts) all.push({ type: isIP(host) === 0 ? "dns" : "ip", value: host });
  const uses =
    role === "member" ? [ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth] : [ExtendedKeyUsage.clientAuth];
  const issuer = new Issued(authority.cert);
  const certificate = await X509CertificateGenerator.create({
    ...validity(days),
    signingKey,
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    subject: `CN=${names[0]}`,
    issuer: issuer.subject,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension(uses),
      new SubjectAlternativeNameExtension(all),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return await pemOf(certificate, keys.privateKey);
}

export function endOf({ cert }: Issue): string {
  return new Date(new X509Certificate(cert).validTo).toISOString().slice(0, 10);
}

function validity(days: number): { notBefore: Date; notAfter: Date; serialNumber: string } {
  const nowMs = Date.now();
  // The serial number begins with 01, because it must be positive, and a first bit of 1 would make it negative.
  const serialNumber = `01${randomBytes(15).toString("hex")}`;
  return { notBefore: new Date(nowMs - BEFORE_MS), notAfter: new Date(nowMs + days * DAY_MS), serialNumber };
}

async function pemOf(certificate: Issued, key: webcrypto.CryptoKey): Promise<Issue> {
  const pkcs8 = await webcrypto.subtle.exportKey("pkcs8", key);
  return { cert: certificate.toString("pem"), key: PemConverter.encode(pkcs8, PemConverter.PrivateKeyTag) };
}
