/**
 * One connection with a fake socket: how frames are collected into writes, the limits of the queue, and how long the
 * connection waits.
 */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { allMessages, encodeFrame, FrameParser, Writer, type Envelope, type Frame } from "@kvorum/core";
import { describe, expect, test } from "vitest";
import { FrameConnection, type FrameConnectionOptions } from "../../src/connection/frame-connection.js";
import { nodeText } from "../../src/base/primitives.js";
import { SendTurn } from "../../src/connection/send-turn.js";
import { SlabPool } from "../../src/connection/slab-pool.js";

const CLUSTER = 9n;

/**
 * The part of a socket that a connection uses. Writes wait until the test takes them, as if the kernel's buffer were
 * full.
 */
class HeldSocket extends EventEmitter {
  connecting = false;
  destroyed = false;
  ended = false;
  paused = false;
  bytesRead = 0;
  readonly writes: { readonly bytes: Uint8Array; readonly done: () => void }[] = [];

  write(bytes: Uint8Array, done: () => void): boolean {
    this.writes.push({ bytes, done });
    return false;
  }

  /** Takes the oldest write, and returns a copy of its bytes as they are at that moment. */
  take(): Uint8Array {
    const write = this.writes.shift();
    if (write === undefined) throw new Error("nothing was written");
    const bytes = write.bytes.slice();
    write.done();
    return bytes;
  }

  receive(bytes: Uint8Array): void {
    this.bytesRead += bytes.length;
    this.emit("data", Buffer.from(bytes));
  }

  end(): void {
    this.ended = true;
  }

  destroy(): void {
    this.destroyed = true;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }
}

function gossip(requestId: number, size = 10, deadlineMs = 0): Envelope {
  return { requestId, deadlineMs, message: { kind: "gossip", payload: new Uint8Array(size).fill(requestId) } };
}

function frameOf(envelope: Envelope): Uint8Array {
  const writer = new Writer(nodeText);
  encodeFrame(allMessages, writer, CLUSTER, envelope);
  return writer.take();
}

function idsIn(...chunks: readonly Uint8Array[]): number[] {
  const ids: number[] = [];
  const parser = new FrameParser(allMessages, nodeText, 1e9);
  for (const chunk of chunks) {
    parser.push(chunk, ({ envelope: { requestId, message } }) => {
      if (message.kind !== "gossip" || message.payload.some((byte) => byte !== (requestId & 0xff))) {
        throw new Error(`frame ${requestId} was written over`);
      }
      ids.push(requestId);
    });
  }
  return ids;
}

function make(options: Partial<FrameConnectionOptions> = {}) {
  const socket = new HeldSocket();
  const frames: Frame[] = [];
  const closed: { readonly reason: string; readonly malformed: boolean }[] = [];
  const connection = new FrameConnection(
    socket as unknown as Socket,
    {
      messages: allMessages,
      slabs: new SlabPool(nodeText),
      turn: new SendTurn(),
      frameBytesMax: 1_000_000,
      queueBytesMax: 4_000_000,
      ...options,
    },
    { frame: (frame) => frames.push(frame), closed: (reason, malformed) => closed.push({ reason, malformed }) },
  );
  const send = (envelope: Envelope): string => connection.send(CLUSTER, envelope);
  return { socket, frames, closed, connection, send };
}

/** Waits until the current turn of the event loop has ended and its frames were written. */
const turnEnds = (): Promise<void> => new Promise((resolve) => setImmediate(() => setImmediate(resolve)));

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

