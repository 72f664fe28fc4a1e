/**
 * Where backups are kept: a folder, or a bucket of S3 or of a server that speaks its protocol. A name is a path of
 * letters, digits and `.`, `_`, `-`, with slashes.
 */
import { resolve } from "node:path";
import { ConfigError } from "../../config/config-error.js";
import { FolderStore } from "./folder-store.js";
import type { S3Settings } from "./s3-store.js";

export interface ListedFile {
  readonly name: string;
  /** Its size in the place, so after encryption. */
  readonly bytes: number;
  /** It is in a storage class such as Glacier, and can't be read before it is restored from there. */
  readonly isArchived: boolean;
  /** Changes when the file is written again. Without it, the file must be read to know that it is the same. */
  readonly stamp?: string | undefined;
}

export interface BackupStore {
  /** For people: the folder, or the `s3://` address. */
  readonly place: string;
  /** Stores a file completely or not at all, and replaces an earlier one. */
  put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void>;
  /** Rejects if there is no such file. */
  get(name: string): Promise<AsyncIterable<Uint8Array>>;
  /** All files below a folder, such as `files/`. */
  list(folder: string): Promise<readonly ListedFile[]>;
  /** Does nothing if there is no such file. */
  remove(name: string): Promise<void>;
}

const S3_ADDRESS = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,62})(?:\/([A-Za-z0-9._/-]*))?$/;

/**
 * Opens `place`: a folder, or `s3://BUCKET/FOLDER` with the environment variables of the AWS command line.
 *
 * @throws ConfigError with what is wrong or missing
 */
export async function openStore(
  place: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<BackupStore> {
  if (!place.startsWith("s3:")) {
    if (/^[a-z][\w+.-]+:\/\//i.test(place))
      throw new ConfigError(`${JSON.stringify(place)} is neither a folder nor an address such as s3://BUCKET/FOLDER`);
    return new FolderStore(resolve(place));
  }
  const [, bucket, folder = ""] = S3_ADDRESS.exec(place) ?? [];
  if (bucket === undefined) {
    throw new ConfigError(
      `${JSON.stringify(place)} is no address such as s3://BUCKET/FOLDER, with a folder of A-Z a-z 0-9 . _ - /`,
    );
  }
  // Loaded here, because backups into a folder need no client for S3.
  const { S3Store } = await import("./s3-store.js");
  return new S3Store(place, bucket, folder.replace(/\/+$/, ""), settingsOf(env));
}

function settingsOf(env: Readonly<Record<string, string | undefined>>): S3Settings {
  const [accessKeyId, secretAccessKey] = [env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"]];
  if (!accessKeyId || !secretAccessKey) {
    throw new ConfigError("s3:// needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  const endpoint = env["AWS_ENDPOINT_URL_S3"] || env["AWS_ENDPOINT_URL"] || undefined;
  if (endpoint !== undefined && !URL.canParse(endpoint)) {
    throw new ConfigError(`AWS_ENDPOINT_URL is ${JSON.stringify(endpoint)}: a URL such as https://minio.example:9000`);
  }
  const region = env["AWS_REGION"] || env["AWS_DEFAULT_REGION"] || "us-east-1";
  return { accessKeyId, secretAccessKey, sessionToken: env["AWS_SESSION_TOKEN"] || undefined, endpoint, region };
}
