/**
 * What a write does to a document. Append only: the wire encodes them by position.
 * - `put`: an edit of what its context covers. Without a context, it replaces the current value.
 * - `update`: an edit that fails with `condition-failed` if the key has a version beyond its context. With an empty
 *   value it always fails, and only ends its turn.
 * - `patch`: the value is a patch of the media type `contentType`.
 * - `decide`: the value is a JSON list of answers, each `[path, value]`, or `[path]` to remove what is there; or an object by path.
 * - `touch`: only the expiry changes, and the value is empty.
 */
export const documentActions = ["put", "update", "patch", "decide", "touch"] as const;
export type DocumentAction = (typeof documentActions)[number];

/** The releases whose clients merge a document's versions otherwise than this one's do. */
export type OlderRelease = "0.3" | "0.4" | "0.5";
