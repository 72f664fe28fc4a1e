/**
 * A backup destination in S3, or in an S3-compatible server. Each file is first written to the temporary directory,
 * because S3 needs its length and checksum before the upload, and because a failed upload must be repeated.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdtempDisposable, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type _Object as S3Object,
  type S3Client,
  type S3ServiceException,
} from "@aws-sdk/client-s3";
import { PRIVATE_FILE } from "../../storage/data-folder/private.js";
import { refuseTemporary } from "../../storage/data-folder/unwritable.js";
import { resumed } from "../node/resumed.js";
import { ExpiredKeysError, ProxyRefusal, S3Error, UNARCHIVE } from "./place-errors.js";
import { createS3Client, s3SettingsOf, type S3Settings } from "./s3-client.js";
import type { BackupStore, ListedFile } from "./store.js";

/** The backoff before each retry of a request. */
const PAUSES_MS: readonly number[] = [250, 500, 1_000, 2_000, 4_000];
/**
 * S3 errors that are worth a retry, although their 4xx status usually means that a retry would fail too. After
 * `RequestTimeTooSkewed`, the SDK adjusts the time with which it signs requests, so the retry can succeed.
 */
const PASSING = new Set(["RequestTimeout", "IncompleteBody", "BadDigest", "OperationAborted", "RequestTimeTooSkewed"]);
const EXPIRED = new Set(["ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired"]);
/**
 * The age up to which an object in S3's storage class Intelligent-Tiering cannot have been moved to an archive tier,
 * where it cannot be read. S3 does that after 90 days at the earliest; one day is taken off for clock skew. A younger
 * object that was once found readable is not checked again.
 */
const UNARCHIVED_MS = 89 * 86_400_000;

/** An error that the SDK throws, such as an error response of the server, or a system error of Node.js. */
type Failure = NodeJS.ErrnoException & Partial<Pick<S3ServiceException, "$metadata" | "$response">>;

export class S3Store implements BackupStore {
  readonly #bucket: string;
  readonly #prefix: string;
  /**
   * The names of the files in S3's storage class Intelligent-Tiering that this process has asked S3 about, and found
   * not archived. While such a file is too young for S3 to archive it, that request is not repeated.
   */
  readonly #unarchived = new Set<string>();
  #settings: S3Settings;
  #client: Promise<S3Client> | undefined;

  /** @throws ConfigError if the endpoint or the CA bundle in the AWS environment variables is invalid */
  constructor(
    readonly place: string,
    { bucket, folder }: { readonly bucket: string; readonly folder: string },
    env: Readonly<Record<string, string | undefined>>,
    readonly pausesMs = PAUSES_MS,
  ) {
    this.#bucket = bucket;
    this.#prefix = folder === "" ? "" : `${folder}/`;
    this.#settings = s3SettingsOf(env);
  }

