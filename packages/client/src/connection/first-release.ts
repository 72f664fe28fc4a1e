/**
 * Recognizes the members and clients of the first release (commit b8fd16d), which cannot work with any later release.
 * They have the same version and protocol number as the second release. Only their handshake message (`hello`) tells
 * them apart: it has no fields after the instance ID.
 */
import { FRAME_HEADER_BYTES, FRAME_MAGIC, PROTOCOL_VERSION, RELEASE } from "@kvorum/core/client";

export const FIRST_RELEASE = "kvorum 0.1.0 of commit b8fd16d (protocol 1)";
export const THIS_RELEASE = `kvorum ${RELEASE} (protocol ${PROTOCOL_VERSION})`;
export const FULL_STOP =
  "stop all members, install the new packages for members and applications, and start the members on their " +
  "data directories; see docs/guide/upgrading.md";

/**
 * The client name in the handshake of `runsFirstRelease`. A member of a later release recognizes it, and does not
 * report the probe as an outdated client.
 */
export const PROBE_NAME = "kvorum-release-probe";
const HELLO = 1;
const INSTANCE_BYTES = 6;
const roles = ["member", "joiner", "client"] as const;

/**
 * Builds a frame with the given protocol version, message kind and payload. Its other header fields, such as the
 * cluster ID and the request ID, are zero.
 */
export function frameFor(protocol: number, kind: number, payload: Uint8Array): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUInt16BE(FRAME_MAGIC);
  header.set([protocol, kind], 2);
  header.writeUInt32BE(payload.length, 4);
  return Buffer.concat([header, payload]);
}

/**
 * Reads the other side's protocol version from the first bytes of a connection. Returns undefined if they are not a
 * handshake message.
 */
export function protocolOf(first: Buffer): number | undefined {
  const isHello = first.length >= FRAME_HEADER_BYTES && first.readUInt16BE() === FRAME_MAGIC && first[3] === HELLO;
  return isHello ? first[2] : undefined;
}

/**
 * If the first bytes of a connection are a handshake message of the first release, returns the sender's role and name.
 * Otherwise returns undefined.
 */
export function firstReleaseIn(first: Buffer): { readonly role: string; readonly name: string } | undefined {
  if (protocolOf(first) !== 1) return undefined;
  const [role = 0, low = 0, high = 0] = first.subarray(FRAME_HEADER_BYTES);
  const [nameAt, nameBytes] = low < 128 ? [2, low] : [3, low - 128 + high * 128];
  if (first.readUInt32BE(4) !== nameAt + nameBytes + INSTANCE_BYTES) return undefined;
  const from = FRAME_HEADER_BYTES + nameAt;
  return { role: roles[role] ?? "client", name: first.toString("utf8", from, from + nameBytes) };
}

/** Builds the handshake message that a client of the first release sent. */
export function firstReleaseHello(): Buffer {
  const name = Buffer.from(PROBE_NAME);
  const hello = Buffer.from([roles.indexOf("client"), name.length, ...name, ...new Uint8Array(INSTANCE_BYTES)]);
  return frameFor(1, HELLO, hello);
}
