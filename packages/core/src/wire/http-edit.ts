/**
 * Extra data of a document write that arrived over HTTP. It travels in the field `DocumentWrite.read`, which otherwise
 * holds the state that the writer has read (decision 106). These bytes do not decode as a state, so members of earlier
 * releases forward them and otherwise ignore them.
 */

export interface HttpEdit {
  /**
   * The JSON that the writer started from: the document that it read, or its initial value if the read found no
   * document.
   */
  readonly base: Uint8Array | undefined;
  /**
   * Set for an update of a document over HTTP, for which the key's owner must itself find out whether an earlier
   * attempt may still take effect. `first` means that the HTTP caller says this is its first attempt. `unknown` means
   * that the caller does not count its attempts, so this one may be a retry.
   */
  readonly attempt: "first" | "unknown" | undefined;
}

const MARK = 0xfe;
const ATTEMPTS = [undefined, "first", "unknown"] as const;

/**
 * Encodes the byte `MARK`, the index of `attempt` in `ATTEMPTS`, and then `base` up to the end. A missing `base` needs
 * no flag, because JSON is never empty. Returns undefined if there is nothing to send.
 */
export function encodeHttpEdit({ base, attempt }: HttpEdit): Uint8Array | undefined {
  if (base === undefined && attempt === undefined) return undefined;
  const bytes = new Uint8Array(2 + (base?.length ?? 0));
  bytes[0] = MARK;
  bytes[1] = ATTEMPTS.indexOf(attempt);
  if (base !== undefined) bytes.set(base, 2);
  return bytes;
}

/**
 * Decodes the `HttpEdit` in the `read` field of a document write. Returns undefined if the field holds anything else,
 * such as a state.
 */
export function httpEditIn(read: Uint8Array | undefined): HttpEdit | undefined {
  if (read?.[0] !== MARK) return undefined;
  return { base: read.length > 2 ? read.subarray(2) : undefined, attempt: ATTEMPTS[read[1] ?? 0] };
}
