/**
 * Tracks how promptly one peer responds: its pings, and the verdicts that slow-peers.ts draws from them. There are
 * three verdicts:
 *
 * - *late*: right now the peer responds far later than other peers. Reads and plain writes go to another peer, which
 *   costs nothing.
 * - *slow*: the peer has been late for a while. It also loses its roles as proposer and holder of permits, and gets
 *   them back only after it has been prompt for seconds.
 * - *silent*: the peer has responded to no ping for so long that it may be dead. This needs no comparison with other
 *   peers.
 *
 * Only pings are evidence, because other requests may take long for good reasons. Waiting times are added up from the
 * ticks of a timer, so that a pause of this process counts against no peer.
 */

/** What a peer reports about itself in its response to a ping. */
export interface PeerReport {
  /** The current latency of the peer's disk. It is added to the ping's round-trip time. */
  readonly diskMs: number;
  /** Whether most other members find this peer slow. */
  readonly isSlow: boolean;
}

export interface PeerLine {
  /**
   * Sends a ping to the peer, and returns false if that is not possible yet. `done` gets what the peer says about
   * itself in its response: its disk's latency, and whether most members find it slow. `done` gets undefined if no
   * response will come.
   */
  ping(done: (report: PeerReport | undefined) => void): boolean;
  /** Whether the peer is known to be down. Such a peer is not pinged, and is not judged as slow or prompt. */
  isDown(): boolean;
  /**
   * Called at each tick of the timer that judges peers, as long as this peer is *late* (it responds far later than
   * other peers right now) or *slow* (it has been late for a while). The caller can react to that, for example by
   * telling other members.
   */
  whileBehind(): void;
}

export const TICK_MS = 20;
/**
 * A peer that has responded to no ping for this long counts as *silent*. Other replicas then write documents without
 * waiting for the permits that the peer holds, so two updates of one document can become concurrent. This time is
 * therefore longer than an ordinary pause of a process, which must not have that effect.
 */
export const SILENT_MS = 700;
/**
 * The status that is assumed for a peer whose response to a ping has none.
 */
export const NO_REPORT: PeerReport = { diskMs: 0, isSlow: false };

/**
 * The time between two pings of a peer that is being watched, because it was judged slow, has missed a ping, or was
 * reported as possibly slow. While this process is still adding up a peer's late responses to decide whether it is
 * slow, it pings more often, at each tick of its timer, so that none of the peer's pauses is missed.
 */
const PING_EVERY_MS = 200;
/**
 * For how long a peer's response to a ping is used, for each of two measures:
 *
 * - `present`: the round-trip time of the last ping, which shows whether this peer is late right now.
 * - `usual`: the moving average of this peer's round-trip times, which is a baseline for judging whether other peers
 *   are late.
 */
const VALID_MS = { present: 2 * PING_EVERY_MS, usual: 1_500 };
/**
 * A peer is judged slow once it has been responding late for a total of `afterMs`. Time in which it is prompt reduces
 * that total only by the fraction `forgiven`, so that repeated short pauses add up.
 */
const SLOW = { afterMs: 200, forgiven: 1 / 10 };
/**
 * How long a peer keeps the verdict *slow* after it last responded late. That is `first` initially. If the peer becomes
 * slow again within `relapse`, the time doubles, up to `max`.
 */
const HOLD_MS = { first: 3_000, max: 12_000, relapse: 30_000 };
/** A peer that is still judged slow, but has responded promptly for this long, is preferred to other slow peers. */
const RECOVERED_MS = 1_000;
/**
 * A peer counts as *silent* when it has responded to no ping for a long time. If a request from such a peer arrives
 * while its pings are timing out, it gets this long to respond to one more ping before it counts as silent again.
 */
const LAST_CHANCE_MS = 200;
/**
 * How long a peer is pinged after others have reported it as possibly slow. That is long enough to catch more than one
 * pause of a process that stalls intermittently.
 */