describe("outgoing frames", () => {
  test("of one turn of the event loop are sent in one write, at the end of the turn", async () => {
    const { socket, send } = make();
    for (const id of range(0, 100)) send(gossip(id));
    expect(socket.writes.length).toBe(0);
    await turnEnds();
    expect(socket.writes.length).toBe(1);
    expect(idsIn(socket.take())).toEqual(range(0, 100));
  });

  test.each([
    [11, 0],
    [12, 1],
  ])("leave before the end of the turn from twelve on: %i frames, %i writes", async (frames, writes) => {
    const { socket, send } = make();
    for (const id of range(0, frames)) send(gossip(id));
    await new Promise((resolve) => process.nextTick(resolve));
    expect(socket.writes.length).toBe(writes);
  });

  test("are collected while the socket is still writing, and then sent in one write", async () => {
    const { socket, send } = make();
    send(gossip(0));
    await turnEnds();
    for (const id of range(1, 50)) {
      send(gossip(id));
      await turnEnds();
    }
    expect(socket.writes.length).toBe(1);
    const first = socket.take();
    await turnEnds();
    expect(idsIn(first, socket.take())).toEqual(range(0, 50));
  });

  test("that are written right after the socket has finished a write join those that waited for it", async () => {
    const { socket, send } = make();
    send(gossip(0));
    await turnEnds();
    send(gossip(1));
    await turnEnds();
    const first = socket.take();
    send(gossip(2));
    await turnEnds();
    expect([idsIn(first), idsIn(socket.take())]).toEqual([[0], [1, 2]]);
    expect(socket.writes).toEqual([]);
  });

  test("keep their bytes in memory until the socket has written them, however many frames follow", async () => {
    const { socket, send } = make({ queueBytesMax: 1e9 });
    const taken: Uint8Array[] = [];
    for (const id of range(0, 3_000)) {
      send(gossip(id, (id * 131) % 3_000));
      if (id % 97 === 0) await turnEnds();
      if (id % 389 === 0 && socket.writes.length > 0) taken.push(socket.take());
    }
    await turnEnds();
    while (socket.writes.length > 0) {
      taken.push(socket.take());
      await turnEnds();
    }
    expect(idsIn(...taken)).toEqual(range(0, 3_000));
  });

  test("are refused if too many bytes are queued or being written, and accepted again afterwards", async () => {
    const { socket, send, connection } = make({ queueBytesMax: 1_000 });
    expect(send(gossip(0, 900))).toBe("taken");
    await turnEnds();
    expect(send(gossip(1, 900))).toBe("full");
    expect(send(gossip(2, 10))).toBe("taken");
    socket.take();
    await turnEnds();
    expect(idsIn(socket.take())).toEqual([2]);
    expect(connection.queuedBytes).toBe(0);
    expect(send(gossip(3, 900))).toBe("taken");
  });

  test("that are too large are refused, and leave no bytes in the stream", async () => {
    const { socket, send } = make({ frameBytesMax: 1_000 });
    expect(send(gossip(0, 2_000))).toBe("too-large");
    send(gossip(1));
    expect(send(gossip(2, 2_000))).toBe("too-large");
    send(gossip(3));
    await turnEnds();
    expect(idsIn(socket.take())).toEqual([1, 3]);
  });

  test("whose encoding throws an error leave no bytes in the stream", async () => {
    const { socket, send } = make();
    send(gossip(1));
    const broken = { requestId: 2, deadlineMs: 0, message: { kind: "gossip", payload: undefined } };
    expect(() => send(broken as unknown as Envelope)).toThrow(TypeError);
    send(gossip(3));
    await turnEnds();
    expect(idsIn(socket.take())).toEqual([1, 3]);
  });

  test("are still sent if the connection is ended after them", async () => {
    const { socket, send, connection } = make();
    send(gossip(1));
    connection.end("done");
    expect(send(gossip(2))).toBe("closed");
    await turnEnds();
    expect(socket.ended).toBe(false);
    expect(idsIn(socket.take())).toEqual([1]);
    expect(socket.ended).toBe(true);
  });
});

