/** The HTTP headers with which a client resumes the download of a snapshot. */

/**
 * In a request: a name that the client chooses for the snapshot, so that it can ask for the rest after a broken
 * connection.
 */
export const SNAPSHOT_HEADER = "Kvorum-Snapshot";
/** In a request: how many bytes of the named snapshot the client has received already. */
export const OFFSET_HEADER = "Kvorum-Offset";
/**
 * In the response for a named snapshot: its whole length in bytes. Proxies may change `Content-Length`, but not this
 * header.
 */
export const LENGTH_HEADER = "Kvorum-Length";
