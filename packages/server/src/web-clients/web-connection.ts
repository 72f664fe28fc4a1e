/** The frames of one client over a WebSocket. */
import type { Socket } from "node:net";
import { certifiedBy } from "@kvorum/client/internal";
import type { Certified, Envelope, Frame, SendResult } from "@kvorum/core";
import { PeerConnection, type OpenPipe } from "../transport/peer-connection.js";
import type { PieceStream } from "./piece-stream.js";

export class WebConnection extends PeerConnection {
  readonly #stream: PieceStream;
  readonly #carrier: Socket;

  /** `carrier`: the connection below the WebSocket. `handle` runs the handler of each frame. */
  constructor(
    stream: PieceStream,
    carrier: Socket,
    handle: (run: () => void) => void,
    ...[options, handler, stats]: Parameters<OpenPipe>
  ) {
    const frame = (each: Frame): void => {
      stream.framed();
      handle(() => handler.frame(each));
    };
    super(stream as unknown as Socket, options, { frame, closed: handler.closed.bind(handler) }, stats);
    this.#stream = stream;
    this.#carrier = carrier;
  }

  override get certified(): Certified | undefined {
    return certifiedBy(this.#carrier);
  }

  /** The client reaches only its URL, and its user need not learn the members' addresses (I1040). */
  override send(clusterId: bigint, envelope: Envelope): SendResult {
    const { message } = envelope;
    if (message.kind !== "ring-table") return super.send(clusterId, envelope);
    return super.send(clusterId, { ...envelope, message: { ...message, members: [], owners: [[]] } });
  }

  override check(nowMs: number): void {
    super.check(nowMs);
    const overdue = this.open ? this.#stream.check(nowMs) : undefined;
    if (overdue !== undefined) this.destroy(overdue);
  }
}
