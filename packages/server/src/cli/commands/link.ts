/** `link`: manages the replication of buckets between this cluster and another (decision 85). */
import type { LinkStatus } from "@kvorum/core";
import { coverageText, operands, quote } from "@kvorum/core/checks";
import { Argument, type Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, duration, type Cli, type ClientOptions } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { segment } from "../../rest-client/paths.js";
import { expect } from "../../rest-client/replies.js";
import { readCa, readLinkToken, type LinkTokenOptions } from "../links/credentials.js";
import { linkTable, stateText } from "../links/link-text.js";
import { afterConnecting, listLinks, waitForSync } from "../links/waiting.js";
import { printable } from "../../terminal/output.js";

interface LinkOptions extends ClientOptions, LinkTokenOptions {
  readonly bucket?: readonly string[];
  readonly prefix?: string;
  readonly readOnly?: boolean;
  readonly keepDeletes?: number;
  readonly to?: readonly string[];
  readonly ca?: string;
  readonly insecure?: boolean;
  readonly merge?: boolean;
}

type Action = keyof typeof optionsOf;

/**
 * The options that each action of `kvorum link` takes, in addition to those of all client commands. An action refuses
 * the options of the others.
 */
const optionsOf = {
  invite: ["bucket", "prefix", "readOnly", "keepDeletes"],
  add: ["to", "linkToken", "linkTokenFile", "ca", "insecure", "merge"],
  list: [],
  wait: ["timeout"],
  resync: ["merge"],
  remove: [],
} satisfies Record<string, (keyof LinkOptions)[]>;

const ACTIONS_HELP =
  "\nActions:\n  invite NAME  allow another site to connect to this one, and print its token\n  add NAME     " +
  "connect to the site that invited this one\n  list         show each link's state and replication lag\n  wait " +
  "NAME    wait until all earlier writes are on both sites\n  resync NAME  compare all keys again\n  remove " +
  "NAME  remove the link at this site; the buckets keep their keys";

const WAIT_MS = 10 * 60_000;
/**
 * How long `kvorum link add` waits for its node's response, in milliseconds. `eachAddress` is allowed for each address
 * of the other site in `--to`, because the node tries them one after the other. `afterwards` is allowed once, for the
 * node to then create the link in its own cluster.
 */
const ADD_MS = { eachAddress: 75_000, afterwards: 30_000 };
const MERGE_WARNING =
  "warning: --merge keeps the data of both sites, so a deleted key returns if one site has garbage-collected " +
  "its tombstone and the other still has its value";

export function addLinkCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "link",
    "manage cross-cluster replication (links), which syncs buckets with another cluster in both directions",
  )
    .addArgument(new Argument("<action>").choices(Object.keys(optionsOf)))
    .argument("[name]", "the link's name at this site, usually the name of the other site")
    .option("--bucket <bucket,…>", "invite: the buckets to replicate", items)
    .option("--prefix <prefix>", "invite: replicate only keys that begin with this prefix, which must end in / or :")
    .option("--read-only", "invite: replicate only from this site to the other")
    .option(
      "--keep-deletes <duration>",
      "invite: how long to keep a tombstone after the other site has received it (default: 2d; at least 10m)",
      duration,
    )
    .option("--to <url,…>", "add: the HTTP address of one or more nodes at the other site", items)
    .option(
      "--link-token <token>",
      "add: the token that invite printed, or - to read it from stdin (default: KVORUM_LINK_TOKEN)",
    )
    .option("--link-token-file <file>", "add: read the token from this file")
    .option("--ca <file>", "add: the other site's ca.crt; not needed if a public CA signed its certificate")
    .option(
      "--insecure",
      "add: allow http:// to addresses other than loopback, which sends the token and data unencrypted",
    )
    .option("--merge", "add, resync: keep the data of both sites; deleted keys may return")
    .option("--timeout <duration>", "wait: fail after this time (default: 10m)", duration)
    .addHelpText("after", ACTIONS_HELP)
    .action((action: Action, name: string | undefined, options: LinkOptions, command: Command) => {
      refuseOtherOptions(command, action);
      if (action === "list") {
        if (name !== undefined) throw usageError("list takes no name");
        return cli.client(options, (api) => list(cli, api, options));
      }
      if (!name) throw usageError(`${action} needs the link's name, such as: kvorum link ${action} hq`);
      const run = { invite, add, wait, resync, remove }[action];
      // The `--timeout` of `link wait` limits the whole wait, and must not become the HTTP client's timeout for each
      // poll too. So the client gets 0, which `apiOf` raises to its minimum: a poll then gives up on a silent node
      // shortly after the node's default request timeout.
      return cli.client(action === "wait" ? { ...options, timeout: 0 } : options, (api) =>
        run(cli, api, name, options),
      );
    });
}

function items(list: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...list.split(/[,\s]/).filter((item) => item !== "")];
}

