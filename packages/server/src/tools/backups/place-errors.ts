/** The errors of a place in S3. They are apart from its store, so that callers need not load Amazon's client. */

/** The server refused a request, or could not be reached. */
export class S3Error extends Error {
  override readonly name = "S3Error";
}

/** The keys in the environment have expired. A process cannot get new ones there, so no later attempt can succeed. */
export class ExpiredKeysError extends S3Error {}
