/** `certs`: creates a cluster's certificate authority, and the certificates of its members and clients. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { Argument, type Command } from "commander";
import { certificatesIn, keyIn, type PemFile } from "@kvorum/client/internal/tls";
import { memberProblem } from "@kvorum/core/checks";
import { writeSecret } from "../../storage/data-folder/member-key.js";
import { makePrivateFolder } from "../../storage/data-folder/owner.js";
import type { Issue } from "../../network/tls/issue.js";
import { addCommand, wholeNumber, type Cli } from "../cli.js";
import { failedError, messageOf, usageError } from "../../terminal/exit.js";
import { addLines, ignoreFilesFor } from "../access/ignore-keys.js";
import { printable } from "../../terminal/output.js";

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
  addCommand(
    program,
    "certs",
    "create TLS certificates: a certificate authority (CA) for the cluster, and certificates for nodes and clients",
  )
    .addArgument(new Argument("<action>").choices(["init", "node", "client"]))
    .argument("[names...]", "the names of the nodes or clients")
    .option("--dir <dir>", "the CA's directory; each certificate is written to a subdirectory", "certs")
    .option(
      "--host <name,…>",
      "additional host names and IP addresses that browsers and HTTP clients use to reach the node",
      "",
    )
    .option(
      "--together <dir>",
      "write one certificate for all the nodes to this subdirectory, for use in a Kubernetes Secret",
    )
    .option(
      "--days <days>",
      `how many days the certificate is valid (default: ${DAYS}, or ${AUTHORITY_DAYS} for the CA)`,
      wholeNumber(1, 36_500),
    )
    .addHelpText("after", help)
    .action((action: string, names: readonly string[], options: CertsOptions) => certs(cli, action, names, options));
}

const help =
  "\nTo renew a certificate before it expires, run the same command again. Nodes reload the new files without a " +
  "restart.";

async function certs(cli: Cli, action: string, names: readonly string[], options: CertsOptions): Promise<void> {
  if (action === "init" && names.length === 0) return init(cli, options);
  if (names.length === 0 || (action !== "node" && action !== "client"))
    throw usageError("certs takes init, node NAME or client NAME");
  if (names.some((name) => memberProblem(name) !== undefined)) throw usageError("a name is 1-64 of A-Z a-z 0-9 . _ -");
  const hosts = options.host.split(",").flatMap((host) => host.trim() || []);
  const wrong = hosts.find((host) => !HOST.test(host));
  if (wrong !== undefined) throw usageError(`--host: ${JSON.stringify(wrong)} is not a host name or address`);
  const { issueFor, endOf } = await import("../../network/tls/issue.js");
  const authority = await authorityIn(options.dir);
  const role = action === "node" ? "member" : "client";
  const together = role === "member" ? options.together : undefined;
  if (together !== undefined && memberProblem(together) !== undefined)
    throw usageError("--together must be the name of a subdirectory of --dir");
  for (const some of together === undefined ? names.map((name) => [name]) : [names]) {
    const all = role === "member" ? [...new Set([...some, ...LOCAL_HOSTS, ...hosts])] : hosts;
    const issue = await issueFor({ role, names: some }, all, authority, options.days ?? DAYS);
    const folder = join(options.dir, together ?? (some[0] as string));
    await save(folder, { "ca.crt": authority.cert, "tls.key": issue.key, "tls.crt": issue.cert });
    cli.say(`${printable(folder)} has the certificate of the ${role} ${some.join(", ")}, valid until ${endOf(issue)}`);
    if (endOf(authority) < endOf(issue))
      cli.say(`it works only until ${endOf(authority)}, when its certificate authority expires`);
  }
}

async function init(cli: Cli, { dir, days = AUTHORITY_DAYS }: CertsOptions): Promise<void> {
  if (existsSync(join(dir, "ca.key")))
    throw usageError(
      `${dir} already contains a certificate authority; replacing it would invalidate all the certificates it ` +
        "has signed",
    );
  const { issueAuthority, endOf } = await import("../../network/tls/issue.js");
  const authority = await issueAuthority(days);
  await save(dir, { "ca.key": authority.key, "ca.crt": authority.cert });
  cli.say(`${printable(join(dir, "ca.crt"))} is valid until ${endOf(authority)}`);
  cli.say(
    `anyone who has ${printable(join(dir, "ca.key"))} can create node certificates: keep it away from nodes and ` +
      "applications",
  );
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
    const certFile = await read(join(dir, "ca.crt"));
    const keyFile = await read(join(dir, "ca.key"));
    const all = certificatesIn(certFile);
    const key = keyIn(keyFile);
    // While one certificate authority is being replaced by another, `ca.crt` has both certificates. Use the one that
    // matches the key.
    const own = all.find((each) => each.checkPrivateKey(key));
    if (own === undefined) throw new Error(`${keyFile.name} does not belong to ${certFile.name}`);
    if (key.asymmetricKeyDetails?.namedCurve !== "prime256v1") throw new Error(`${keyFile.name} is not a P-256 key`);
    if (Date.parse(own.validTo) < Date.now()) throw new Error(`${certFile.name} has expired by this machine's clock`);
    const cert = [own, ...all.filter((each) => each !== own)].map(String).join("");
    return { cert, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
  } catch (error) {
    throw usageError(
      `${messageOf(error)}; \`kvorum certs init\` creates a certificate authority, and --dir sets its location`,
    );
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
