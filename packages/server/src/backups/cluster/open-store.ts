/** Opens the backup destination that a user has named. */
import { resolve } from "node:path";
import { ConfigError } from "../../config/config-error.js";
import { FolderStore } from "./folder-store.js";
import type { BackupStore } from "./store.js";

const S3_ADDRESS = /^s3:\/\/([a-z0-9][a-z0-9.-]{1,62})(?:\/([A-Za-z0-9._/-]*))?$/;

/**
 * Opens the backup destination `place`: a directory, or `s3://BUCKET/FOLDER`. S3 is configured by the environment
 * variables and profiles of the AWS command line.
 * @throws ConfigError with what is wrong or missing
 */
export async function openStore(
  place: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<BackupStore> {
  if (!place.startsWith("s3:")) {
    if (/^[a-z][\w+.-]+:\/\//i.test(place))
      throw new ConfigError(
        `${JSON.stringify(place)} is neither a directory nor an address such as s3://BUCKET/FOLDER`,
      );
    return new FolderStore(resolve(place));
  }
  const [, bucket, folder = ""] = S3_ADDRESS.exec(place) ?? [];
  if (bucket === undefined) {
    throw new ConfigError(
      `${JSON.stringify(place)} is not an address such as s3://BUCKET/FOLDER, with a folder of A-Z a-z 0-9 . _ - /`,
    );
  }
  const address = { bucket, folder: plainFolder(folder, place) };
  // Imported only here, so that a backup into a directory does not load the AWS SDK.
  const { S3Store } = await import("./s3-store.js");
  return new S3Store(place, address, env);
}

/**
 * Resolves `.` and `..` in the folder of an S3 address. A server or proxy may resolve them in an object's path, but not
 * in the prefix of a listing. Without this step, a listing would then not find the files that were uploaded.
 */
function plainFolder(folder: string, place: string): string {
  const parts: string[] = [];
  for (const part of folder.split("/")) {
    if (part !== "." && part !== "..") parts.push(part);
    else if (part === ".." && parts.pop() === undefined)
      throw new ConfigError(`${JSON.stringify(place)} leads out of its bucket`);
  }
  return parts.join("/").replace(/\/+$/, "");
}
