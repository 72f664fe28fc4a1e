/** The store for S3 against servers on loopback that fail on purpose. test/cluster-backup.test.ts uses a real one. */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { connect, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { issueAuthority, issueFor, type Issue } from "../../../src/network/tls/issue.js";
import { ExpiredKeysError } from "../../../src/backups/cluster/place-errors.js";
import { S3Store } from "../../../src/backups/cluster/s3-store.js";
import { openStore } from "../../../src/backups/cluster/open-store.js";
import { wholeOf } from "../../../src/backups/node/read-backup.js";
import { Place } from "../../../src/backups/cluster/place.js";
import { findBackup } from "../../../src/backups/cluster/choose.js";
import { memberOf, takeCutBackup } from "./memory-place.js";

type Handler = (response: ServerResponse, request: IncomingMessage) => unknown;

const FILE = randomBytes(3_000_000);
const KEYS = { AWS_ACCESS_KEY_ID: "dummy", AWS_SECRET_ACCESS_KEY: "dummy" };
let folder: string;
let server: Server | undefined;
let seen: { url: string; headers: IncomingMessage["headers"]; body: Buffer }[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-s3-"));
  seen = [];
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  setEnv({ AWS_EC2_METADATA_DISABLED: "true", AWS_ENDPOINT_URL: "http://127.0.0.1:1" });
  setEnv({ AWS_CONFIG_FILE: join(folder, "config"), AWS_SHARED_CREDENTIALS_FILE: join(folder, "credentials") });
});
afterEach(async () => {
  server?.close().closeAllConnections();
  vi.unstubAllEnvs();
  await rm(folder, { recursive: true, force: true });
});

function setEnv(env: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
}

