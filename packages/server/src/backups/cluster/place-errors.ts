/**
 * The errors of a backup destination in S3. They have a file of their own, so that callers need not load the AWS SDK.
 */

/** The S3 server refused a request, or could not be reached. */
export class S3Error extends Error {
  override readonly name = "S3Error";
}

/**
 * The AWS credentials in the environment have expired. A process's environment cannot be renewed from outside, so no
 * retry can succeed.
 */
export class ExpiredKeysError extends S3Error {}

/** The advice in messages about a file that S3 has moved to an archive storage class. */
export const UNARCHIVE = "to use this backup, first fetch its files from the archive with `aws s3api restore-object`";

/**
 * The HTTP proxy refuses to open a tunnel to the S3 server, or the environment variable that names it is invalid. A
 * retry would fail as well.
 */
export class ProxyRefusal extends Error {}
