/**
 * What a write does to a document. Append only: the wire encodes them by position.
 *
 * - `put`: an edit of the versions that its context covers. Without a context, it replaces the current value.
 * - `update`: an edit that fails with `condition-failed` if the key has a version that its context does not cover. With
 *   an empty value it always fails, and only releases the client's place in the key's queue of updates.
 * - `patch`: the value is a patch of the media type `contentType`.
 * - `decide`: resolves conflicts. The value is a JSON list of resolutions, each `[path, value]`, or `[path]` to remove
 *   what is at that path. It may also be an object that maps paths to values.
 * - `touch`: only the expiry changes, and the value is empty.
 */
export const documentActions = ["put", "update", "patch", "decide", "touch"] as const;
export type DocumentAction = (typeof documentActions)[number];
