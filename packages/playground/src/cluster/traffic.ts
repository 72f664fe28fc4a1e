/** Listens to the simulated network: decodes each frame that sets out, and keeps those that the reader follows. */
import { allMessages, FrameParser, limits, type Message } from "@kvorum/core";
import type { SimulatedWorld } from "@kvorum/simulator/browser";

/** One message on its way. Times are virtual. */
export interface Flight {
  readonly id: number;
  readonly from: string;
  readonly to: string;
  readonly message: Message;
  readonly bytes: number;
  readonly leavesAtMs: number;
  readonly arrivesAtMs: number;
}

export interface Followed extends Flight {
  /** What the message says, in words. */
  readonly text: string;
  /** `lost`: its receiver was dead when it arrived. */
  state: "flying" | "arrived" | "lost";
}

/** Returns the words for a message that is to be followed, and undefined for any other. */
export type Follow = (flight: Flight) => string | undefined;

const FOLLOWED_MAX = 200;
/** So long the ring still shows a trace of a message that is not followed. */
export const TRACE_MS = 300;

export class Traffic {
  follow: Follow = () => undefined;
  /** The latest followed messages, oldest first. */
  readonly followed: Followed[] = [];
  flying: readonly Followed[] = [];
  /** The other messages that are on their way or have just arrived. */
  readonly others: Flight[] = [];
  /** Counts of all messages, of the followed ones, and of those of them that have arrived. */
  sent = 0;
  departures = 0;
  arrivals = 0;

  constructor(readonly world: SimulatedWorld) {
    const parser = new FrameParser(allMessages, world.primitives.text, limits.frameBytesMax);
    world.network.tap = (path, frame, arrivesAtMs) => {
      const [from = "", to = ""] = path.name.split(">");
      const way = { from, to, bytes: frame.length, leavesAtMs: world.nowMs, arrivesAtMs };
      parser.push(frame, ({ envelope }) => this.#add({ id: ++this.sent, message: envelope.message, ...way }));
    };
  }

  /** Notes which followed messages have arrived by now. */
  land(): void {
    const { world } = this;
    const landed = this.flying.filter(({ arrivesAtMs }) => arrivesAtMs <= world.nowMs);
    if (landed.length === 0) return;
    for (const flight of landed) {
      const isDead = world.names.includes(flight.to) && !world.member(flight.to).isRunning;
      flight.state = isDead ? "lost" : "arrived";
    }
    this.arrivals += landed.length;
    this.flying = this.flying.filter(({ state }) => state === "flying");
  }

  #add(flight: Flight): void {
    const text = this.follow(flight);
    if (text === undefined) {
      this.others.push(flight);
      while ((this.others[0] as Flight).arrivesAtMs < this.world.nowMs - TRACE_MS) this.others.shift();
      return;
    }
    const followed: Followed = { ...flight, text, state: "flying" };
    this.departures++;
    this.flying = [...this.flying, followed];
    if (this.followed.push(followed) > FOLLOWED_MAX) this.followed.shift();
  }
}
