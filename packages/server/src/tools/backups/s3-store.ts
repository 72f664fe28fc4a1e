/**
 * Backups in a bucket of S3, or of a server that speaks its protocol. A file is first written to the temporary folder,
 * because S3 wants to know its length and checksum beforehand, and because a failed upload is repeated.
 */
import { createHash } from "node:crypto";
import { openAsBlob } from "node:fs";
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AwsClient } from "aws4fetch";
import { PRIVATE_FILE } from "../../data-folder/private.js";
import type { BackupStore, ListedFile } from "./store.js";

export interface S3Settings {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  /** Of temporary credentials. */
  readonly sessionToken: string | undefined;
  /** The URL of a server other than Amazon's. */
  readonly endpoint: string | undefined;
  readonly region: string;
}

/** The server refused a request, or could not be reached. */
export class S3Error extends Error {
  override readonly name = "S3Error";
}

const ATTEMPTS_MAX = 4;
const PAUSE_MS = 500;
const REASON = /<Message>([^<]{1,300})/;

export class S3Store implements BackupStore {
  readonly #client: AwsClient;
  /** The URL of the bucket. */
  readonly #url: string;
  readonly #prefix: string;

  constructor(
    readonly place: string,
    bucket: string,
    folder: string,
    { endpoint, region, accessKeyId, secretAccessKey, sessionToken }: S3Settings,
  ) {
    // Other servers rarely have a host name for each bucket.
    this.#url =
      endpoint === undefined
        ? `https://${bucket}.s3.${region}.amazonaws.com`
        : `${endpoint.replace(/\/+$/, "")}/${bucket}`;
    this.#prefix = folder === "" ? "" : `${folder}/`;
    const session = sessionToken === undefined ? {} : { sessionToken };
    this.#client = new AwsClient({ accessKeyId, secretAccessKey, ...session, region, service: "s3", retries: 0 });
  }

  async put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    const folder = await mkdtemp(join(tmpdir(), "kvorum-upload-"));
    try {
      const path = join(folder, "file");
      const hash = createHash("sha256");
      const file = await open(path, "wx", PRIVATE_FILE.mode);
      try {
        for await (const chunk of contents) {
          hash.update(chunk);
          await file.writeFile(chunk);
        }
      } finally {
        await file.close();
      }
      const headers = { "X-Amz-Content-Sha256": hash.digest("hex"), "Content-Type": "application/octet-stream" };
      await this.#send("PUT", name, { headers, body: await openAsBlob(path) });
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array>> {
    const { body } = await this.#send("GET", name);
    if (body === null) throw new S3Error(`${name} came without contents`);
    return body;
  }

  async list(folder: string): Promise<readonly ListedFile[]> {
    const files: ListedFile[] = [];
    for (let token: string | undefined, isFirst = true; isFirst || token !== undefined; isFirst = false) {
      const query = new URLSearchParams({ "list-type": "2", prefix: this.#prefix + folder });
      if (token !== undefined) query.set("continuation-token", token);
      const page = await (await this.#send("GET", undefined, {}, query)).text();
      // Our names have no characters that XML or URLs would encode.
      for (const [entry] of page.matchAll(/<Contents>.*?<\/Contents>/gs)) {
        const name = (/<Key>([^<]*)/.exec(entry)?.[1] ?? "").slice(this.#prefix.length);
        const isArchived = /<StorageClass>(?:GLACIER|DEEP_ARCHIVE)</.test(entry);
        files.push({ name, bytes: Number(/<Size>(\d+)/.exec(entry)?.[1]), isArchived });
      }
      token = /<NextContinuationToken>([^<]+)</.exec(page)?.[1]?.replaceAll("&amp;", "&");
    }
    return files;
  }

  async remove(name: string): Promise<void> {
    await this.#send("DELETE", name);
  }

  /** Repeats what failed for a reason that may pass. @throws S3Error */
  async #send(
    method: string,
    name: string | undefined,
    init: RequestInit = {},
    query?: URLSearchParams,
  ): Promise<Response> {
    const path = name === undefined ? "" : `/${this.#prefix}${name}`;
    const url = `${this.#url}${path}${query === undefined ? "" : `?${query.toString()}`}`;
    for (let attempt = 1; ; attempt++) {
      const outcome = await this.#client.fetch(url, { method, ...init }).catch((error: unknown) => error as Error);
      if (!(outcome instanceof Error) && outcome.ok) return outcome;
      const why = outcome instanceof Error ? reasonOf(outcome) : await refusalOf(outcome);
      const mayPass = outcome instanceof Error || outcome.status >= 500 || outcome.status === 429;
      if (!mayPass || attempt === ATTEMPTS_MAX) throw new S3Error(`${method} ${url.split("?")[0]}: ${why}`);
      await sleep(PAUSE_MS * 2 ** (attempt - 1));
    }
  }
}

/** `fetch` hides the reason behind "fetch failed". */
function reasonOf({ message, cause }: Error): string {
  if (!(cause instanceof Error)) return message;
  return cause.message || ((cause as NodeJS.ErrnoException).code ?? message);
}

async function refusalOf(response: Response): Promise<string> {
  const said = REASON.exec(await response.text().catch(() => ""))?.[1];
  return `HTTP ${response.status}${said === undefined ? "" : `, ${said}`}`;
}