const SUSPECT_MS = 1_500;
/**
 * A peer may have become slow unnoticed, and a write, unlike a read, cannot simply be repeated at another peer. So
 * before this process sends a peer a write, it wants a response to a ping from within the last `staleMs`. A write also
 * triggers a new ping if the last one is older than `renewMs`, so that a steady stream of writes never has to wait for
 * a ping.
 */
const FRESH = { renewMs: 700, staleMs: 1_000 };
/**
 * A peer that has not responded to a ping recently may have become slow unnoticed. So a write for that peer first waits
 * for the response to a new ping, for at most `waitMs`. It does not wait if the peer is just far away, which would cost
 * a long round trip: the peer's pings usually take longer than `nearMs`, but it has never been judged slow.
 */
const CHECK = { waitMs: 150, nearMs: 50 };

interface Waiter {
  readonly isDue: () => boolean;
  readonly run: () => void;
  waitedMs: number;
}

interface Ping {
  readonly sentAtMs: number;
  waitedMs: number;
}

export class Promptness {
  /** Whether the peer responds far later than other peers right now. */
  isLate = false;
  /**
   * Whether this process has judged the peer slow itself, as opposed to the peer reporting that others find it slow.
   */
  isFoundSlow = false;
  /** Set while a third of the peers are slow. Roles would then mostly move between those, so none loses its own. */
  isOneOfMany = false;
  /**
   * When this process last sent the peer a request whose response time it measured. The peer is pinged only for a while
   * after this time or `suspectedAtMs`.
   */
  usedAtMs = -Infinity;
  /**
   * When this process last got a sign that the peer may be slow, such as a report from another member. The peer is
   * pinged for a while afterwards.
   */
  suspectedAtMs = -Infinity;
  /** A moving average of the peer's ping times. */
  usualMs = 0;
  #saysSlow = false;
  /**
   * The id of the request to the peer that is being timed, or 0 if none is. Only one request is timed at once, just as
   * TCP times one segment.
   */
  #timedId = 0;
  #timedMs = 0;
  #isUsed = false;
  #ping: Ping | undefined;
  #pingedAtMs = -Infinity;
  #wantsPing = false;
  /**
   * Whether the last ping was sent to check if this peer is slow. False if the ping only measured a baseline, with
   * which another peer is compared.
   */
  #isDoubted = false;
  #answeredAtMs = -Infinity;
  #last = { delayMs: 0, atMs: -Infinity };
  /** How long the peer has failed to respond to pings, or undefined if it has responded to the last one. */
  #unansweredMs: number | undefined;
  #hadLastChance = false;
  #lateMs = 0;
  /** How long the peer has been responding promptly, since it was last judged late. */
  #promptMs = Infinity;
  #holdMs = 0;
  #slowUntilMs = -Infinity;
  readonly #waiters = new Set<Waiter>();

  /**
   * `line` has the functions that ping the peer, and tell whether it is down. `watch` asks the periodic timer in
   * slow-peers.ts to check this peer for slowness. The timer then does so until no request or ping is being timed, and
   * the peer shows no sign of being slow ({@link isSettled}).
   */
  constructor(
    readonly line: PeerLine,
    private readonly clock: { monotonicMs(): number },
    private readonly watch: () => void,
  ) {}

  /** Whether the peer has the verdict *slow*, from this process or by its own report. */
  get isJudgedSlow(): boolean {
    return this.isFoundSlow || this.#saysSlow;
  }

  get isSlow(): boolean {
    return this.isJudgedSlow && (!this.isOneOfMany || this.isSilent);
  }

  /** Whether the peer was judged slow and has not recovered, but still responds. */
  get isLimping(): boolean {
    return this.isJudgedSlow && this.#promptMs < RECOVERED_MS && !this.isSilent;
  }

  get isSilent(): boolean {
    return this.unansweredMs >= SILENT_MS;
  }

