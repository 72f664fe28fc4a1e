/** The HTTP headers with which a client resumes the download of a snapshot. */

/**
 * In a request for a backup: a name that the client chooses for the node's snapshot, so that it can ask for the rest
 * after a broken connection.
 */
export const SNAPSHOT_HEADER = "Kvorum-Snapshot";
/** In a request that resumes the download of a backup's snapshot: how many bytes the client has received already. */
export const OFFSET_HEADER = "Kvorum-Offset";
/**
 * In the response with a backup's snapshot, if the client has named the snapshot so that it can resume the download:
 * the snapshot's whole length in bytes. Proxies may change `Content-Length`, but not this header. When the client has
 * everything, it asks to resume at this length, which tells the node to delete the snapshot.
 */
export const LENGTH_HEADER = "Kvorum-Length";