/**
 * Refuses options that belong to another action. Ignoring them would mislead: `add --bucket carts` would replicate all
 * buckets that the other site's `link invite` has named, and not only `carts`.
 */
function refuseOtherOptions(command: Command, action: Action): void {
  for (const option of command.options) {
    const name = option.attributeName();
    const takers = Object.entries<string[]>(optionsOf).flatMap(([each, names]) => (names.includes(name) ? each : []));
    if (takers.length > 0 && !takers.includes(action) && command.getOptionValue(name) !== undefined)
      throw usageError(`${option.long} is for ${takers.join(" and ")}, not for ${action}`);
  }
}

async function list(cli: Cli, api: KvorumApi, options: LinkOptions): Promise<void> {
  const found = await listLinks(api);
  if (options.json === true) return await cli.printJson(found);
  if (found.links.length > 0) return await cli.print(linkTable(cli, found.links));
  cli.say(`this cluster has no links; see ${cli.command("link --help")}`);
}

async function invite(cli: Cli, api: KvorumApi, name: string, options: LinkOptions): Promise<void> {
  const { bucket: buckets = [], prefix, readOnly, keepDeletes } = options;
  if (buckets.length === 0) throw usageError("--bucket is missing, such as --bucket carts,stock");
  // Refuse an empty prefix, so that an unset variable in a script does not share the whole bucket.
  if (prefix === "") throw usageError("--prefix is empty; leave it out to link all keys");
  const order = { buckets, prefix, readOnly, keepDeletes: keepDeletes && keepDeletes / 1_000 };
  const link = await api.submit<LinkStatus & { readonly token: string }>("PUT", pathOf(name), order);
  if (options.json === true) return await cli.printJson(link);
  await cli.print(`${link.token}\n`);
  // The command that is suggested on stderr includes the real token only at a terminal. A script captures the token
  // from stdout and can keep it secret, but its stderr often goes to a log.
  const token = cli.io.stdout.isTTY === true && cli.io.stderr.isTTY === true ? link.token : "TOKEN";
  const ca = api.http.security.tls === undefined ? "" : " --ca ca.crt";
  cli.say(
    `This token is for ${printable(coverageText(link))}, and is shown only once. It replaces any earlier one ` +
      "of this link.",
  );
  cli.say("Run this at the other site, with a name for this site and an address that it can reach:");
  cli.say(`  ${cli.command("link add")} NAME --to ${operands(api.http.url)}${ca} --link-token ${token}`);
}

async function add(cli: Cli, api: KvorumApi, name: string, options: LinkOptions): Promise<void> {
  const { to = [], insecure, merge } = options;
  if (to.length === 0) throw usageError("--to is missing, such as --to https://hq.example");
  const ca = options.ca === undefined ? undefined : readCa(options.ca);
  const order = { to: to.join(), token: await readLinkToken(cli, options), ca, insecure, merge };
  if (cli.io.stderr.isTTY === true && options.json !== true) cli.say("connecting to the other site…");
  const patienceMs = to.length * ADD_MS.eachAddress + ADD_MS.afterwards;
  await report(cli, api, await api.submit("PUT", pathOf(name), order, 200, patienceMs), options);
}

async function resync(cli: Cli, api: KvorumApi, name: string, options: LinkOptions): Promise<void> {
  await report(cli, api, await api.submit("POST", `${pathOf(name)}/resync`, { merge: options.merge }), options);
}

async function report(cli: Cli, api: KvorumApi, changed: LinkStatus, options: LinkOptions): Promise<void> {
  if (options.merge === true) cli.say(MERGE_WARNING);
  const link = await afterConnecting(api, changed);
  if (options.json === true) return await cli.printJson(link);
  cli.say(printable(`the link ${link.name} for ${coverageText(link)} is ${stateText(link)}`));
  if (options.merge === true && link.prefix)
    cli.say(
      printable(
        `keys that do not begin with ${quote(link.prefix)} stay at their site; the connecting site can read ` +
          "its own, but not change them",
      ),
    );
  if (link.state !== "diverged") cli.say(`to wait for all keys: ${cli.command("link wait")} ${operands(link.name)}`);
}

async function wait(cli: Cli, api: KvorumApi, name: string, options: LinkOptions): Promise<void> {
  const link = await waitForSync(cli, api, name, options.timeout ?? WAIT_MS, options.json !== true);
  if (options.json === true) return await cli.printJson(link);
  cli.say(printable(`${name}: all earlier writes to ${coverageText(link)} are on both sites`));
}

async function remove(cli: Cli, api: KvorumApi, name: string, options: LinkOptions): Promise<void> {
  expect(await api.http.send({ method: "DELETE", path: pathOf(name) }), 204);
  if (options.json === true) return await cli.printJson({ removed: name });
  cli.say(`removed the link ${printable(name)}; its buckets keep their keys`);
  cli.say("the other site keeps its tombstones until its end of the link is removed too");
}

function pathOf(name: string): string {
  return `/v1/links/${segment(name)}`;
}
