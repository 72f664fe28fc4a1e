/** Chapter 5: a node dies and returns, and each other node's opinion of it is recorded over time. */
import { milliseconds } from "@kvorum/console";
import { decodeGossip, Reader, type MemberStatus, type Primitives } from "@kvorum/core";
import { Cluster, NODES_MAX, WITHOUT_TREES, type Script } from "../cluster/cluster.js";
import type { Flight } from "../cluster/traffic.js";
import { Chapter, type Note, type Task } from "./chapter.js";

export const VICTIM = "n5";
/** How often the opinions are recorded. */
const LOOK_MS = 20;
/** The detectors learn the rhythm of the heartbeats first. */
const WARM_UP_MS = 10_000;
/** Time goes on after the last change of an opinion, so that the chart shows it as more than a line. */
const SHOWN_MS = 2_000;

/** What one node has thought of the victim. Times count from its death. */
export interface Opinion {
  readonly changes: { readonly atMs: number; readonly status: MemberStatus }[];
  /** When the victim's last heartbeat got here. */
  heardAtMs: number | undefined;
}

export class Gossip extends Chapter {
  override slowness = 48;
  readonly opinions = new Map<string, Opinion>();
  #diedAtMs: number | undefined;
  #isDown = false;
  readonly #instance: number | undefined;
  /** The victim's latest heartbeat, as its start and its count, and the nodes to which it has been sent. */
  #latest = { boot: 0, heartbeat: 0 };
  #reached = new Set<string>();

  constructor(primitives: Primitives) {
    super(new Cluster(primitives, { nodes: NODES_MAX, healers: WITHOUT_TREES }));
    const { cluster } = this;
    this.marked = [];
    this.#instance = cluster.node(VICTIM).membership.memberTable.instanceOf(VICTIM);
    for (const name of cluster.world.names)
      if (name !== VICTIM) this.opinions.set(name, { changes: [], heardAtMs: undefined });
    cluster.prepare(cluster.sleep(WARM_UP_MS));
  }

  get sinceDeathMs(): number {
    return this.#diedAtMs === undefined ? 0 : this.cluster.world.nowMs - this.#diedAtMs;
  }