/** Answers each request with the next handler, and all further ones with the last. */
async function serve(handlers: readonly Handler[], tls?: Issue): Promise<string> {
  const handle = (request: IncomingMessage, response: ServerResponse): void =>
    void wholeOf(request).then((body) => {
      seen.push({ url: request.url ?? "", headers: request.headers, body });
      (handlers[seen.length - 1] ?? handlers.at(-1))?.(response, request);
    });
  server = tls === undefined ? createServer(handle) : createSecureServer(tls, handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  setEnv({ AWS_ENDPOINT_URL: url });
  return url;
}

function storeWith(env: Readonly<Record<string, string | undefined>>): S3Store {
  setEnv(env);
  return new S3Store("s3://my.bucket/k", { bucket: "my.bucket", folder: "k" }, process.env, [1, 1, 1, 1, 1]);
}

const ok: Handler = (response) => response.end();
const reset: Handler = (response) => response.destroy();
const refusal =
  (status: number, code: string, headers = {}): Handler =>
  (response) =>
    response.writeHead(status, headers).end(`<Error><Code>${code}</Code><Message>No.</Message></Error>`);
const listing =
  (xml: string): Handler =>
  (response) =>
    response.end(`<ListBucketResult>${xml}</ListBucketResult>`);
/** Who signed the last request, and for which region. */
const signer = (): string =>
  /Credential=(\w+)\/\d+\/([\w-]+)/
    .exec(seen.at(-1)?.headers.authorization ?? "")
    ?.slice(1)
    .join(" ") ?? "";

it("repeats an upload with all its bytes, and with the checksums that Object Lock and policies ask for", async () => {
  await serve([refusal(400, "RequestTimeout"), reset, refusal(503, "SlowDown"), ok]);
  await storeWith(KEYS).put("f", Readable.from([FILE]));
  expect(seen.map(({ body }) => body.equals(FILE))).toEqual([true, true, true, true]);
  expect(seen[3]?.url).toMatch(/^\/my\.bucket\/k\/f\b/);
  expect(seen[3]?.headers).toMatchObject({
    "content-md5": createHash("md5").update(FILE).digest("base64"),
    "x-amz-content-sha256": createHash("sha256").update(FILE).digest("hex"),
  });
});

it("gives up at once on a refusal, and after some attempts on a fault", async () => {
  await serve([refusal(403, "AccessDenied"), refusal(500, "InternalError")]);
  await expect(storeWith(KEYS).remove("f")).rejects.toThrow(/DELETE s3:\/\/my.bucket\/k\/f .*403 AccessDenied/);
  expect(seen).toHaveLength(1);
  await expect(storeWith(KEYS).remove("f")).rejects.toThrow("500 InternalError");
  expect(seen).toHaveLength(7);
});

it.each([true, false])("goes on with a download that is cut again and again (ranges: %s)", async (hasRanges) => {
  await serve([
    (response, { headers }) => {
      const from = hasRanges ? Number(/\d+/.exec(headers.range ?? "0")?.[0]) : 0;
      const range = from > 0 && { "content-range": `bytes ${from}-${FILE.length - 1}/${FILE.length}` };
      response.writeHead(from > 0 ? 206 : 200, { etag: '"e"', "content-length": FILE.length - from, ...range });
      if (seen.length === 9) response.end(FILE.subarray(from));
      else response.write(FILE.subarray(from, seen.length * 300_000), () => response.socket?.end());
    },
  ]);
  expect((await wholeOf(await storeWith(KEYS).get("f"))).equals(FILE)).toBe(true);
  expect(seen.at(-1)?.headers["if-match"]).toBe('"e"');
});

it("lists all pages, with sizes, and knows archived files from those that can be read", async () => {
  const file = (name: string, storage: string, more = ""): string =>
    `<Contents><Key>k/${name}</Key><Size>7</Size><StorageClass>${storage}</StorageClass>${more}</Contents>`;
  const fetched = "<RestoreStatus><RestoreExpiryDate>2099-01-01T00:00:00Z</RestoreExpiryDate></RestoreStatus>";
  await serve([
    listing(`${file("a", "GLACIER")}${file("b", "GLACIER_IR")}<NextContinuationToken>t</NextContinuationToken>`),
    listing(file("c", "DEEP_ARCHIVE") + file("d", "GLACIER", fetched)),
  ]);
  const files = await storeWith(KEYS).list("");
  expect(files.map(({ name, bytes, isArchived }) => `${name} ${bytes} ${isArchived}`)).toEqual([
    "a 7 true",
    "b 7 false",
    "c 7 true",
    "d 7 false",
  ]);
  expect(seen[1]?.url).toContain("continuation-token=t");
});

it("follows a bucket to its region", async () => {
  await serve([refusal(301, "PermanentRedirect", { "x-amz-bucket-region": "eu-north-1" }), ok]);
  await storeWith(KEYS).put("f", Readable.from([FILE]));
  expect([signer(), seen[1]?.body.length]).toEqual(["dummy eu-north-1", FILE.length]);
});

it("takes keys, region and server from a profile, and reads it again when its token has expired", async () => {
  const write = (id: string): Promise<void> =>
    writeFile(join(folder, "credentials"), `[p]\naws_access_key_id=${id}\naws_secret_access_key=dummy\n`);
  const url = await serve([ok, refusal(400, "ExpiredToken"), ok]);
  await writeFile(join(folder, "config"), `[profile p]\nregion=eu-west-3\nendpoint_url=${url}\n`);
  await write("old");
  const store = storeWith({ AWS_PROFILE: "p", AWS_ENDPOINT_URL: undefined });
  await store.remove("f");
  expect(signer()).toBe("old eu-west-3");
  await write("new");
  await store.remove("f");
  expect(signer()).toBe("new eu-west-3");
});

it("prefers the environment to profiles, and says when its token has expired", async () => {
  await serve([ok, ok, refusal(400, "ExpiredToken")]);
  await writeFile(join(folder, "config"), "[default]\nregion=eu-west-3\n");
  await storeWith(KEYS).remove("f");
  expect(signer()).toBe("dummy us-east-1");
  const store = storeWith({ AWS_PROFILE: "other", AWS_DEFAULT_REGION: "eu-south-1", AWS_SESSION_TOKEN: "t" });
  await store.remove("f");
  expect([signer(), seen[1]?.headers["x-amz-security-token"]]).toEqual(["dummy eu-south-1", "t"]);
  await expect(store.remove("f")).rejects.toThrow(ExpiredKeysError);
  expect(seen).toHaveLength(3);
});

it("takes the role of a pod from its agent", async () => {
  const role = { AccessKeyId: "pod", SecretAccessKey: "dummy", Token: "t", Expiration: "2099-01-01T00:00:00Z" };
  const url = await serve([(response) => response.end(JSON.stringify(role)), ok]);
  await storeWith({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/role` }).remove("f");
  expect([seen[0]?.url, signer()]).toEqual(["/role", "pod us-east-1"]);
});

it("takes the role of a service account, and trusts the authorities of AWS_CA_BUNDLE", async () => {
  const authority = await issueAuthority(1);
  const role = `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
    <AccessKeyId>account</AccessKeyId><SecretAccessKey>dummy</SecretAccessKey><SessionToken>t</SessionToken>
    </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`;
  const tls = await issueFor({ role: "member", names: ["s3"] }, ["127.0.0.1"], authority, 1);
  await serve([(response) => response.end(role), ok], tls);
  await expect(storeWith(KEYS).remove("f")).rejects.toThrow("set AWS_CA_BUNDLE");
  await writeFile(join(folder, "ca"), authority.cert);
  await writeFile(join(folder, "token"), "dummy-token");
  await storeWith({
    AWS_ACCESS_KEY_ID: undefined,
    AWS_SECRET_ACCESS_KEY: undefined,
    AWS_CA_BUNDLE: join(folder, "ca"),
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, "token"),
    AWS_ROLE_ARN: "arn:aws:iam::000000000000:role/dummy",
  }).remove("f");
  expect([seen[0]?.body.toString(), signer()]).toEqual([expect.stringContaining("dummy-token"), "account us-east-1"]);
});

it.each(["./k", "k/.", "a/../k/"])("lists s3://b/%s where it stores", async (path) => {
  await serve([ok, listing("")]);
  setEnv(KEYS);
  const store = await openStore(`s3://bucket/${path}`, process.env);
  await store.put("files/f", Readable.from([]));
  await store.list("files/");
  expect(seen.map(({ url }) => decodeURIComponent(url))).toEqual([
    expect.stringMatching(/^\/bucket\/k\/files\/f\b/),
    expect.stringMatching(/prefix=k\/files\/$/),
  ]);
});

it("says what is wrong with an address or a variable", async () => {
  const opened = (place: string, env = {}): Promise<unknown> => openStore(place, { ...process.env, ...env });
  await expect(opened("s3://my_bucket/x")).rejects.toThrow("s3://BUCKET/FOLDER");
  await expect(opened("s3://bucket/../x")).rejects.toThrow("leads out of its bucket");
  await expect(opened("gs://bucket")).rejects.toThrow("neither a directory nor an address such as s3://");
  await expect(opened("s3://bucket", { AWS_ENDPOINT_URL: "minio:9000" })).rejects.toThrow("a URL such as");
  await expect(opened("s3://bucket", { AWS_ENDPOINT_URL_S3: "minio:9000" })).rejects.toThrow("AWS_ENDPOINT_URL_S3 is");
  await expect(opened("s3://bucket", { AWS_CA_BUNDLE: join(folder, "no") })).rejects.toThrow("AWS_CA_BUNDLE is");
  await expect(storeWith({}).list("")).rejects.toThrow("set AWS_ACCESS_KEY_ID");
});

/** A bucket in Intelligent-Tiering: its listing shows that class also for the files in `archived`. */
async function serveTiered(ageDays: number) {
  const bucket = { files: new Map<string, Buffer>(), archived: new Set<string>(), heads: 0 };
  const modified = new Date(Date.now() - ageDays * 86_400_000).toISOString();
  await serve([
    (response, request) => {
      const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
      const key = pathname.slice("/my.bucket/".length);
      const prefix = searchParams.get("prefix");
      if (prefix !== null) {
        const about = `<StorageClass>INTELLIGENT_TIERING</StorageClass><LastModified>${modified}</LastModified>`;
        const listed = [...bucket.files].filter(([name]) => name.startsWith(prefix));
        const xml = listed.map(
          ([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size>${about}</Contents>`,
        );
        return listing(xml.join(""))(response, request);
      }
      if (request.method === "PUT") bucket.files.set(key, seen.findLast(({ url }) => url === request.url)!.body);
      if (request.method === "DELETE") bucket.files.delete(key);
      if (request.method === "HEAD") bucket.heads++;
      if (!bucket.archived.has(key)) return response.end(request.method === "GET" ? bucket.files.get(key) : "");
      if (request.method === "GET") return refusal(403, "InvalidObjectState")(response, request);
      return response.setHeader("x-amz-archive-status", "ARCHIVE_ACCESS").end();
    },
  ]);
  return bucket;
}

const backUp = (store: S3Store, earlier?: Place) => {
  const members = [memberOf("n1", { "1.log": "closed segment", "2.log": "open" })];
  return takeCutBackup({ store, cluster: "c1", members, recipients: [], partitions: [], earlier });
};

it("I1176: stores a piece again that Intelligent-Tiering has archived, and says how to restore an older backup", async () => {
  const bucket = await serveTiered(100);
  const store = storeWith(KEYS);
  const first = await backUp(store);
  const piece = [...bucket.files.keys()].find((name) => name.endsWith("1.log"))!;
  bucket.archived.add(piece);
  bucket.heads = 0;
  expect(await backUp(store, first.place)).toMatchObject({ newBytes: 14, taken: { state: "whole" } });
  // One for each of the two old pieces, and for the new one.
  expect(bucket.heads).toBe(3);
  const advice = /1\.log.* is archived: .*aws s3api restore-object/;
  await expect(findBackup(await Place.read(store), { at: first.taken.backup.at })).rejects.toThrow(advice);
  await expect(store.get(piece.slice("k/".length))).rejects.toThrow(advice);
});

it("I1176: a process asks only once about a piece that is too young to be archived", async () => {
  const bucket = await serveTiered(1);
  const store = storeWith(KEYS);
  await backUp(store, (await backUp(store)).place);
  expect(bucket.heads).toBe(2);
});

/** A forward proxy to the server of the test. */
async function openProxy(status = 200) {
  const tunnels: string[] = [];
  const proxy = createServer().on("connect", ({ url, headers }, near) => {
    tunnels.push(`${url} ${headers["proxy-authorization"]}`);
    onTestFinished(() => void near.destroy());
    near.on("error", () => {}).write(`HTTP/1.1 ${status} -\r\nContent-Length: 0\r\n\r\n`);
    const { port } = server!.address() as AddressInfo;
    if (status === 200) near.pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(near);
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return { tunnels, url: `http://ada:secret@127.0.0.1:${(proxy.address() as AddressInfo).port}` };
}

it.each(["HTTP_PROXY", "HTTPS_PROXY"])("I1177: follows %s, unless NO_PROXY has the host", async (variable) => {
  const authority = await issueAuthority(1);
  const tls = await issueFor({ role: "member", names: ["s3"] }, ["127.0.0.1"], authority, 1);
  const { host } = new URL(
    await serve([ok, (response) => response.end(FILE), ok], variable === "HTTP_PROXY" ? undefined : tls),
  );
  await writeFile(join(folder, "ca"), authority.cert);
  const { tunnels, url } = await openProxy();
  const store = storeWith({ ...KEYS, AWS_CA_BUNDLE: join(folder, "ca"), [variable]: url });
  await store.put("f", Readable.from([FILE]));
  expect([seen[0]?.body.equals(FILE), (await wholeOf(await store.get("f"))).equals(FILE)]).toEqual([true, true]);
  expect(tunnels).toEqual(Array(2).fill(`${host} Basic ${btoa("ada:secret")}`));
  await storeWith({ NO_PROXY: "127.0.0.0/8" }).put("f", Readable.from([FILE]));
  expect([tunnels.length, seen.length]).toEqual([2, 3]);
  if (variable === "HTTP_PROXY") return;
  await expect(storeWith({ NO_PROXY: "", AWS_CA_BUNDLE: "" }).remove("f")).rejects.toThrow("set AWS_CA_BUNDLE");
});

it.each([
  [407, 1, "needs the right login"],
  [502, 6, "it can't reach"],
])("I1177: names a proxy that responds with %i, without its password", async (status, attempts, why) => {
  await serve([ok]);
  const { tunnels, url } = await openProxy(status);
  const error = await storeWith({ ...KEYS, HTTP_PROXY: url })
    .remove("f")
    .then(String, String);
  expect(error).toContain(`the proxy ${new URL(url).origin} responds with ${status}`);
  expect(error).toContain(why);
  expect(error).not.toContain("secret");
  expect([tunnels.length, seen.length]).toEqual([attempts, 0]);
});

it("uploads a large file to a server whose authority is in AWS_CA_BUNDLE", async () => {
  const authority = await issueAuthority(1);
  await serve([ok], await issueFor({ role: "member", names: ["s3"] }, ["127.0.0.1"], authority, 1));
  await writeFile(join(folder, "ca"), authority.cert);
  await storeWith({ ...KEYS, AWS_CA_BUNDLE: join(folder, "ca") }).put("f", Readable.from([FILE]));
  expect(seen[0]?.body.equals(FILE)).toBe(true);
});
