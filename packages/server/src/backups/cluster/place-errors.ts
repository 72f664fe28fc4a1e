/** The errors of a place in S3. They are apart from its store, so that callers need not load Amazon's client. */

/** The server refused a request, or could not be reached. */
export class S3Error extends Error {
  override readonly name = "S3Error";
}

/** The keys in the environment have expired. A process cannot get new ones there, so no later attempt can succeed. */
export class ExpiredKeysError extends S3Error {}

/** What to do about an archived file. */
export const UNARCHIVE = "to use this backup, first fetch its files from the archive with `aws s3api restore-object`";

/** The proxy opens no tunnel, or its variable is invalid. Another attempt would fail as well. */
export class ProxyRefusal extends Error {}
