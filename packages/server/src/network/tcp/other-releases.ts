/**
 * Tells the operator, and the other side, when a connection begins with a greeting in a protocol version that this node
 * cannot read (decision 47).
 */
import { isSpoken, PROTOCOL_VERSION, RELEASE, tooOld, type Clock, type Log, type TextCodec } from "@kvorum/core";
import { frameIn, headerOf, HELLO } from "./any-protocol.js";
import { Turns } from "./turns.js";

const LINES_MAX = 16;

export class OtherReleases {
  readonly #lines: Turns;

  constructor(
    readonly log: Log,
    readonly text: TextCodec,
    clock: Clock,
  ) {
    this.#lines = new Turns(clock, LINES_MAX);
  }

  /**
   * If `first`, the first bytes of a connection from `host`, are a greeting whose header has a protocol version that
   * this node cannot read, returns a `refused` frame in that version, and logs an error, which is rate-limited for each
   * host. Otherwise returns undefined.
   */
  refusalFor(first: Buffer, host: string): Uint8Array | undefined {
    const header = headerOf(first);
    if (header?.kind !== HELLO || isSpoken(header.protocol)) return undefined;
    const reason = header.protocol < PROTOCOL_VERSION ? tooOld("client", host) : tooNew(header.protocol);
    if (this.#lines.take(host))
      this.log("error", "met a release that cannot work with this one", { address: host, reason });
    return frameIn(header.protocol, this.text, { kind: "refused", reason });
  }
}

function tooNew(protocol: number): string {
  return (
    `a kvorum of protocol ${protocol} cannot work with this node, kvorum ${RELEASE} (protocol ${PROTOCOL_VERSION}): ` +
    "upgrade the older side one release at a time; see docs/guide/upgrading.md"
  );
}
