/**
 * What a document's write over HTTP sends in the place of the state that it has read (decision 106). These bytes are no
 * state, so members of earlier releases pass them on and ignore them.
 */

export interface HttpEdit {
  /** The JSON that the writer has edited: the document of its read, or its initial value if that read found none. */
  readonly base: Uint8Array | undefined;
  /**
   * Set for an update whose owner must find out itself whether an earlier attempt may take effect. `first`: the caller
   * says that it has made none. `unknown`: the caller does not count its attempts.
   */
  readonly attempt: "first" | "unknown" | undefined;
}

const MARK = 0xfe;
const ATTEMPTS = [undefined, "first", "unknown"] as const;

/** The mark, the index of `attempt`, and `base` up to the end. No JSON is empty. */
export function encodeHttpEdit({ base, attempt }: HttpEdit): Uint8Array | undefined {
  if (base === undefined && attempt === undefined) return undefined;
  const bytes = new Uint8Array(2 + (base?.length ?? 0));
  bytes[0] = MARK;
  bytes[1] = ATTEMPTS.indexOf(attempt);
  if (base !== undefined) bytes.set(base, 2);
  return bytes;
}

/** Undefined if `read` is anything else, such as a state. */
export function httpEditIn(read: Uint8Array | undefined): HttpEdit | undefined {
  if (read?.[0] !== MARK) return undefined;
  return { base: read.length > 2 ? read.subarray(2) : undefined, attempt: ATTEMPTS[read[1] ?? 0] };
}
