/** The files of other authorities and tools, at all three entrances: a node, the command line, and a program. */
import "reflect-metadata";
import { createPrivateKey, webcrypto, X509Certificate } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { systemClock } from "@kvorum/client/internal";
import * as x509 from "@peculiar/x509";
import { expect, it, onTestFinished, vi } from "vitest";
import { readTls } from "../../../src/cli/access/tls.js";
import { Certificates } from "../../../src/network/tls/certificates.js";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
const DAY_MS = 86_400_000;
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;

async function issue(name, days, extensions, issuer?) {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const made = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${issuer?.name ?? name}`,
    extensions,
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    notBefore: new Date(Date.now() - 9 * DAY_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
  });
  const key = x509.PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
  return { name, keys, key, cert: `${made.toString("pem")}\n` };
}
const authority = (name, days, issuer?, depth?) =>
  issue(name, days, [new x509.BasicConstraintsExtension(true, depth, true)], issuer);
const member = (issuer, usages = [serverAuth, clientAuth]) => {
  const names = [
    { type: "url", value: "kvorum:member:n1" },
    { type: "dns", value: "*.db.example" },
  ] as const;
  const extensions = [new x509.ExtendedKeyUsageExtension(usages), new x509.SubjectAlternativeNameExtension([...names])];
  return issue("n1", 90, extensions, issuer);
};

const root = await authority("Root", 900);
const middle = await authority("Middle", 20, root);
const ended = await authority("Ended", -1, root);
const leaf = await member(middle);
const good = { ca: root.cert, cert: leaf.cert + middle.cert, key: leaf.key };
const below = ({ cert, key }, issuer) => ({ cert: cert + issuer.cert, key });
const each = (change) => Object.fromEntries(Object.entries(good).map(([name, text]) => [name, change(text)]));
const locked = (type) =>
  createPrivateKey(leaf.key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "secret" });

async function folderWith(changes): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-tls-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const { ca, cert, key } = { ...good, ...changes };
  for (const [name, text] of [
    ["ca.crt", ca],
    ["tls.crt", cert],
    ["tls.key", key],
  ])
    await writeFile(join(folder, name), text);
  return folder;
}
const load = (folder) => Certificates.load({ folder, name: "n1", isOptional: false, clock: systemClock, log() {} });

it.each([
  ["only the intermediate as the authority", { ca: middle.cert }, "ca.crt", /holds no root certificate.*CN=Root/],
  ["serverAuth only", below(await member(middle, [serverAuth]), middle), "tls.crt", /lacks .* clientAuth/],
  ["an intermediate that has ended", below(await member(ended), ended), "tls.crt", /CN=Ended in .* has expired/],
  ["an empty authority", { ca: "" }, "ca.crt", /holds no certificate in PEM: it is empty/],
  ["an authority as DER", { ca: new X509Certificate(root.cert).raw }, "ca.crt", /no certificate in PEM.*DER/],
  ["a certificate as DER", { cert: new X509Certificate(leaf.cert).raw }, "tls.crt", /no certificate in PEM.*DER/],
  ["a chain that is cut off", { cert: good.cert.slice(0, -90) }, "tls.crt", /certificate 2 of .* is cut off/],
  ["a passphrase", { key: locked("pkcs8") }, "tls.key", /passphrase/],
  ["a passphrase in the old form", { key: locked("sec1") }, "tls.key", /passphrase/],
  ["a certificate as the key", { key: leaf.cert }, "tls.key", /holds no private key in PEM/],
  ["another key", { key: root.key }, "tls.key", /does not belong to/],
])("files with %s are refused", async (_what, changes, file, reason) => {
  const folder = await folderWith(changes);
  await expect(load(folder)).rejects.toThrow(reason);
  await expect(load(folder)).rejects.toThrow(file);
  expect(() => readTls(folder)).toThrow(reason);
  expect(() => readTls(folder)).toThrow(join(folder, file));
  await expect(connect("127.0.0.1:1", { tls: { ...good, ...changes } })).rejects.toThrow(reason);
});

it.each([
  ["no intermediate", { cert: leaf.cert }, "tls.crt", /its issuer CN=Middle is missing/],
  [
    "another root",
    { ca: (await authority("Other", 9)).cert, cert: good.cert + root.cert },
    "ca.crt",
    /CN=Root is missing/,
  ],
])(
  "files with %s are refused by a node; a client warns, because members may trust its issuer",
  async (_what, changes, file, reason) => {
    const folder = await folderWith(changes);
    await expect(load(folder)).rejects.toThrow(reason);
    await expect(load(folder)).rejects.toThrow(file);
    const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warned.mockRestore());
    expect(readTls(folder).key).toBeDefined();
    expect(warned.mock.calls[0]?.[0]).toMatch(reason);
  },
);

it("a node refuses what only a handshake finds", async () => {
  const strict = await authority("Strict", 900, undefined, 0);
  const deep = await authority("Deep", 900, strict);
  const folder = await folderWith({ ca: strict.cert, ...below(await member(deep), deep) });
  await expect(load(folder)).rejects.toThrow(/TLS refuses tls.crt.*path length/);
});

it("a client with a token needs no valid certificate of its own", async () => {
  expect(readTls(await folderWith({ cert: leaf.cert }), true).cert).toBe(leaf.cert.trim());
});

it.each([
  ["CRLF", each((text) => text.replaceAll("\n", "\r\n"))],
  ["a byte order mark", each((text) => `\uFEFF${text}`)],
  ["UTF-16", each((text) => Buffer.from(`\uFEFF${text}`, "utf16le"))],
  ["text around the blocks", each((text) => `Bag Attributes\n  friendlyName: n1\n${text}\n# end`)],
  ["indented lines", each((text) => text.replaceAll("\n", "\n    "))],
  ["the chain in reverse", { cert: root.cert + middle.cert + leaf.cert }],
  ["key and chain in one file", { cert: `${leaf.key}\n${good.cert}`, key: `${good.cert}${leaf.key}` }],
  ["the intermediate beside the root", { ca: middle.cert + root.cert, cert: leaf.cert }],
  ["an old authority that has ended", { ca: (await authority("Old", -1)).cert + root.cert }],
])("files with %s are taken, and the earliest end is the intermediate's", async (_what, changes) => {
  const folder = await folderWith(changes);
  const loaded = await load(folder);
  const endsAt = Date.parse(new X509Certificate(middle.cert).validTo);
  expect(loaded.report).toMatchObject({ endsAt, what: expect.stringContaining("CN=Middle") });
  expect([loaded.isFor("a.db.example"), loaded.isFor("evil.example")]).toEqual([true, false]);
  expect(readTls(folder).cert).toContain(leaf.cert.trim());
});
