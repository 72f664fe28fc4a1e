/** Shows checkers each message that sets out on the simulated network, decoded, and which request a reply answers. */
import { allMessages, FrameParser, type Message } from "@kvorum/core";
import type { Sender } from "../world/hosts.js";
import type { SimNetwork } from "../world/network.js";

export interface Sent {
  readonly from: string;
  readonly to: string;
  readonly message: Message;
  readonly frame: Uint8Array;
  readonly sender: Sender;
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** How long its sender gives it; 0 if no reply is expected. */
  readonly deadlineMs: number;
  /** Of a reply. */
  readonly request: Sent | undefined;
  /** When its receiver has read it, and when its sender has read the reply. */
  readMs: number | undefined;
  answeredMs: number | undefined;
}

type Listener = (sent: Sent) => void;

export class Wire {
  readonly #listeners = new Set<Listener>();
  /** The requests without a reply: by the end of their connection, and then by their ids. */
  readonly #open = new WeakMap<Sender, Map<number, Sent>>();

  constructor(network: SimNetwork) {
    const { primitives, frameBytesMax } = network.options;
    const parser = new FrameParser(allMessages, primitives.text, frameBytesMax);
    const byFrame = new WeakMap<Uint8Array, Sent>();
    network.onRead = (frame) => {
      const sent = byFrame.get(frame) as Sent;
      sent.readMs = network.timeline.nowMs;
      if (sent.request !== undefined) sent.request.answeredMs = sent.readMs;
    };
    network.tap = (path, frame, arrivesMs, sender) =>
      parser.push(frame, ({ envelope: { message, requestId, deadlineMs } }) => {
        const [from = "", to = ""] = path.name.split(">");
        const request = deadlineMs > 0 ? undefined : this.#take(sender.other, requestId);
        const sentMs = network.timeline.nowMs;
        const sent: Sent = {
          from,
          to,
          message,
          frame,
          sender,
          sentMs,
          arrivesMs,
          deadlineMs,
          request,
          readMs: undefined,
          answeredMs: undefined,
        };
        byFrame.set(frame, sent);
        if (deadlineMs > 0) this.#open.getOrInsertComputed(sender, () => new Map()).set(requestId, sent);
        for (const listener of this.#listeners) listener(sent);
      });
  }

  /** The returned function ends that. */
  on(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #take(asker: Sender | undefined, requestId: number): Sent | undefined {
    const open = asker && this.#open.get(asker);
    const request = open?.get(requestId);
    open?.delete(requestId);
    return request;
  }
}
