// tier: more
/** OpenTofu, with Amazon's unchanged provider, manages a table on a cluster that checks signatures. */
import { execFile, spawn } from "node:child_process";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { installed } from "../support/checker.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";

// The SDK and the provider would otherwise ask Amazon's metadata address.
process.env["AWS_EC2_METADATA_DISABLED"] = "true";

const ACCOUNT = "123456789012";
const cluster = useCluster({
  hasDynamodb: true,
  flags: [
    "--dynamodb-provided",
    "encryption,recovery",
    "--dynamodb-account",
    ACCOUNT,
    "--auth",
    "--join-token",
    `kvorum_${"1f".repeat(26)}`,
  ],
});

const index = (name: string): string => `
  attribute {
    name = "${name}"
    type = "S"
  }
  global_secondary_index {
    name            = "by-${name}"
    hash_key        = "${name}"
    projection_type = "ALL"
  }`;

const FIRST = `
  point_in_time_recovery { enabled = true }
  server_side_encryption { enabled = true }`;
const CHANGED = `
  point_in_time_recovery {
    enabled                 = true
    recovery_period_in_days = 7
  }
  server_side_encryption {
    enabled     = true
    kms_key_arn = "arn:aws:kms:eu-west-1:${ACCOUNT}:key/1234abcd-12ab-34cd-56ef-1234567890ab"
  }`;
const SWITCHED_OFF = `
  point_in_time_recovery { enabled = false }
  server_side_encryption { enabled = false }`;

const configuration = (endpoint: string, settings: string, indexed: readonly string[]): string => `
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
provider "aws" {
  region                      = "eu-west-1"
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  skip_region_validation      = true
  endpoints {
    ${["dynamodb", "iam", "kms", "sts"].map((service) => `${service} = "${endpoint}"`).join("\n")}
  }
}
resource "aws_dynamodb_table" "orders" {
  name         = "orders"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "id"
  tags         = { indexes = "${indexed.length}" }
  attribute {
    name = "id"
    type = "S"
  }
  ttl {
    attribute_name = "expires"
    enabled        = true
  }
  table_class      = "STANDARD_INFREQUENT_ACCESS"
  stream_enabled   = true
  stream_view_type = "NEW_IMAGE"
  on_demand_throughput { max_read_request_units = 100 }
  warm_throughput { read_units_per_second = 13000 }
  ${settings}
  ${indexed.map(index).join("")}
}
`;

/** Returns the value of TF_REATTACH_PROVIDERS. OpenTofu would otherwise hash the provider for each command, and start it several times. */
async function startProvider(plugins: string, env: NodeJS.ProcessEnv): Promise<string> {
  const file = (await readdir(plugins, { recursive: true })).find((path) => /terraform-provider-aws[^/]*$/.test(path));
  const provider = spawn(join(plugins, String(file)), ["-debug"], { env, stdio: ["ignore", "pipe", "ignore"] });
  onTestFinished(() => void provider.kill("SIGKILL"));
  for await (const line of createInterface(provider.stdout)) {
    const [, value] = /TF_REATTACH_PROVIDERS='(.*)'/.exec(line) ?? [];
    if (value !== undefined) return value;
  }
  throw new Error("the provider has ended without telling its address");
}

test("I541: applies a table with recovery and encryption twice, and the second plan is empty", async (context) => {
  const program = installed("tofu", context);
  const provider = installed("terraform-provider-aws", context);
  const { dynamodb: endpoint, http } = cluster().node(0);
  const asAdministrator = { env: { KVORUM_URL: `http://${http.host}:${http.port}`, KVORUM_TOKEN: String(http.token) } };
  const created = await kvorum(
    ["token", "create", "tofu", "--dynamodb", "--bucket", "ord*", "--json"],
    asAdministrator,
  );
  const credentials = JSON.parse(created.stdout.toString()) as Record<"accessKeyId" | "secretAccessKey", string>;
  const client = new DynamoDB({ endpoint: cluster().node(1).dynamodb, region: "eu-west-1", credentials });
  const folder = await mkdtemp(join(tmpdir(), "kvorum-tofu-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  onTestFinished(() => client.destroy());
  const common = {
    TMPDIR: folder,
    GOGC: "400",
    TF_LOG_SDK: "off",
    HOME: folder,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_ENDPOINT_URL: endpoint,
    CHECKPOINT_DISABLE: "1",
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  };
  const env = { ...common, TF_REATTACH_PROVIDERS: await startProvider(provider, common) };
  const tofu = (...args: string[]) => promisify(execFile)(program, [...args, "-no-color"], { cwd: folder, env });
  const configure = (settings: string, ...indexed: string[]) =>
    writeFile(join(folder, "main.tf"), configuration(endpoint, settings, indexed));

  await configure(FIRST, "customer");
  await tofu("init", `-plugin-dir=${provider}`);
  await tofu("apply", "-auto-approve");
  await client.putItem({ TableName: "orders", Item: { id: { S: "1" }, city: { S: "Oslo" } } });
  expect((await tofu("apply", "-auto-approve")).stdout).toContain("No changes");
  expect((await client.scan({ TableName: `arn:aws:dynamodb:eu-west-1:${ACCOUNT}:table/orders` })).Count).toBe(1);
  const { TimeToLiveDescription } = await client.describeTimeToLive({ TableName: "orders" });
  expect(TimeToLiveDescription).toEqual({ TimeToLiveStatus: "ENABLED", AttributeName: "expires" });

  // Each command takes seconds of processor time, so only the long run goes on.
  if (count(0, 1) === 0) return;
  for (const settings of [CHANGED, SWITCHED_OFF]) {
    await configure(settings, "customer", "city");
    await tofu("apply", "-auto-approve");
    expect((await tofu("plan")).stdout).toContain("No changes");
  }
  expect((await client.scan({ TableName: "orders", IndexName: "by-city" })).Count).toBe(1);

  await tofu("destroy", "-auto-approve");
  expect((await client.listTables({})).TableNames).toEqual([]);
});
