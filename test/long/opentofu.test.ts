/** OpenTofu, with Amazon's unchanged provider, manages a table on a cluster that checks signatures. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { installed } from "../support/checker.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";

// The SDK and the provider would otherwise ask Amazon's metadata address.
process.env["AWS_EC2_METADATA_DISABLED"] = "true";

const cluster = useCluster({ hasDynamodb: true, flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`] });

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

const configuration = (endpoint: string, indexed: readonly string[]): string => `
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
  ${indexed.map(index).join("")}
}
`;

test("applies a table with an index and a TTL, finds nothing to change, adds an index, and destroys it", async (context) => {
  const [program, provider] = [installed("tofu", context), installed("terraform-provider-aws", context)];
  const { dynamodb: endpoint, http } = cluster().node(0);
  const asAdministrator = { env: { KVORUM_URL: `http://${http.host}:${http.port}`, KVORUM_TOKEN: String(http.token) } };
  const created = await kvorum(["token", "create", "tofu", "--dynamodb", "--json"], asAdministrator);
  const credentials = JSON.parse(created.stdout.toString()) as Record<"accessKeyId" | "secretAccessKey", string>;
  const client = new DynamoDB({ endpoint: cluster().node(1).dynamodb, region: "eu-west-1", credentials });
  const folder = await mkdtemp(join(tmpdir(), "kvorum-tofu-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  onTestFinished(() => client.destroy());
  const env = {
    ...{ HOME: folder, AWS_EC2_METADATA_DISABLED: "true", AWS_ENDPOINT_URL: endpoint, CHECKPOINT_DISABLE: "1" },
    ...{ AWS_ACCESS_KEY_ID: credentials.accessKeyId, AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey },
  };
  const tofu = (...args: string[]) => promisify(execFile)(program, [...args, "-no-color"], { cwd: folder, env });
  const configure = (...indexed: string[]) => writeFile(join(folder, "main.tf"), configuration(endpoint, indexed));

  await configure("customer");
  await tofu("init", `-plugin-dir=${provider}`);
  await tofu("apply", "-auto-approve");
  expect((await tofu("plan")).stdout).toContain("No changes");
  const { TimeToLiveDescription } = await client.describeTimeToLive({ TableName: "orders" });
  expect(TimeToLiveDescription).toEqual({ TimeToLiveStatus: "ENABLED", AttributeName: "expires" });

  await client.putItem({ TableName: "orders", Item: { id: { S: "1" }, city: { S: "Oslo" } } });
  await configure("customer", "city");
  await tofu("apply", "-auto-approve");
  expect((await client.scan({ TableName: "orders", IndexName: "by-city" })).Count).toBe(1);

  await tofu("destroy", "-auto-approve");
  expect((await client.listTables({})).TableNames).toEqual([]);
});
