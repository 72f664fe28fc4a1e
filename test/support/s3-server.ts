/** A real S3 server, SeaweedFS. It listens on loopback only, checks signatures, and reports to no other machine. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand, S3Client } from "@aws-sdk/client-s3";
import type { TestContext } from "vitest";
import { installed } from "./checker.js";
import { freePort } from "./node.js";
import { until } from "./until.js";

const HOST = "127.0.0.1";
const PARTS = ["master", "volume", "filer", "s3"];
const accessKey = "dummy-id";
const secretKey = "dummy-secret";

export interface S3Server {
  /** What a command needs to use this server. */
  readonly env: Readonly<Record<string, string>>;
  readonly client: S3Client;
  stop(): Promise<void>;
}

/** Resolves when the server has the bucket, which has Object Lock. */
export async function startS3(folder: string, bucket: string, context: TestContext): Promise<S3Server> {
  const weed = installed("weed", context);
  await mkdir(folder, { recursive: true });
  const identities = [{ name: "test", credentials: [{ accessKey, secretKey }], actions: ["Admin"] }];
  await writeFile(join(folder, "s3.json"), JSON.stringify({ identities }));
  const flags: Record<string, string | number | boolean> = {
    dir: ".",
    ip: HOST,
    "ip.bind": HOST,
    "master.telemetry": false,
    "master.peers": "none",
    "master.volumeSizeLimitMB": 64,
    "volume.max": 64,
    "volume.minFreeSpace": "1MiB",
    s3: true,
    "s3.config": "s3.json",
    "s3.port.iceberg": 0,
    "s3.localSocket": "s3.sock",
    "filer.localSocket": "filer.sock",
  };
  for (const part of PARTS) for (const port of ["port", "port.grpc"]) flags[`${part}.${port}`] = await freePort();
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
  const child = spawn("setpriv", ["--pdeathsig", "KILL", weed, "server", ...args], { cwd: folder, stdio: "ignore" });
  const ended = once(child, "exit");
  const endpoint = `http://${HOST}:${flags["s3.port"]}`;
  const env = {
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
    AWS_ENDPOINT_URL: endpoint,
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_EC2_METADATA_DISABLED: "true",
  };
  process.env["AWS_EC2_METADATA_DISABLED"] = process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] = "true";
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const client = new S3Client({ endpoint, credentials, region: "us-east-1", forcePathStyle: true });
  const create = new CreateBucketCommand({ Bucket: bucket, ObjectLockEnabledForBucket: true });
  await until("the S3 server has made a bucket", () => client.send(create).catch(() => false));
  const stop = async (): Promise<void> => {
    client.destroy();
    child.kill("SIGKILL");
    await ended;
    // No flag moves these sockets into the folder.
    for (const part of PARTS)
      await rm(`/tmp/seaweedfs-${part}-grpc-${flags[`${part}.port.grpc`]}.sock`, { force: true });
  };
  return { env, client, stop };
}
