/**
 * A node's end of a connection of the peer protocol, inbound or outbound. It extends the connection class that clients
 * use, and can also hold frames back until the other side has proven to be a member.
 */
import type { Socket } from "node:net";
import { distrustOf, FrameConnection, type FrameConnectionOptions } from "@kvorum/client/internal";
import { HeldFrames, type Pipe, type PipeHandler } from "@kvorum/core";
import { requestQueue } from "../../base/request-queue.js";

export class PeerConnection extends FrameConnection implements Pipe {
  /** Why TLS has refused the other side's certificate, if it has. */
  get distrust(): string | undefined {
    return distrustOf(this.socket);
  }

  /**
   * Stops reading from this socket while the process is busy accepting new connections, so that it can accept them
   * faster. Meanwhile further frames stay in the kernel's buffers. Reading resumes when no more connections wait, or
   * after about 250 ms at most, unless this connection is also paused because too much waits to be sent on it.
   */
  pauseWhileAccepting(): void {
    this.socket.pause?.();
    requestQueue.afterAccepting(() => {
      if (!this.isPaused) this.socket.resume?.();
    });
  }

  hold(): HeldFrames {
    return new HeldFrames(this.options.slabs.text, this.options);
  }
}

export type OpenPipe = (
  options: FrameConnectionOptions,
  handler: PipeHandler,
  stats: FrameConnection["stats"],
) => PeerConnection;

export function pipeOver(socket: Socket): OpenPipe {
  return (options, handler, stats) => new PeerConnection(socket, options, handler, stats);
}
