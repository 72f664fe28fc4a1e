/**
 * The gossip rounds: at each interval this node increases its heartbeat and exchanges news with a few members (Dynamo
 * §4.8.1).
 */
import { MalformedError, Reader, Writer } from "../../../base/bytes.js";
import type { Primitives } from "../../../base/primitives.js";
import type { Rng } from "../../../base/rng.js";
import type { Scope } from "../../../base/scope.js";
import { IDLE, sleep, type Task } from "../../../base/task.js";
import { decodeGossip, encodeGossip } from "../../../gossip/codec.js";
import type { GossipMessage } from "../../../gossip/messages.js";
import { choosePeers } from "../../../gossip/peers.js";
import { START_KEY, type Received } from "../../../gossip/state.js";
import type { Address, Link } from "../../../ports/network.js";
import type { Gossip } from "../../../wire/messages.js";
import type { Calls } from "../../rpc/calls.js";
import type { ClusterClock } from "../clock/cluster-clock.js";
import type { FactStore } from "../facts/fact-store.js";

/**
 * The delay before an extra gossip round for important news, such as new members or owners. The delay lets several
 * changes share one such round, which contacts `SPREAD_FANOUT` members.
 */
const SPREAD_DELAY_MS = 20;
const SPREAD_FANOUT = 6;

export interface RoundsOptions {
  readonly primitives: Primitives;
  readonly clock: ClusterClock;
  readonly scope: Scope;
  readonly rng: Rng;
  readonly calls: Calls;
  readonly facts: FactStore;
  readonly intervalMs: number;
  readonly peers: () => { readonly live: Address[]; readonly down: Address[]; readonly seeds: Address[] };
  readonly addressOf: (instance: number) => Address | undefined;
  /** Called at the start of each round. `lateMs`: by how much the round was delayed. */
  readonly onRound: (lateMs: number) => void;
  /**
   * Called for each peer to which a periodic gossip round has sent its opening message. Extra rounds do not call it.
   */
  readonly onAsked: (peer: Address) => void;
}

export class GossipRounds {
  readonly #options: RoundsOptions;
  readonly #writer: Writer;
  #lastMs: number | undefined;
  #isSpreading = false;
  bytesSent = 0;

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#writer = new Writer(options.primitives.text);
  }

  /** By how many milliseconds the next gossip round is overdue. This is far above 0 only if this process was paused. */
  get #lateMs(): number {
    const { clock, scope, intervalMs } = this.#options;
    return this.#lastMs === undefined || scope.isStopped ? 0 : clock.monotonicMs() - this.#lastMs - intervalMs;
  }

  /**
   * Runs a gossip round at every interval. It contacts the seeds first, so that a seed that belongs to another cluster
   * refuses this node before the node serves any request.
   */
  *run(): Task {
    const { clock, intervalMs, peers } = this.#options;
    this.open(peers().seeds);
    for (;;) {
      this.#round();
      yield* sleep(clock, intervalMs, IDLE);
    }
  }

  /**
   * Starts an extra round of gossip, with more members (`SPREAD_FANOUT`) than a periodic round contacts. It does not
   * increase this node's heartbeat, because the other members judge from the regular intervals of heartbeats whether it
   * is alive.
   */
  spread(): void {
    const { scope, rng, peers } = this.#options;
    if (this.#lastMs === undefined || this.#isSpreading) return;
    this.#isSpreading = true;
    scope.after(SPREAD_DELAY_MS, () => {
      this.#isSpreading = false;
      this.open(choosePeers(rng, peers(), SPREAD_FANOUT));
    });
  }

  /**
   * Sends a member the `marks` that were published under its instance id. Each is the number and random id of a start,
   * signed with the secret key in that member's data directory. If the member finds a valid signature on a start that
   * it did not make itself, it knows that a copy of its directory has been running.
   */
  sendMarks(instance: number, marks: readonly Uint8Array[], link: Link): void {
    const deltas = marks.map((value) => ({
      instance,
      boot: 1,
      heartbeat: 0,
      base: 0,
      after: 0,
      entries: [{ key: START_KEY, value, version: 1 }],
    }));
    link.reply(0, this.#encode({ kind: "ack2", deltas }));
  }

  /**
   * Processes one gossip message, and replies on its connection. Both callbacks get what the message has brought: the
   * members whose heartbeats have advanced, and the changed facts. `notice` is called at once, for what must not wait
   * for the disk, such as heartbeats. `act` is called when the message's durable facts are on disk, so that the node
   * can use them.
   *
   * @throws MalformedError if the message, or a part of it, is something that no correct member sends. Its valid parts
   * have been processed by then.
   */
  receive(
    payload: Uint8Array,
    link: Link,
    notice: (received: Received) => void,
    act: (received: Received) => void,
  ): void {
    const message = decodeGossip(new Reader(this.#options.primitives.text, payload));
    if (message.kind === "syn" && message.self.instance !== link.hello.instance)
      throw new MalformedError("gossip in the name of another instance than the one that greeted");
    const received = this.#options.facts.receive(message, link.hello.instance, act);
    const { reply, problem } = received;
    notice(received);
    if (reply !== undefined) link.reply(0, this.#encode(reply));
    if (problem !== undefined) throw new MalformedError(`invalid gossip: ${problem}`);
  }

  #round(): void {
    const { clock, facts, rng, peers, addressOf, onRound, onAsked } = this.#options;
    const now = clock.monotonicMs();
    onRound(this.#lateMs);
    this.#lastMs = now;
    facts.gossip.beat();
    const disputed = clock.disputed.flatMap((instance) => addressOf(instance) ?? []);
    const chosen = [...new Set([...choosePeers(rng, peers()), ...disputed])];
    this.open(chosen);
    for (const peer of chosen) onAsked(peer);
  }

  /**
   * Starts a gossip exchange with each of these peers. All get the same message, because the time to build it grows
   * with the number of members.
   */
  open(peers: readonly Address[]): void {
    if (peers.length === 0) return;
    const { calls, facts } = this.#options;
    const syn = this.#encode(facts.gossip.syn());
    this.bytesSent += (peers.length - 1) * syn.payload.length;
    for (const peer of peers) calls.tell(peer, syn);
  }

  #encode(message: GossipMessage): Gossip {
    this.#writer.reset();
    encodeGossip(this.#writer, message);
    const payload = this.#writer.take();
    this.bytesSent += payload.length;
    return { kind: "gossip", payload, clock: this.#options.clock.toSay() };
  }
}
