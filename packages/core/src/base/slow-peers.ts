/**
 * Finds out which peers are slow, for clients and nodes alike (decision 99). A peer is pinged when a request to it is
 * overdue, and its delay is compared with that of other peers. So if all are slow, none is.
 *
 * The verdicts only decide whom to ask first. They count in no quorum, and move no data.
 */
import { Promptness, TICK_MS, type PeerLine } from "./promptness.js";

interface Timers {
  monotonicMs(): number;
  after(delayMs: number, run: () => void): () => void;
}

export interface SlowPeersOptions {
  readonly clock: Timers;
  /** Returns all peers, whose delays are the baseline for judging any one of them. */
  readonly peers: () => readonly Promptness[];
}

/**
 * A peer is judged *late* if its ping delay exceeds `floorMs`, plus `timesOthers` times the median delay of the other
 * peers, plus `timesOwn` times the recent lag of this process's own timer.
 */
const LATE = { floorMs: 50, timesOthers: 4, timesOwn: 2 };
/**
 * The most time that one timer tick counts towards a peer's delay. A longer gap between ticks means that this process
 * was paused, which says nothing about its peers.
 */
const STEP_MAX_MS = 100;
const OWN_DELAY_HALF_LIFE_MS = 500;
/**
 * While a peer is suspected of being slow, `count` other peers are pinged too, as a baseline for comparison. That
 * happens every `openMs` until the peer is judged slow, and every `decidedMs` afterwards.
 */
const CONTROLS = { count: 2, openMs: 200, decidedMs: 1_000 };
/**
 * When this process has sent no request and heard of no slow peer for this long, it stops pinging its peers, and
 * forgets which of them it had judged slow.
 */
const WATCH_MS = 10_000;
/**
 * The budget for hedged reads, which repeat a waiting read at a second peer. Each read adds `perRead` to it, and each
 * hedge costs 1. Up to `max` is saved, enough for the reads that are waiting at a peer when it becomes slow.
 */
const HEDGES = { perRead: 1 / 20, max: 256 };

export class SlowPeers {
  readonly #options: SlowPeersOptions;
  /**
   * The peers that the timer must check for slowness: those with a request whose response time is being measured, with
   * a ping in flight, or that were judged late or slow. The timer runs only while there are any.
   */
  readonly #watched = new Set<Promptness>();
  #isTicking = false;
  #isStopped = false;
  #tickedAtMs = 0;
  /**
   * By how much this process's own timer has recently fired late, and when. This raises the ping delay from which a
   * peer is judged late, because an overloaded process would otherwise blame its peers for its own delay.
   */
  #own = { delayMs: 0, atMs: 0 };
  #watchUntilMs = 0;
  #hedges = HEDGES.max;
  /** When this process last sent any peer a request whose response time it measured. */
  usedAtMs = -Infinity;

  constructor(options: SlowPeersOptions) {
    this.#options = options;
  }

  /** Creates the object that tracks how promptly one peer responds. `line` is how that peer is pinged. */
  add(line: PeerLine): Promptness {
    const peer: Promptness = new Promptness(line, this.#options.clock, () => this.#watch(peer));
    return peer;
  }

  /** Stops pinging permanently. */
  stop(): void {
    this.#isStopped = true;
  }

  countRead(): void {
    if (this.#hedges < HEDGES.max) this.#hedges += HEDGES.perRead;
  }

  /** Whether the budget allows one more hedged read. If so, that is counted. */
  takeHedge(): boolean {
    if (this.#hedges < 1) return false;
    this.#hedges--;
    return true;
  }

  #watch(peer: Promptness): void {
    this.#watched.add(peer);
    if (this.#isTicking) return;
    this.#isTicking = true;
    this.#tickedAtMs = this.#options.clock.monotonicMs();
    this.#options.clock.after(TICK_MS, this.#tick);
  }

  readonly #tick = (): void => {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const stepMs = Math.min(STEP_MAX_MS, nowMs - this.#tickedAtMs);
    const lateMs = nowMs - this.#tickedAtMs - TICK_MS;
    if (lateMs > this.#ownDelayMs(nowMs)) this.#own = { delayMs: lateMs, atMs: nowMs };
    this.#tickedAtMs = nowMs;
    const watched = [...this.#watched];
    for (const peer of watched) {
      peer.advance(stepMs, nowMs);
      this.usedAtMs = Math.max(this.usedAtMs, peer.usedAtMs);
      this.#watchUntilMs = Math.max(this.#watchUntilMs, this.usedAtMs + WATCH_MS, peer.suspectedAtMs + WATCH_MS);
    }
    const limping = watched.filter(({ isLimping }) => isLimping).length;
    const areMany = limping >= 2 && 3 * limping >= this.#options.peers().length;
    for (const peer of watched) {
      peer.isOneOfMany = areMany;
      const isIdle = nowMs > this.#watchUntilMs && !peer.isAwaited && !peer.isTimed;
      if (this.#isStopped || peer.line.isDown() || isIdle) peer.forget();
      else {
        peer.judge(this.#isLate(peer, nowMs), stepMs, nowMs);
        peer.pingIfDue(nowMs);
        if (peer.needsComparison(nowMs)) this.#pingControls(peer, nowMs);
        if (peer.rank > 0) peer.line.whileBehind();
      }
      peer.wake();
      if (peer.isSettled(nowMs) || (this.#isStopped && !peer.isAwaited)) this.#watched.delete(peer);
    }
    this.#isTicking = this.#watched.size > 0;
    if (this.#isTicking) clock.after(TICK_MS, this.#tick);
  };

  /**
   * Whether the peer's current ping delay is far above that of the other peers. It is false if no other peer has
   * responded recently, because then there is nothing to compare with, and no better peer to ask.
   */
  #isLate(peer: Promptness, nowMs: number): boolean {
    const delayMs = peer.delayMs(nowMs);
    if (delayMs <= LATE.floorMs) return false;
    const others = this.#options
      .peers()
      .flatMap((other) => (other === peer ? [] : (other.usualDelayMs(nowMs) ?? [])))
      .sort((a, b) => a - b);
    const medianMs = others[(others.length - 1) >> 1];
    if (medianMs === undefined) return false;
    return delayMs > LATE.floorMs + LATE.timesOthers * medianMs + LATE.timesOwn * this.#ownDelayMs(nowMs);
  }

  #ownDelayMs(nowMs: number): number {
    return this.#own.delayMs / 2 ** ((nowMs - this.#own.atMs) / OWN_DELAY_HALF_LIFE_MS);
  }

  /**
   * Pings a few other peers, as a baseline for judging `peer`. It prefers prompt ones, and among them the most recently
   * used, because they are under the same load as `peer`.
   */
  #pingControls(peer: Promptness, nowMs: number): void {
    const others = this.#options
      .peers()
      .filter((other) => other !== peer && !other.line.isDown())
      .sort((a, b) => a.rank - b.rank || Number(b.usedAtMs > a.usedAtMs) - Number(a.usedAtMs > b.usedAtMs));
    let missing = CONTROLS.count;
    for (const other of others) {
      if (other.pingAsControl(nowMs, peer.isSlow ? CONTROLS.decidedMs : CONTROLS.openMs) && --missing === 0) return;
    }
  }
}