describe("incoming frames", () => {
  test("that are invalid close the connection, and the handler gets the reason and nothing after it", () => {
    const { socket, frames, closed } = make();
    socket.receive(frameOf(gossip(1)));
    socket.receive(new TextEncoder().encode("GET / HTTP/1.1\r\nHost: kvorum\r\n\r\n"));
    expect(frames.length).toBe(1);
    expect(closed).toEqual([{ reason: "this is not Kvorum's peer protocol", malformed: true }]);
    expect(socket.destroyed).toBe(true);
    socket.receive(frameOf(gossip(2)));
    socket.emit("close");
    expect(frames.length).toBe(1);
    expect(closed.length).toBe(1);
  });

  test("are not read while too many bytes wait to be sent, until half of these have left", async () => {
    const { socket, send } = make({ queueBytesPause: 300_000 });
    for (const id of range(0, 4)) send(gossip(id, 100_000));
    expect(socket.paused).toBe(true);
    await turnEnds();
    socket.take();
    expect(socket.paused).toBe(true);
    socket.take();
    expect(socket.paused).toBe(false);
  });

  test("are dropped if the handler destroys the connection during an earlier frame of the same chunk", () => {
    const socket = new HeldSocket();
    const ids: number[] = [];
    const connection: FrameConnection = new FrameConnection(
      socket as unknown as Socket,
      {
        messages: allMessages,
        slabs: new SlabPool(nodeText),
        turn: new SendTurn(),
        frameBytesMax: 1e6,
        queueBytesMax: 1e6,
      },
      {
        frame({ envelope }) {
          ids.push(envelope.requestId);
          connection.destroy("enough");
        },
        closed: () => {},
      },
    );
    socket.receive(Uint8Array.of(...frameOf(gossip(1)), ...frameOf(gossip(2))));
    expect(ids).toEqual([1]);
  });
});

describe("a connection that waits too long", () => {
  const times = { dialTimeoutMs: 1_000, stallTimeoutMs: 2_000, idleTimeoutMs: 60_000, lingerMs: 500 };
  /** A monotonic clock may start at any value. */
  const START_MS = 5_000_000;
  type Made = ReturnType<typeof make>;
  const watched = (): Made => make(times);
  /**
   * Calls `check` every 250 ms from `fromMs` to `toMs`. Returns the time at which the connection ended, or `Infinity`.
   */
  const endsAt = ({ connection, closed }: Made, fromMs: number, toMs: number): number => {
    for (let nowMs = fromMs; nowMs <= toMs; nowMs += 250) {
      connection.check(START_MS + nowMs);
      if (closed.length > 0) return nowMs;
    }
    return Infinity;
  };

  test("for the connection to be established gives up", () => {
    const made = watched();
    const { socket } = made;
    socket.connecting = true;
    expect(endsAt(made, 0, 5_000)).toBe(1_000);
  });

  test("for the other side to read gives up, unless that reads slowly but steadily", async () => {
    const made = watched();
    const { send, socket } = made;
    send(gossip(1));
    await turnEnds();
    expect(endsAt(made, 0, 1_750)).toBe(Infinity);
    socket.take();
    send(gossip(2));
    await turnEnds();
    expect(endsAt(made, 1_750, 3_500)).toBe(Infinity);
    expect(endsAt(made, 3_750, 9_000)).toBe(3_750);
  });

  test("for an answer gives up if nothing at all has arrived since the request", async () => {
    const made = watched();
    const { send, socket } = made;
    send(gossip(1, 10, 800));
    await turnEnds();
    socket.take();
    expect(endsAt(made, 0, 750)).toBe(Infinity);
    expect(endsAt(made, 1_000, 9_000)).toBe(1_000);
  });

  test("for an answer stays open if something else has arrived: then only that request is slow", async () => {
    const made = watched();
    const { connection, send, socket } = made;
    send(gossip(1, 10, 800));
    await turnEnds();
    socket.take();
    connection.check(START_MS);
    socket.receive(frameOf(gossip(7)));
    expect(endsAt(made, 250, 10_000)).toBe(Infinity);
  });

  test("without any use is closed", () => {
    const made = watched();
    expect(endsAt(made, 0, 100_000)).toBe(60_000);
  });

  test("for the other side to close is destroyed", async () => {
    const made = watched();
    const { connection, socket } = made;
    connection.check(START_MS);
    connection.end("done");
    await turnEnds();
    expect(socket.ended).toBe(true);
    expect(endsAt(made, 250, 5_000)).toBe(750);
  });
});
