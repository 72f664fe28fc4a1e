/** The HTTP headers with which a client resumes the download of a snapshot. */

/** In a request: the name that the reader gives the snapshot, so that it can ask for the rest of it. */
export const SNAPSHOT_HEADER = "Kvorum-Snapshot";
/** In a request: how many bytes of the named snapshot the reader has. */
export const OFFSET_HEADER = "Kvorum-Offset";
/** In the answer for a named snapshot: its whole length. Unlike `Content-Length`, proxies leave it as it is. */
export const LENGTH_HEADER = "Kvorum-Length";
