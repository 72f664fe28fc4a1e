/** A connection of the peer protocol that runs over a client's WebSocket instead of a TCP socket. */
import { certifiedBy, distrustOf } from "@kvorum/client/internal";
import type { Certified } from "@kvorum/core";
import { PeerConnection, type OpenPipe } from "../../network/tcp/peer-connection.js";
import type { PieceStream } from "./piece-stream.js";

export class WebConnection extends PeerConnection {
  readonly isWebSocket = true;

  constructor(
    readonly stream: PieceStream,
    ...rest: Parameters<OpenPipe>
  ) {
    super(stream, ...rest);
  }

  override get certified(): Certified | undefined {
    return certifiedBy(this.stream.below.socket);
  }

  override get distrust(): string | undefined {
    return distrustOf(this.stream.below.socket);
  }

  override check(nowMs: number): void {
    super.check(nowMs);
    const overdue = this.open ? this.stream.check(nowMs, this.isInFrame) : undefined;
    if (overdue !== undefined) this.destroy(overdue);
  }
}
