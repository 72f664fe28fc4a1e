/**
 * The installed command has Amazon's client as one file, and reaches S3 with it (I1038). That client loads each way to get credentials only when it is
 * needed, so each is tried. packages.test.ts calls this.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Cluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";

const PLACE = "s3://backups/kvorum";
const ROLE = "arn:aws:iam::000000000000:role/dummy";
const START_URL = "https://sso.invalid/start";
const LATER = "2099-01-01T00:00:00Z";
const keysOf = (id: string) => ({ AccessKeyId: id, SecretAccessKey: "dummy", Token: "t", Expiration: LATER });

const PROFILES = `
[profile keys]
region = eu-west-3
aws_access_key_id = profile
aws_secret_access_key = dummy
[profile process]
credential_process = echo '${JSON.stringify({ Version: 1, ...keysOf("process") })}'
[profile role]
role_arn = ${ROLE}
source_profile = keys
[profile sso]
sso_start_url = ${START_URL}
sso_region = eu-west-3
sso_account_id = 000000000000
sso_role_name = dummy
`;

/** `projectOf` is called when the tests begin. */
export function describeS3(projectOf: () => string): void {
  describe("backups to S3", () => {
    const objects = new Map<string, Buffer>();
    /** Who has signed the last list, and for which region. */
    let signer: string | undefined;
    let home: string;
    let endpoint: string;

    /** S3, and the services that hand out credentials. */
    function responseTo(method: string, { pathname, searchParams }: URL, body: Buffer): string | Buffer | undefined {
      if (pathname === "/container") return JSON.stringify(keysOf("container"));
      if (pathname === "/federation/credentials") {
        const keys = { accessKeyId: "sso", secretAccessKey: "dummy", sessionToken: "t" };
        return JSON.stringify({ roleCredentials: { ...keys, expiration: Date.parse(LATER) } });
      }
      if (pathname === "/") {
        const action = new URLSearchParams(body.toString()).get("Action");
        const keys = `<AccessKeyId>${action}</AccessKeyId><SecretAccessKey>dummy</SecretAccessKey><SessionToken>t</SessionToken>`;
        return `<${action}Response><${action}Result><Credentials>${keys}</Credentials></${action}Result></${action}Response>`;
      }
      const key = decodeURIComponent(pathname).replace("/backups/", "");
      if (method === "PUT") objects.set(key, body);
      if (method === "DELETE") objects.delete(key);
      if (method !== "GET") return "";
      if (!searchParams.has("list-type")) return objects.get(key);
      const listed = [...objects].filter(([name]) => name.startsWith(searchParams.get("prefix") ?? ""));
      const date = `<LastModified>${new Date().toISOString()}</LastModified>`;
      const entries = listed.map(
        ([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size>${date}</Contents>`,
      );
      return `<ListBucketResult>${entries.join("")}</ListBucketResult>`;
    }

    const server = createServer((request, response) => {
      const url = new URL(String(request.url), endpoint);
      if (url.searchParams.has("list-type"))
        signer = /Credential=(\w+)\/\d+\/([\w-]+)/.exec(String(request.headers.authorization))?.slice(1).join(" ");
      void buffer(request).then((body) => {
        const answer = responseTo(String(request.method), url, body);
        response.statusCode = answer === undefined ? 404 : 200;
        response.end(answer ?? "<Error><Code>NoSuchKey</Code></Error>");
      });
    });

    beforeAll(async () => {
      await once(server.listen(0, "127.0.0.1"), "listening");
      endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
      home = join(projectOf(), "home");
      const cache = join(home, ".aws/sso/cache");
      mkdirSync(cache, { recursive: true });
      const token = JSON.stringify({ accessToken: "dummy", expiresAt: LATER });
      writeFileSync(join(cache, `${createHash("sha1").update(START_URL).digest("hex")}.json`), token);
      writeFileSync(join(home, ".aws/config"), PROFILES);
      writeFileSync(join(home, "token"), "dummy");
    });
    afterAll(() => {
      vi.unstubAllEnvs();
      server.close();
    });

    async function run(env: Record<string, string>, ...args: string[]): Promise<void> {
      const { code, stderr } = await kvorum(args, {
        program: join(projectOf(), "node_modules/kvorum/bin/kvorum.js"),
        cwd: home,
        env: { HOME: home, AWS_EC2_METADATA_DISABLED: "true", AWS_ENDPOINT_URL: endpoint, ...env },
      });
      expect(code, stderr).toBe(0);
    }

    it("takes a backup with keys from the environment, and reads it back", async () => {
      const cluster = await Cluster.start({ count: 1 });
      onTestFinished(() => cluster.destroy());
      const env = { AWS_ACCESS_KEY_ID: "environment", AWS_SECRET_ACCESS_KEY: "dummy", AWS_REGION: "eu-south-1" };
      await run(env, "backup", "--to", PLACE, "--url", cluster.node(0).http.url);
      await run(env, "backups", PLACE, "--verify");
      expect([signer, objects.size > 1]).toEqual(["environment eu-south-1", true]);
    });

    it.each<[string, () => Record<string, string>]>([
      ["profile eu-west-3", () => ({ AWS_PROFILE: "keys" })],
      ["process us-east-1", () => ({ AWS_PROFILE: "process" })],
      ["AssumeRole us-east-1", () => ({ AWS_PROFILE: "role" })],
      ["sso us-east-1", () => ({ AWS_PROFILE: "sso" })],
      ["AssumeRoleWithWebIdentity us-east-1", () => ({ AWS_WEB_IDENTITY_TOKEN_FILE: "token", AWS_ROLE_ARN: ROLE })],
      ["container us-east-1", () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/container` })],
    ])("signs as %s", async (expected, envOf) => {
      await run(envOf(), "backups", PLACE);
      expect(signer).toBe(expected);
    });
  });
}