  task(): Task {
    if (this.isDone) return { ask: "", controls: [] };
    return this.#isDown
      ? {
          ask: "Good news travels faster. Restart the node, and see how long it takes.",
          controls: [this.action(`Start ${VICTIM}`, () => this.#revive())],
        }
      : {
          ask: `Kill ${VICTIM} just after a heartbeat. It cannot say goodbye, so how do the other eight find out?`,
          controls: [this.action(`Kill ${VICTIM}`, () => this.#kill())],
        };
  }

  override noteOn(name: string): Note | undefined {
    if (name === VICTIM) return undefined;
    const status = this.#statusAt(name);
    const hasLast = this.#heardAtMs(name) > 0 && !this.#isDown;
    if (status === "up" && hasLast) return { text: `heartbeat ${this.#latest.heartbeat}`, tone: "moving" };
    if (status === "up") return { text: `${VICTIM} is up` };
    return status === "down"
      ? { text: `${VICTIM} is down`, tone: "bad" }
      : { text: `suspects ${VICTIM}`, tone: "open" };
  }

  *#kill(): Script {
    const { world, traffic } = this.cluster;
    let hasBeaten = false;
    // The node dies as soon as its next round has begun, so that exactly one heartbeat is left to spread.
    traffic.follow = (flight) => {
      hasBeaten ||= flight.from === VICTIM && this.#gossipIn(flight)?.kind === "syn";
      return hasBeaten ? this.#news(flight) : undefined;
    };
    this.told = `${VICTIM} is about to send its last heartbeat.`;
    yield () => hasBeaten;
    world.crash(VICTIM, "kill");
    this.#diedAtMs = world.nowMs;
    this.told = `${VICTIM} is dead, but its last heartbeat is still passed from node to node.`;
    yield* this.#watchUntil(() => [...this.opinions.values()].every(({ heardAtMs }) => heardAtMs !== undefined));
    this.told = `Every node has the last heartbeat. They keep gossiping, but no newer heartbeat from ${VICTIM} arrives, so their suspicion grows.`;
    yield* this.#watchUntil(() => this.#allThink("down"));
    yield* this.cluster.sleep(SHOWN_MS);
    const suspected = this.#lastChangeTo("suspect");
    const down = this.#lastChangeTo("down");
    this.told = `No message ever said "${VICTIM} is dead". Each node detected the failure on its own: all of them suspected ${VICTIM} after ${milliseconds(suspected)}, and marked it as down after ${milliseconds(down)}.`;
    this.#isDown = true;
  }

  *#revive(): Script {
    const { world, traffic } = this.cluster;
    const startMs = this.sinceDeathMs;
    this.#reached = new Set();
    const diedIn = this.#latest.boot;
    traffic.follow = (flight) => {
      const isNews = (this.#beatIn(flight)?.boot ?? 0) > diedIn && this.#isFirstTo(flight.to);
      return isNews ? (flight.from === VICTIM ? "I am back" : `${VICTIM} is back`) : undefined;
    };
    world.start(VICTIM);
    this.told = `${VICTIM} starts, and contacts the nodes that are listed on its disk.`;
    yield* this.#watchUntil(() => this.#allThink("up"));
    this.told = `Every node knew within ${milliseconds(this.#lastChangeTo("up") - startMs)}. One heartbeat proves that a node is alive, while only a long silence suggests that it is dead.`;
    yield* this.cluster.sleep(SHOWN_MS);
    this.isDone = true;
  }

  *#watchUntil(condition: () => boolean): Script {
    for (;;) {
      for (const [name, opinion] of this.opinions) {
        const status = this.#statusAt(name);
        if (opinion.changes.at(-1)?.status !== status) opinion.changes.push({ atMs: this.sinceDeathMs, status });
        const heardAtMs = this.#heardAtMs(name);
        if (heardAtMs > 0 && !this.#isDown) opinion.heardAtMs = heardAtMs;
      }
      if (condition()) return;
      yield* this.cluster.sleep(LOOK_MS);
    }
  }

  /** When the victim's latest heartbeat got to a node; negative if that was before the death. */
  #heardAtMs(name: string): number {
    return this.sinceDeathMs - (this.cluster.node(name).membership.health(VICTIM).heardMsAgo ?? Infinity);
  }

  #statusAt(name: string): MemberStatus {
    return this.cluster.node(name).membership.seemsOf(VICTIM);
  }

  #allThink(status: MemberStatus): boolean {
    return [...this.opinions.keys()].every((name) => this.#statusAt(name) === status);
  }

  #lastChangeTo(wanted: MemberStatus): number {
    const changes = [...this.opinions.values()].flatMap((opinion) => opinion.changes);
    return Math.max(...changes.filter(({ status }) => status === wanted).map(({ atMs }) => atMs));
  }

  /** Words for the first message that brings the last heartbeat to a node. */
  #news(flight: Flight): string | undefined {
    const beat = this.#beatIn(flight);
    if (beat === undefined) return undefined;
    if (flight.from === VICTIM) this.#latest = beat;
    if (beat.heartbeat < this.#latest.heartbeat || !this.#isFirstTo(flight.to)) return undefined;
    return `${flight.from === VICTIM ? "My" : `${VICTIM}'s`} heartbeat is at ${beat.heartbeat}`;
  }

  #isFirstTo(name: string): boolean {
    const isFirst = name !== VICTIM && !this.#reached.has(name);
    this.#reached.add(name);
    return isFirst;
  }

  #gossipIn({ message }: Flight): ReturnType<typeof decodeGossip> | undefined {
    if (message.kind !== "gossip") return undefined;
    return decodeGossip(new Reader(this.cluster.world.primitives.text, message.payload));
  }

  /** What a message says about the victim's heartbeat. */
  #beatIn(flight: Flight): { readonly boot: number; readonly heartbeat: number } | undefined {
    const gossip = this.#gossipIn(flight);
    if (gossip === undefined) return undefined;
    const said = [
      ...(gossip.kind === "syn" ? [gossip.self] : gossip.deltas),
      ...(gossip.kind === "ack2" ? [] : gossip.digests),
    ];
    return said.find(({ instance }) => instance === this.#instance);
  }
}
