/** `certs`: the authority of a cluster, and the certificates of its members and clients. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { Argument, type Command } from "commander";
import { certificatesIn, keyIn, type PemFile } from "@kvorum/client/tls";
import { memberProblem } from "@kvorum/core/checks";
import { writeSecret } from "../../data-folder/member-key.js";
import { makePrivateFolder } from "../../data-folder/owner.js";
import type { Issue } from "../../tls/issue.js";
import { addCommand, wholeNumber, type Cli } from "../cli.js";
import { failedError, messageOf, usageError } from "../exit.js";
import { addLines, ignoreFilesFor } from "../ignore-keys.js";
import { printable } from "../output.js";

interface CertsOptions {
  readonly dir: string;
  readonly host: string;
  readonly days?: number;
  readonly together?: string;
}

const AUTHORITY_DAYS = 3_650;
const DAYS = 365;
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1"];
const HOST = /^(\*\.)?[A-Za-z0-9._:-]{1,253}$/;

export function addCertsCommand(program: Command, cli: Cli): void {
  addCommand(program, "certs", "certificates for TLS: of the cluster's own authority, its members and clients")
    .addArgument(new Argument("<action>").choices(["init", "node", "client"]))
    .argument("[names...]", "of the members or clients")
    .option("--dir <dir>", "where the authority is; each certificate gets a folder in it", "certs")
    .option("--host <name,…>", "further names and addresses by which browsers and HTTP clients reach the node", "")
    .option("--together <folder>", "one certificate for all the members, as a Secret of Kubernetes needs it")
    .option(
      "--days <days>",
      `how long it is valid (default: ${DAYS}, the authority ${AUTHORITY_DAYS})`,
      wholeNumber(1, 36_500),
    )
    .addHelpText("after", help)
    .action((action: string, names: readonly string[], options: CertsOptions) => certs(cli, action, names, options));
}

const help = `
To replace a certificate before it ends, run the same command again. A node uses the new files of its folder without a restart.`;

async function certs(cli: Cli, action: string, names: readonly string[], options: CertsOptions): Promise<void> {
  if (action === "init" && names.length === 0) return init(cli, options);
  if (names.length === 0 || (action !== "node" && action !== "client"))
    throw usageError("certs takes init, node NAME or client NAME");
  if (names.some((name) => memberProblem(name) !== undefined)) throw usageError("a name is 1-64 of A-Z a-z 0-9 . _ -");
  const hosts = options.host.split(",").flatMap((host) => host.trim() || []);
  const wrong = hosts.find((host) => !HOST.test(host));
  if (wrong !== undefined) throw usageError(`--host: ${JSON.stringify(wrong)} is no host name or address`);
  const { issueFor, endOf } = await import("../../tls/issue.js");
  const authority = await authorityIn(options.dir);
  const role = action === "node" ? "member" : "client";
  const together = role === "member" ? options.together : undefined;
  if (together !== undefined && memberProblem(together) !== undefined)
    throw usageError("--together is the name of a folder in --dir");
  for (const some of together === undefined ? names.map((name) => [name]) : [names]) {
    const all = role === "member" ? [...new Set([...some, ...LOCAL_HOSTS, ...hosts])] : hosts;
    const issue = await issueFor({ role, names: some }, all, authority, options.days ?? DAYS);
    const folder = join(options.dir, together ?? (some[0] as string));
    await save(folder, { "ca.crt": authority.cert, "tls.key": issue.key, "tls.crt": issue.cert });
    cli.say(`${printable(folder)} has the certificate of the ${role} ${some.join(", ")}, valid until ${endOf(issue)}`);
    if (endOf(authority) < endOf(issue)) cli.say(`it works only until ${endOf(authority)}, when its authority ends`);
  }
}

async function init(cli: Cli, { dir, days = AUTHORITY_DAYS }: CertsOptions): Promise<void> {
  if (existsSync(join(dir, "ca.key")))
    throw usageError(`${dir} has an authority already; all certificates below it would lose their value`);
  const { issueAuthority, endOf } = await import("../../tls/issue.js");
  const authority = await issueAuthority(days);
  await save(dir, { "ca.key": authority.key, "ca.crt": authority.cert });
  cli.say(`${printable(join(dir, "ca.crt"))} is valid until ${endOf(authority)}`);
  cli.say(`${printable(join(dir, "ca.key"))} can make members: keep it away from nodes and programs`);
  for (const [path, lines] of ignoreFilesFor(dir, process.cwd())) {
    try {
      if (await addLines(path, lines)) cli.say(`${printable(path)} now lists ${lines.join(" and ")}`);
    } catch (error) {
      cli.say(`add ${lines.join(" and ")} to ${printable(path)} yourself: ${messageOf(error)}`);
    }
  }
}

async function authorityIn(dir: string): Promise<Issue> {
  const read = async (name: string): Promise<PemFile> => ({ name, content: await readFile(name) });
  try {
    const [certFile, keyFile] = [await read(join(dir, "ca.crt")), await read(join(dir, "ca.key"))];
    const all = certificatesIn(certFile);
    const key = keyIn(keyFile);
    // While one authority replaces another, the file has both.
    const own = all.find((each) => each.checkPrivateKey(key));
    if (own === undefined) throw new Error(`${keyFile.name} does not belong to ${certFile.name}`);
    if (key.asymmetricKeyDetails?.namedCurve !== "prime256v1") throw new Error(`${keyFile.name} is no key on P-256`);
    if (Date.parse(own.validTo) < Date.now()) throw new Error(`${certFile.name} has expired by this machine's clock`);
    const cert = [own, ...all.filter((each) => each !== own)].map(String).join("");
    return { cert, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
  } catch (error) {
    throw usageError(`${messageOf(error)}; \`kvorum certs init\` makes an authority, and --dir says where it is`);
  }
}

async function save(folder: string, files: Readonly<Record<string, string>>): Promise<void> {
  try {
    await makePrivateFolder(folder);
    for (const [name, text] of Object.entries(files)) await writeSecret(folder, name, text.trim());
  } catch (error) {
    throw failedError("not-saved", "Not saved", messageOf(error));
  }
}