  async put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    await using folder = await mkdtempDisposable(join(tmpdir(), "kvorum-upload-")).catch(refuseTemporary);
    const path = join(folder.path, "file");
    const { bytes, md5, sha256 } = await spool(contents, path).catch(refuseTemporary);
    await this.#send("PUT", name, async (client) => {
      const body = createReadStream(path);
      // An S3 bucket with Object Lock refuses uploads that have no checksum, such as `ContentMD5`.
      const about = { ContentLength: bytes, ContentMD5: md5, ContentType: "application/octet-stream" };
      const command = new PutObjectCommand({ ...this.#object(name), ...about, Body: body });
      // With the header `x-amz-content-sha256`, the request's signature covers its body, which the policy of the S3
      // bucket may require.
      command.middlewareStack.add(
        (next) => (args) => {
          (args.request as { headers: Record<string, string> }).headers["x-amz-content-sha256"] = sha256;
          return next(args);
        },
        { step: "build" },
      );
      return await client.send(command).finally(() => body.destroy());
    });
  }

  /** Downloads a file. After a broken connection, it requests the remaining bytes of the same version of the file. */
  async get(name: string): Promise<AsyncIterable<Uint8Array>> {
    const object = this.#object(name);
    const { Body, ETag } = await this.#send("GET", name, (client) => client.send(new GetObjectCommand(object)));
    return resumed(Body as Readable, this.pausesMs, async (offset) => {
      const command = new GetObjectCommand({ ...object, IfMatch: ETag, Range: `bytes=${offset}-` });
      const rest = await this.#send("GET", name, (client) => client.send(command));
      return { body: rest.Body as Readable, offset: rest.ContentRange === undefined ? 0 : offset };
    });
  }

  async list(folder: string): Promise<readonly ListedFile[]> {
    const files: ListedFile[] = [];
    let token: string | undefined;
    do {
      const command = new ListObjectsV2Command({
        Bucket: this.#bucket,
        Prefix: this.#prefix + folder,
        ContinuationToken: token,
        OptionalObjectAttributes: ["RestoreStatus"],
      });
      const page = await this.#send("LIST", folder, (client) => client.send(command));
      for (const each of page.Contents ?? []) {
        const name = (each.Key ?? "").slice(this.#prefix.length);
        const stamp = `${each.ETag ?? ""}${each.LastModified?.getTime() ?? ""}` || undefined;
        const isSafe = this.#unarchived.has(name) && Date.now() - Number(each.LastModified) < UNARCHIVED_MS;
        const isInDoubt = each.StorageClass === "INTELLIGENT_TIERING" && !isSafe;
        const askIfArchived = isInDoubt ? () => this.#isInArchiveTier(name) : undefined;
        files.push({ name, bytes: each.Size ?? 0, isArchived: isArchived(each), askIfArchived, stamp });
      }
      token = page.NextContinuationToken;
    } while (token);
    return files;
  }

  async remove(name: string): Promise<void> {
    await this.#send("DELETE", name, (client) => client.send(new DeleteObjectCommand(this.#object(name))));
    this.#unarchived.delete(name);
  }

  async #isInArchiveTier(name: string): Promise<boolean> {
    const command = new HeadObjectCommand(this.#object(name));
    const { ArchiveStatus } = await this.#send("HEAD", name, (client) => client.send(command));
    if (ArchiveStatus === undefined) this.#unarchived.add(name);
    return ArchiveStatus !== undefined;
  }

  #object(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  /**
   * Sends a request, and retries it after each of `pausesMs` while its error may be temporary, such as a broken
   * connection, throttling or a server error, or while a new S3 client may succeed, with renewed credentials or in the
   * region that the server has named.
   * @throws S3Error
   */
  async #send<T>(verb: string, name: string, request: (client: S3Client) => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      const settings = this.#settings;
      try {
        return await request(await (this.#client ??= createS3Client(settings)));
      } catch (error) {
        const failure = error as Failure;
        const at = settings.endpoint === undefined ? "" : ` at ${settings.endpoint}`;
        const text = `${verb} s3://${this.#bucket}/${this.#prefix}${name}${at}: ${reasonOf(failure)}`;
        if (EXPIRED.has(failure.name) && settings.keys !== undefined) {
          const advice = "AWS_SESSION_TOKEN has expired: start again with a new one, or use a role or a profile";
          throw new ExpiredKeysError(`${text}; ${advice}`, { cause: error });
        }
        const pauseMs = this.pausesMs[attempt];
        const isWorthIt = this.#renewed(failure, settings) || mayPass(failure);
        if (pauseMs === undefined || !isWorthIt) throw new S3Error(text, { cause: error });
        await sleep(pauseMs);
      }
    }
  }

  /**
   * After a failed request, discards the cached S3 client if a new one may succeed: the credentials have expired and
   * may have been renewed, or the server has named another region for the bucket. Returns whether it did.
   */
  #renewed({ name, $response }: Failure, used: S3Settings): boolean {
    const region = $response?.headers["x-amz-bucket-region"];
    const isMisdirected = $response?.statusCode === 301 || $response?.statusCode === 400;
    if (isMisdirected && region !== undefined && region !== used.region) this.#settings = { ...used, region };
    else if (!EXPIRED.has(name)) return false;
    this.#client = undefined;
    return true;
  }
}

async function spool(
  contents: AsyncIterable<Uint8Array>,
  path: string,
): Promise<{ readonly bytes: number; readonly md5: string; readonly sha256: string }> {
  const md5 = createHash("md5");
  const sha256 = createHash("sha256");
  await using file = await open(path, "wx", PRIVATE_FILE.mode);
  for await (const chunk of contents) {
    md5.update(chunk);
    sha256.update(chunk);
    await file.writeFile(chunk);
  }
  return { bytes: (await file.stat()).size, md5: md5.digest("base64"), sha256: sha256.digest("hex") };
}

/**
 * Whether an object is in Glacier and cannot be read. One that was restored from Glacier can be read until that copy
 * expires.
 */
function isArchived({ StorageClass, RestoreStatus }: S3Object): boolean {
  return (StorageClass === "GLACIER" || StorageClass === "DEEP_ARCHIVE") && !RestoreStatus?.RestoreExpiryDate;
}

function mayPass(failure: Failure): boolean {
  if (failure instanceof ProxyRefusal) return false;
  const status = failure.$metadata?.httpStatusCode;
  if (status === undefined) return failure.name !== "CredentialsProviderError" && !isDistrusted(failure);
  // An error with status 200 arose after the response's headers, for example because its body broke off.
  return status === 200 || status === 408 || status === 429 || status >= 500 || PASSING.has(failure.name);
}

function isDistrusted({ code }: Failure): boolean {
  return /CERT|ISSUER|LEAF_SIGNATURE/.test(code ?? "");
}

function reasonOf(failure: Failure): string {
  const { name, code, $metadata } = failure;
  const said = (failure.message.split("\n")[0] || (code ?? name)).replace(/\.$/, "");
  if (name === "CredentialsProviderError") {
    return `${said}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the pod or machine a role`;
  }
  if (name === "InvalidObjectState") return `it is archived: ${UNARCHIVE}`;
  if (isDistrusted(failure)) return `${said}; set AWS_CA_BUNDLE to a file with the CA certificates to trust`;
  return $metadata?.httpStatusCode === undefined ? said : `HTTP ${$metadata.httpStatusCode} ${name}, ${said}`;
}
