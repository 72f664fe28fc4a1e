/**
 * What a document write over HTTP tells the key's owner in addition: the JSON from which its writer started, and
 * whether it may be a retry. That travels in the field `DocumentWrite.read`, which otherwise holds the state that the
 * writer has read (decision 106). These bytes do not decode as a state, so members of earlier releases forward them and
 * otherwise ignore them.
 */

export interface HttpEdit {
  /**
   * The JSON that the writer started from: the document that it read, or its initial value if the read found no
   * document.
   */
  readonly base: Uint8Array | undefined;
  /**
   * Set for an update of a document over HTTP. The client library tells the key's owner whether an earlier attempt may
   * still take effect, but an HTTP caller cannot, so the owner must find that out from the other owners. `first` means
   * that the HTTP caller says this is its first attempt. `unknown` means that the caller does not count its attempts,
   * so this one may be a retry. In both cases, the owner asks the other owners if the update has an idempotency key:
   * they remember the question, and so can tell a later retry that an attempt has begun.
   */
  readonly attempt: "first" | "unknown" | undefined;
}

const MARK = 0xfe;
const ATTEMPTS = [undefined, "first", "unknown"] as const;

/**
 * Encodes what a document write over HTTP tells the key's owner in addition: whether it may be a retry (`attempt`), and
 * the JSON from which its writer started (`base`). The result goes into the field `DocumentWrite.read`, and is
 * undefined if there is nothing to send.
 *
 * The bytes are `MARK`, the index of `attempt` in `ATTEMPTS`, and then `base` up to the end. A missing `base` needs no
 * flag, because JSON is never empty.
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
 * The field `read` of a document write normally holds the state that its writer has read. A caller over HTTP has no
 * such state, so the field is reused for an `HttpEdit`: the JSON from which that writer started, and whether the write
 * may be a retry. This decodes it, and returns undefined if the field holds anything else.
 */
export function httpEditIn(read: Uint8Array | undefined): HttpEdit | undefined {
  if (read?.[0] !== MARK) return undefined;
  return { base: read.length > 2 ? read.subarray(2) : undefined, attempt: ATTEMPTS[read[1] ?? 0] };
}
