/**
 * Asks to become a member of a cluster (Dynamo §4.8.1). It tries one seed after another, until one admits this node or
 * refuses it permanently. If the seeds are all new nodes themselves, they elect one to bootstrap the cluster
 * (founder-election.ts).
 */
import { first, Signal, sleep, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { Address, Network } from "../../ports/network.js";
import { WEIGHT_DEFAULT } from "../../ring/membership-log.js";
import { PROTOCOL_VERSION } from "../../wire/protocol.js";
import type { Message, Waiting, Welcome } from "../../wire/messages.js";
import type { RefusalKind } from "../../wire/refusal.js";
import type { NodeSettings } from "../api/settings.js";
import type { Log } from "../environment.js";
import { FounderElection, type Obstacle } from "./founder-election.js";
import { StartFailure } from "./start-failure.js";

const RETRY_MS = 300;
/** While this node cannot join a cluster, the log repeats the reason at this interval. */
const OBSTACLE_MS = 15_000;
/**
 * A newly created join token reaches all members within this time. If the seeds still reject this node's token after
 * that, the token is wrong.
 */
const TOKEN_SPREADS_MS = 10_000;
/** How many of the most recent join requests are remembered, so that late responses can be matched to their seeds. */
const QUESTIONS_MAX = 1_000;

export interface JoiningOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly log: Log;
  readonly name: string;
  readonly settings: NodeSettings;
  /**
   * This node's instance ID, which is already on disk. After an interrupted start, the node must ask to join with the
   * same ID, or the cluster would count it as a second node.
   */
  readonly instance: number;
}

/**
 * How an attempt to join ends: a seed has admitted this node (`Welcome`), it was elected to bootstrap the cluster, or
 * it was refused permanently.
 */
export type JoinOutcome = Welcome | "elected" | StartFailure;

interface JoinAttempt {
  readonly seed: Address;
  readonly atMs: number;
}

export class Joining {
  readonly instance: number;
  readonly #options: JoiningOptions;
  readonly #election: FounderElection;
  readonly #questions = new Map<number, JoinAttempt>();
  /** How many join requests have been sent. Each request's ID is its number in that count. */
  #asked = 0;
  #toldAtMs = Number.NEGATIVE_INFINITY;
  /** When a seed first rejected this node's join token as unknown. */
  #unknownSinceMs: number | undefined;
  /** The reason that a seed has given why this node cannot join yet. */
  #obstacle: Obstacle | undefined;
  #outcome: JoinOutcome | undefined;
  readonly #decided = new Signal();

  constructor(options: JoiningOptions) {
    this.#options = options;
    this.instance = options.instance;
    const { instance, settings, clock } = options;
    this.#election = new FounderElection({ seeds: settings.seeds, instance, startedAtMs: clock.monotonicMs() });
  }

  /**
   * This node's response to a join request from another new node: that it has no cluster yet either, and which seeds it
   * has. Undefined once this node's own attempt to join has ended, because it was admitted, refused, or elected to
   * bootstrap the cluster.
   */
  get answer(): Waiting | undefined {
    return this.#outcome === undefined ? this.#election.answer : undefined;
  }

  /** Sends join requests to the seeds in rotation, without waiting for each response, until there is an outcome. */
  *run(): Task<JoinOutcome> {
    const { settings, clock } = this.#options;
    const { seeds } = settings;
    for (let turn = 0; this.#outcome === undefined; turn++) {
      if (turn >= seeds.length) this.#tell();
      const next = seeds[turn % seeds.length] as Address;
      for (const seed of new Set([next, ...this.#election.others])) this.#askOne(seed);
      const decision = this.#decided.until("a seed's welcome", () => this.#outcome !== undefined);
      yield* first(decision, sleep(clock, RETRY_MS, "the next seed's turn"));
    }
    return this.#outcome;
  }

  #askOne(seed: Address): void {
    const { name, instance, settings, network, clock } = this.#options;
    const { zone, weight = WEIGHT_DEFAULT } = settings;
    this.#asked++;
    this.#questions.set(this.#asked, { seed, atMs: clock.monotonicMs() });
    this.#questions.delete(this.#asked - QUESTIONS_MAX);
    const message = { kind: "join", name, instance, zone, weight, protocol: PROTOCOL_VERSION } as const;
    network.send(seed, { requestId: this.#asked, deadlineMs: RETRY_MS, message });
  }

  /**
   * Called when the node at `address` has refused the connection. If that node is this very process, the seed is this
   * node's own address. New nodes need to know that to elect the one that bootstraps the cluster.
   */
  refused(address: Address, kind: RefusalKind): void {
    if (kind === "own-process") this.#found(address, "this node", this.#options.clock.monotonicMs());
  }

  /**
   * Handles a response to a join request. It need not be for the latest request, because a seed may respond after the
   * next one was asked.
   */
  take(requestId: number, message: Message): void {
    if (this.#outcome !== undefined || requestId < 1 || requestId > this.#asked) return;
    const { clock, log } = this.#options;
    if (message.kind === "welcome") {
      // Copy the message's byte arrays, because they point into the connection's buffer, which is reused.
      const secret = message.secret.slice();
      const gossip = message.gossip.slice();
      const owners = message.owners.slice();
      this.#decide({
        ...message,
        secret,
        gossip,
        owners,
        ...(message.memberKey && { memberKey: message.memberKey.slice() }),
      });
    } else if (message.kind === "waiting") {
      const question = this.#questions.get(requestId);
      if (question !== undefined) this.#found(question.seed, message, question.atMs);
    } else if (message.kind === "failed") {
      const { code, detail } = message.failure;
      const nowMs = clock.monotonicMs();
      const isTokenWrong = code === "unauthorized" && nowMs - (this.#unknownSinceMs ??= nowMs) >= TOKEN_SPREADS_MS;
      if (code === "join-refused" || isTokenWrong)
        this.#decide(new StartFailure("config", `joining was refused: ${detail}`));
      else if (code === "member-alive") this.#tell({ text: detail, about: {} });
      else log("warn", "a seed can't take this node in now; asking on", { code, detail });
    }
  }

  #found(address: Address, waiting: Waiting | "this node", askedAtMs: number): void {
    if (this.#outcome !== undefined) return;
    this.#election.found(address, waiting, askedAtMs);
    if (!this.#election.isFounder(this.#options.clock.monotonicMs())) return;
    this.#options.log(
      "info",
      "all seeds are waiting for a cluster, and this node is the first of them: bootstrapping it",
      {},
    );
    this.#decide("elected");
  }

  #decide(outcome: JoinOutcome): void {
    this.#outcome = outcome;
    this.#decided.wake();
  }

  /**
   * Logs why this node has not joined a cluster yet. The first time that a seed gives a reason (`obstacle`), it is
   * logged at once. Otherwise the latest reason is logged at most every `OBSTACLE_MS`.
   */
  #tell(obstacle?: Obstacle): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isNews = obstacle !== undefined && this.#obstacle === undefined;
    this.#obstacle = obstacle ?? this.#obstacle;
    if (!isNews && nowMs - this.#toldAtMs < OBSTACLE_MS) return;
    this.#toldAtMs = nowMs;
    const { text, about } = this.#obstacle ?? this.#election.obstacle(nowMs);
    this.#options.log("info", text, about);
  }
}
