/** `token` and `join-token`: create, list and revoke the tokens for applications, people and joining nodes. */
import { randomBytes } from "node:crypto";
import { Argument, type Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, duration, type Cli, type ClientOptions } from "../cli.js";
import { usageError } from "../../terminal/exit.js";
import { formatTime, plural, printable } from "../../terminal/output.js";
import { warnIfPartial } from "../buckets/partial-list.js";
import { columns } from "../../terminal/table.js";

interface TokenOptions extends ClientOptions {
  readonly right?: string;
  readonly bucket?: string;
  readonly expires?: number;
  readonly dynamodb?: boolean;
  readonly grants?: boolean;
}

interface TokenView {
  readonly id: string;
  readonly kind: "access" | "join";
  readonly name: string;
  readonly rights: readonly string[];
  readonly buckets: readonly string[] | null;
  readonly expires: number | null;
  readonly grants?: boolean;
  readonly token?: string;
  readonly grantKey?: string;
  readonly accessKeyId?: string;
  readonly secretAccessKey?: string;
}

interface TokenList {
  readonly required: boolean;
  readonly tokens: readonly TokenView[];
  readonly links: readonly { readonly name: string; readonly buckets: readonly string[] }[];
}

const TOKEN_BYTES = 26;
const TABLE_RIGHTS = "read,list,write,configure";

export function addAccessCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "token", "create, list or revoke access tokens for applications and people")
    .addArgument(new Argument("<action>").choices(["create", "list", "revoke"]))
    .argument("[name]", "the token's name; revoke also accepts its ID")
    .option(
      "--right <right,…>",
      "the token's permissions: read, list, write or configure for buckets; observe, operate, administer or " +
        "backup for the cluster",
      gathered,
    )
    .option(
      "--bucket <bucket,…>",
      "the buckets or tables that the permissions apply to, or prefixes such as 'staging-*' (default: all)",
      gathered,
    )
    .option("--expires <duration>", "how long the token is valid, such as 12h or 30d (default: forever)", duration)
    .option("--dynamodb", `create an access key for the DynamoDB API (default permissions: ${TABLE_RIGHTS})`)
    .option(
      "--grants",
      "create a grant key, which your server uses to sign grants that limit each user to their own keys",
    )
    .action((action: string, name: string | undefined, options: TokenOptions) => token(cli, action, name, options));

  addClientCommand(program, "join-token", "create a single-use token that lets a new node join the cluster")
    .argument(
      "[name]",
      "the new node's name; omit it to create a token for nodes that bootstrap a new cluster together",
    )
    .option("--expires <duration>", "how long the token is valid, such as 10m (default: 1h)", duration)
    .action((name: string | undefined, options: TokenOptions) => joinToken(cli, name, options));
}

function gathered(value: string, before?: string): string {
  return before === undefined ? value : `${before},${value}`;
}

function itemsOf(list: string): string[] {
  const items = list.split(/[,\s]/).filter((item) => item !== "");
  if (items.length > 0) return items;
  throw usageError("--right and --bucket take comma-separated names");
}

async function token(cli: Cli, action: string, name: string | undefined, options: TokenOptions): Promise<void> {
  if (action === "list" && name === undefined) return list(cli, options);
  if (name === undefined || !["create", "revoke"].includes(action))
    throw usageError("token takes list, create NAME or revoke NAME");
  if (action === "revoke") return revoke(cli, name, options);
  const { dynamodb, grants, right = dynamodb ? TABLE_RIGHTS : undefined } = options;
  if (right === undefined) throw usageError("--right is missing, such as --right read,write");
  const order = {
    name,
    rights: itemsOf(right.toLowerCase()),
    ...(dynamodb && { dynamodb }),
    ...(grants && { grants }),
    ...(options.bucket !== undefined && { buckets: itemsOf(options.bucket) }),
    ...ttlOf(options),
  };
  await cli.client(options, (api) => create(cli, api, "/v1/tokens", order, options));
}

async function create(cli: Cli, api: KvorumApi, path: string, order: object, options: ClientOptions): Promise<void> {
  const created = await api.submit<TokenView>("POST", path, order, 201);
  const { token: text, grantKey, accessKeyId, secretAccessKey } = created;
  const isKey = accessKeyId !== undefined;
  if (options.json === true) return await cli.printJson(isKey ? { accessKeyId, secretAccessKey, grantKey } : created);
  const secrets = isKey
    ? [`AWS_ACCESS_KEY_ID=${accessKeyId}`, `AWS_SECRET_ACCESS_KEY=${secretAccessKey}`]
    : [grantKey === undefined ? text : `KVORUM_TOKEN=${text}`];
  if (grantKey !== undefined) secrets.push(`KVORUM_GRANT_KEY=${grantKey}`);
  await cli.print(`${secrets.join("\n")}\n`);
  cli.say("This is shown only once. It works on all nodes within seconds");
}

async function list(cli: Cli, options: ClientOptions): Promise<void> {
  await cli.client(options, async (api) => {
    const found = await api.json<TokenList>("/v1/tokens");
    warnIfPartial(cli, found);
    if (options.json === true) return await cli.printJson(found);
    const rows = found.tokens.map(({ name, id, kind, rights, buckets, expires, grants }) => [
      printable(name),
      id,
      kind === "join" ? "join" : rights.join(" ") + (grants === true ? " (grants)" : ""),
      buckets === null ? "all" : buckets.join(" "),
      expires === null ? "never" : formatTime(expires),
    ]);
    for (const { name, buckets } of found.links) rows.push([printable(name), "-", "link", buckets.join(" "), "never"]);
    await cli.print(columns(cli.colours, ["name", "id", "rights", "buckets", "expires"], rows));
    if (found.links.length > 0)
      cli.say("kvorum link remove NAME revokes the token of a link; kvorum link list shows more");
    if (!found.required)
      cli.say("this cluster does not require authentication; start its nodes with --auth to turn it on");
  });
}

async function revoke(cli: Cli, name: string, options: ClientOptions): Promise<void> {
  await cli.client(options, async (api) => {
    const done = await api.revokeToken(name);
    if (options.json === true) return await cli.printJson(done);
    cli.say(`revoked ${plural(done.revoked, "token")}; this takes effect on all nodes within seconds`);
    if (done.link !== undefined)
      cli.say(`the link ${printable(done.link)} still has its own token, which kvorum link remove revokes`);
  });
}

async function joinToken(cli: Cli, name: string | undefined, options: TokenOptions): Promise<void> {
  if (name === undefined) {
    // Without a node's name, the token is for the nodes that bootstrap a new cluster together. It is generated here,
    // with no request to a cluster, because the node that bootstraps one accepts the join token that it was started
    // with.
    await cli.print(`kvorum_${randomBytes(TOKEN_BYTES).toString("hex")}\n`);
    return cli.say("start all nodes of the new cluster with --auth and this --join-token; it is valid for an hour");
  }
  await cli.client(options, (api) => create(cli, api, "/v1/join-tokens", { name, ...ttlOf(options) }, options));
}

function ttlOf({ expires }: TokenOptions): { readonly ttl?: number } {
  return expires === undefined ? {} : { ttl: Math.max(1, Math.round(expires / 1_000)) };
}