  /** Whether the peer has responded to a ping so recently that it cannot have been slow for long without notice. */
  get isFresh(): boolean {
    return this.clock.monotonicMs() - this.#answeredAtMs <= FRESH.staleMs;
  }

  get unansweredMs(): number {
    return this.#unansweredMs ?? 0;
  }

  /** Peers with a lower rank are asked first: 0 for a prompt one, 1 for a slow one that seems to have recovered, and 2 for the rest. */
  get rank(): number {
    if (!this.isSlow) return this.isLate ? 2 : 0;
    return this.#promptMs < RECOVERED_MS ? 2 : 1;
  }

  /**
   * Reports that a request was sent to the peer. Unless another request is being timed, this one is, and the peer is
   * pinged if its response is overdue.
   */
  asked(requestId: number): void {
    if (this.#timedId !== 0) return;
    this.#isUsed = true;
    this.expect(requestId);
  }

  /**
   * Reports that a message was sent to the peer, which is then pinged if its response is overdue. Unlike {@link asked},
   * this does not count as use of the peer. Pinging stops when no peer has been used for a while, and messages that an
   * idle process sends too, such as gossip, must not keep it going forever.
   */
  expect(requestId: number): void {
    if (this.#timedId !== 0) return;
    this.#timedId = requestId;
    this.#timedMs = 0;
    this.watch();
  }

  answered(requestId: number): void {
    if (requestId === this.#timedId) this.#timedId = 0;
  }

  /**
   * Reports that a request from the peer has arrived. The peer may be responsive again, so it no longer counts as
   * *silent* (as having responded to no ping for a long time).
   *
   * But if the peer's pings have been timing out, its request may have been delayed for just as long, and proves
   * little. The peer then gets only one brief chance to respond to a new ping before it counts as silent again,
   * however many of its requests arrive.
   */
  heardFrom(): void {
    if (this.#last.delayMs < SILENT_MS / 2) return this.endSilence();
    if (this.#hadLastChance) return;
    if (!this.isSilent) return this.endSilence();
    this.#hadLastChance = true;
    this.#unansweredMs = SILENT_MS - LAST_CHANCE_MS;
    this.#send(this.clock.monotonicMs(), true);
  }

  /** Restarts the count of how long the peer has failed to respond to pings, so that it no longer counts as silent. */
  endSilence(): void {
    this.#unansweredMs = this.#ping === undefined ? undefined : 0;
  }

  /**
   * Reports that a request to the peer has been waiting for a long time. The peer is then pinged, unless a ping is in
   * flight already.
   */
  doubt(): void {
    this.#wantsPing = this.#isUsed = true;
    this.watch();
  }

  /**
   * Reports that other members think the peer may be slow. This process does not adopt their verdict, but pings the
   * peer for a while to judge for itself.
   */
  suspect(): void {
    this.suspectedAtMs = this.clock.monotonicMs();
    this.watch();
  }

  /** Marks the peer as slow, because it has failed a request in a way that its pings do not show. */
  blame(): void {
    this.#holdSlow(this.clock.monotonicMs());
    this.#isUsed = true;
    this.watch();
  }

  /**
   * Reports that the current ping to the peer is queued behind a large value on the connection. The time that the ping
   * has waited so far is not taken as a sign that the peer is slow.
   */
  excuse(): void {
    if (this.#ping !== undefined) this.#ping.waitedMs = 0;
    this.endSilence();
  }

  /**
   * Whether a request that cannot be hedged, such as a write, may be sent to the peer now. A peer that has not been
   * pinged recently may have become slow unnoticed, so this sends a ping if one is due. While the result is false, the
   * caller should wait for that ping with {@link until}.
   */
  isChecked(nowMs: number): boolean {
    if (nowMs - this.#pingedAtMs >= FRESH.renewMs && this.#ping === undefined && !this.line.isDown()) {
      this.#isUsed = true;
      this.#send(nowMs, true);
    }
    if (nowMs - this.#answeredAtMs <= FRESH.staleMs || this.rank > 0) return true;
    const isFar = this.usualMs > CHECK.nearMs && this.#holdMs === 0;
    return isFar || this.#ping === undefined || this.#ping.waitedMs >= CHECK.waitMs;
  }

  /**
   * Waits for a condition about the peer, such as that it has responded to a ping. Calls `run` once, at the first ping
   * response or timer tick at which `isDue` returns true. Until then, the timer keeps checking the peer for slowness.
   * Returns a function that cancels the wait.
   */
  until(isDue: () => boolean, run: () => void): () => void {
    const waiter = { isDue, run, waitedMs: 0 };
    this.#waiters.add(waiter);
    this.watch();
    return () => void this.#waiters.delete(waiter);
  }

  /**
   * Clears all verdicts about the peer (late, slow and silent). The response to a ping that is still in flight will be
   * ignored.
   */
  forget(): void {
    this.isLate = this.isFoundSlow = this.#saysSlow = this.#wantsPing = this.#isDoubted = this.#hadLastChance = false;
    this.#ping = this.#unansweredMs = undefined;
    this.#timedId = this.#lateMs = 0;
    this.#pingedAtMs = this.#answeredAtMs = this.#last.atMs = -Infinity;
  }

  // The remaining methods and properties are for the timer in slow-peers.ts, which checks peers for slowness.

  get isAwaited(): boolean {
    return this.#waiters.size > 0;
  }

  get isTimed(): boolean {
    return this.#timedId !== 0;
  }

  advance(stepMs: number, nowMs: number): void {
    if (this.#isUsed) this.usedAtMs = nowMs;
    this.#isUsed = false;
    // A ping that was sent since the last tick has waited for only a part of this step.
    const pingStepMs = Math.min(stepMs, nowMs - (this.#ping?.sentAtMs ?? -Infinity));
    if (this.#ping !== undefined) this.#ping.waitedMs += pingStepMs;
    if (this.#unansweredMs !== undefined) this.#unansweredMs += this.#unansweredMs === 0 ? pingStepMs : stepMs;
    // A request's waiting time grows by a whole `TICK_MS` each time that the periodic timer calls this method. The
    // first call may come right after the request was sent, so allow more than one such step before the request is
    // overdue.
    const overdueMs = 1.5 * TICK_MS + 2 * this.usualMs;
    if (this.#timedId !== 0 && (this.#timedMs += stepMs) > overdueMs) {
      this.#timedId = 0;
      this.#wantsPing = true;
      if (nowMs - this.usedAtMs > SUSPECT_MS) this.suspectedAtMs = nowMs;
    }
    for (const waiter of this.#waiters) this.#wantsPing ||= (waiter.waitedMs += stepMs) > overdueMs;
  }

  /**
   * How slowly the peer responds right now: the round-trip time of its last ping if that was recent, or how long the
   * ping in flight has waited, whichever is longer. 0 if neither is known.
   */
  delayMs(nowMs: number): number {
    const lastMs = nowMs - this.#last.atMs <= VALID_MS.present ? this.#last.delayMs : 0;
    return Math.max(lastMs, this.#ping?.waitedMs ?? 0);
  }

  /**
   * The peer's usual ping time, as a baseline for judging other peers. Undefined if it has not responded to a ping
   * recently.
   */
  usualDelayMs(nowMs: number): number | undefined {
    if (nowMs - this.#answeredAtMs > VALID_MS.usual) return undefined;
    return Math.max(this.usualMs, this.#ping?.waitedMs ?? 0);
  }

  judge(isLate: boolean, stepMs: number, nowMs: number): void {
    this.isLate = isLate;
    this.#promptMs = isLate ? 0 : this.#promptMs + stepMs;
    this.#lateMs = Math.min(SLOW.afterMs, Math.max(0, this.#lateMs + (isLate ? stepMs : -stepMs * SLOW.forgiven)));
    if (isLate && (this.isFoundSlow || this.#lateMs >= SLOW.afterMs)) this.#holdSlow(nowMs);
    else if (nowMs >= this.#slowUntilMs) this.isFoundSlow = false;
  }

  pingIfDue(nowMs: number): void {
    const isWanted = this.#wantsPing || this.#isSuspect(nowMs);
    const everyMs =
      this.#lateMs > 0 && !this.isSlow && !this.isFoundSlow
        ? 0
        : this.#wantsPing && !this.isAwaited
          ? TICK_MS
          : PING_EVERY_MS;
    if (this.#ping !== undefined) this.#isDoubted ||= isWanted;
    else if (isWanted && nowMs - this.#pingedAtMs >= everyMs) this.#send(nowMs, true);
    this.#wantsPing = false;
  }

  /**
   * Pings this peer as a baseline for judging another one, unless it was pinged within `everyMs`. Returns whether it
   * can serve as a baseline: a ping is in flight, or it has responded within `everyMs`.
   */
  pingAsControl(nowMs: number, everyMs: number): boolean {
    if (this.#ping === undefined && nowMs - this.#pingedAtMs >= everyMs) this.#send(nowMs, false);
    return this.#ping !== undefined || (this.#unansweredMs === undefined && nowMs - this.#answeredAtMs < everyMs);
  }

  needsComparison(nowMs: number): boolean {
    return this.#isDoubted && this.delayMs(nowMs) > TICK_MS * (3 / 4);
  }

  wake(): void {
    for (const waiter of this.#waiters) if (waiter.isDue() && this.#waiters.delete(waiter)) waiter.run();
  }

  isSettled(nowMs: number): boolean {
    const isOpen = this.isTimed || this.#ping !== undefined || this.isAwaited || this.#isUsed;
    return !isOpen && !this.#isSuspect(nowMs) && !this.needsComparison(nowMs);
  }

  #isSuspect(nowMs: number): boolean {
    const hasSigns =
      this.isLate || this.isFoundSlow || this.#saysSlow || this.#lateMs > 0 || this.#unansweredMs !== undefined;
    return hasSigns || nowMs - this.suspectedAtMs < SUSPECT_MS;
  }

  #holdSlow(nowMs: number): void {
    if (!this.isFoundSlow) {
      const isRelapse = nowMs - this.#slowUntilMs < HOLD_MS.relapse;
      this.#holdMs = isRelapse ? Math.min(HOLD_MS.max, 2 * this.#holdMs) : HOLD_MS.first;
    }
    this.isFoundSlow = true;
    this.#slowUntilMs = nowMs + this.#holdMs;
  }

  #send(nowMs: number, isDoubted: boolean): void {
    const ping = (this.#ping = { sentAtMs: nowMs, waitedMs: 0 });
    const before = { pingedAtMs: this.#pingedAtMs, unansweredMs: this.#unansweredMs };
    this.#pingedAtMs = nowMs;
    this.#isDoubted = isDoubted;
    this.#unansweredMs ??= 0;
    if (this.line.ping((report) => this.#take(ping, report))) return this.watch();
    this.#ping = undefined;
    this.#pingedAtMs = before.pingedAtMs;
    this.#unansweredMs = before.unansweredMs;
  }

  #take(ping: Ping, report: PeerReport | undefined): void {
    if (ping !== this.#ping) return;
    this.#ping = undefined;
    const nowMs = this.clock.monotonicMs();
    const delayMs = Math.min(nowMs - ping.sentAtMs, ping.waitedMs + TICK_MS) + (report?.diskMs ?? 0);
    this.#last = { delayMs, atMs: nowMs };
    if (report === undefined) this.#answeredAtMs = -Infinity;
    else {
      this.usualMs = nowMs - this.#answeredAtMs > VALID_MS.usual ? delayMs : (this.usualMs + delayMs) / 2;
      this.#answeredAtMs = nowMs;
      this.#unansweredMs = undefined;
      this.#hadLastChance = false;
      this.#saysSlow = report.isSlow;
    }
    this.wake();
  }
}
