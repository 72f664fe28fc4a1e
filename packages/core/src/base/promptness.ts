/**
 * How promptly one peer answers: its pings, and the verdicts that slow-peers.ts draws from them. There are three.
 *
 * - *late*: right now it answers far later than the others. Reads and plain writes go elsewhere, which costs nothing.
 * - *slow*: it has been late for a while. Its roles move too, and return only after it has been prompt for seconds.
 * - *silent*: it has answered no ping for so long that it may be dead. This verdict needs no comparison.
 *
 * Only pings are evidence, because a request may wait for good reasons. Waits are counted in the ticks of a timer, so that
 * a pause of this process counts against no peer.
 */

/** What a peer says about itself when it answers a ping. */
export interface PeerReport {
  /** How long its disk takes. That is added to the ping's time. */
  readonly diskMs: number;
  /** Whether most other members find it slow. */
  readonly isSlow: boolean;
}

export interface PeerLine {
  /** Sends a ping, and returns false if that is not possible yet. `done` gets undefined if no answer will come. */
  ping(done: (report: PeerReport | undefined) => void): boolean;
  /** A peer that is known to be down is neither pinged nor judged. */
  isDown(): boolean;
  /** Called at each tick while the peer is late or slow. */
  whileBehind(): void;
}

export const TICK_MS = 20;
/** A peer that is silent may be passed over, so this is longer than the pauses through which updates stay exact. */
export const SILENT_MS = 700;
/** The report of a peer whose release makes none. */
export const NO_REPORT: PeerReport = { diskMs: 0, isSlow: false };

/** The time between two pings of a peer that is watched. One that has been late but is not yet slow is pinged at each tick, so that no pause is missed. */
const PING_EVERY_MS = 200;
/** For so long an answer stands for the peer's present delay, and for its usual one. */
const VALID_MS = { present: 2 * PING_EVERY_MS, usual: 1_500 };
/** A late peer is slow after so much time. Time in which it is prompt takes back only a part, so that short pauses add up. */
const SLOW = { afterMs: 200, forgiven: 1 / 10 };
/** A slow peer must be prompt for this long. If it is slow again soon afterwards, the time doubles. */
const HOLD_MS = { first: 3_000, max: 12_000, relapse: 30_000 };
/** A slow peer that has not been late for this long is preferred to other slow ones. */
const RECOVERED_MS = 1_000;
/** A peer that sends a request while its pings time out has this long to answer a further one. */
const LAST_CHANCE_MS = 200;
/** A peer that others suspect is watched for this long, which covers more than one pause of a process that limps. */
const SUSPECT_MS = 1_500;
/** A peer gets writes only if it has answered a ping within `staleMs`. One that gets them often is pinged before that. */
const FRESH = { renewMs: 700, staleMs: 1_000 };
/** A write waits at most so long for that ping, and not at all if pings take longer than `nearMs` although the peer has never been slow. */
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
  isLate = false;
  /** Whether this process has found the peer slow itself, and not only by the peer's report. */
  isFoundSlow = false;
  /** When a request to it was last timed, and when it was last suspected for another reason. */
  usedAtMs = -Infinity;
  suspectedAtMs = -Infinity;
  /** The smoothed time of its pings. */
  usualMs = 0;
  #saysSlow = false;
  /** One request at a time is timed, as TCP times one segment. 0 if none is. */
  #timedId = 0;
  #timedMs = 0;
  #isUsed = false;
  #ping: Ping | undefined;
  #pingedAtMs = -Infinity;
  #wantsPing = false;
  /** False if the last ping was only sent to compare another peer with this one. */
  #isDoubted = false;
  #answeredAtMs = -Infinity;
  #last = { delayMs: 0, atMs: -Infinity };
  /** For how long its pings have gone unanswered; undefined if the last one was answered. */
  #unansweredMs: number | undefined;
  #hadLastChance = false;
  #lateMs = 0;
  /** For how long it has not been late. */
  #promptMs = Infinity;
  #holdMs = 0;
  #slowUntilMs = -Infinity;
  readonly #waiters = new Set<Waiter>();

  /** `watch` makes the timer look at this peer until it {@link isSettled}. */
  constructor(
    readonly line: PeerLine,
    private readonly clock: { monotonicMs(): number },
    private readonly watch: () => void,
  ) {}

  get isSlow(): boolean {
    return this.isFoundSlow || this.#saysSlow;
  }

  get isSilent(): boolean {
    return this.unansweredMs >= SILENT_MS;
  }

  get unansweredMs(): number {
    return this.#unansweredMs ?? 0;
  }

  /** Peers with a lower rank are asked first: 0 for a prompt one, 1 for a slow one that seems to have recovered, and 2 for the rest. */
  get rank(): number {
    if (!this.isSlow) return this.isLate ? 2 : 0;
    return this.#promptMs < RECOVERED_MS ? 2 : 1;
  }

  /** A request has gone to the peer. If its answer is overdue, the peer is pinged. */
  asked(requestId: number): void {
    if (this.#timedId !== 0) return;
    this.#isUsed = true;
    this.expect(requestId);
  }

  /** Like {@link asked}, for a message that an idle process sends too, and that must not keep the pings going. */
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
   * The peer has sent a request of its own, so it may be back. But if its pings have timed out, the request may just have
   * been on its way for as long, so its silence is only interrupted once, and briefly.
   */
  heardFrom(): void {
    if (!this.isSilent || this.#last.delayMs < SILENT_MS / 2) return this.endSilence();
    if (this.#hadLastChance) return;
    this.#hadLastChance = true;
    this.#unansweredMs = SILENT_MS - LAST_CHANCE_MS;
    this.#send(this.clock.monotonicMs(), true);
  }

  /** The pings so far no longer count as unanswered. */
  endSilence(): void {
    this.#unansweredMs = this.#ping === undefined ? undefined : 0;
  }

  /** A request has waited for long. The peer is pinged, unless a ping is open. */
  doubt(): void {
    this.#wantsPing = this.#isUsed = true;
    this.watch();
  }

  /** Others say that the peer may be slow. That is checked, and not believed. */
  suspect(): void {
    this.suspectedAtMs = this.clock.monotonicMs();
    this.watch();
  }

  /** The peer has failed at a request in a way that its pings do not show. It counts as slow. */
  blame(): void {
    this.#holdSlow(this.clock.monotonicMs());
    this.#isUsed = true;
    this.watch();
  }

  /** The open ping waits behind a large value, so its time does not count. */
  excuse(): void {
    if (this.#ping !== undefined) this.#ping.waitedMs = 0;
    this.endSilence();
  }

  /**
   * Call this before the peer is given a request that cannot be hedged. Returns false if the request should wait
   * {@link until} it returns true, because the peer may have become slow while nothing was sent to it.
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

  /** Calls `run` once, at the first tick or answer at which `isDue` holds. Until then the peer is watched. The result cancels that. */
  until(isDue: () => boolean, run: () => void): () => void {
    const waiter = { isDue, run, waitedMs: 0 };
    this.#waiters.add(waiter);
    this.watch();
    return () => void this.#waiters.delete(waiter);
  }

  /** Drops the verdicts. The answer to an open ping is ignored. */
  forget(): void {
    this.isLate = this.isFoundSlow = this.#saysSlow = this.#wantsPing = this.#isDoubted = false;
    this.#ping = this.#unansweredMs = undefined;
    this.#timedId = this.#lateMs = 0;
    this.#pingedAtMs = this.#answeredAtMs = this.#last.atMs = -Infinity;
  }

  // The remaining members are for the timer in slow-peers.ts.

  get isAwaited(): boolean {
    return this.#waiters.size > 0;
  }

  get isTimed(): boolean {
    return this.#timedId !== 0;
  }

  advance(stepMs: number, nowMs: number): void {
    if (this.#isUsed) this.usedAtMs = nowMs;
    this.#isUsed = false;
    if (this.#ping !== undefined) this.#ping.waitedMs += Math.min(stepMs, nowMs - this.#ping.sentAtMs);
    if (this.#unansweredMs !== undefined) this.#unansweredMs += stepMs;
    // The first tick may follow a request at once.
    const overdueMs = 1.5 * TICK_MS + 2 * this.usualMs;
    if (this.#timedId !== 0 && (this.#timedMs += stepMs) > overdueMs) {
      this.#timedId = 0;
      this.#wantsPing = true;
      if (nowMs - this.usedAtMs > SUSPECT_MS) this.suspectedAtMs = nowMs;
    }
    for (const waiter of this.#waiters) this.#wantsPing ||= (waiter.waitedMs += stepMs) > overdueMs;
  }

  /** How long the peer takes at present; 0 if that is not known. */
  delayMs(nowMs: number): number {
    const lastMs = nowMs - this.#last.atMs <= VALID_MS.present ? this.#last.delayMs : 0;
    return Math.max(lastMs, this.#ping?.waitedMs ?? 0);
  }

  /** The delay with which others are compared; undefined if the peer has not answered lately. */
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
    const everyMs = this.#lateMs > 0 && !this.isSlow ? 0 : this.#wantsPing && !this.isAwaited ? TICK_MS : PING_EVERY_MS;
    if (this.#ping !== undefined) this.#isDoubted ||= isWanted;
    else if (isWanted && nowMs - this.#pingedAtMs >= everyMs) this.#send(nowMs, true);
    this.#wantsPing = false;
  }

  /** Returns whether the peer has been pinged within `everyMs`, or is now. */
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
    const hasSigns = this.rank > 0 || this.#lateMs > 0 || this.#unansweredMs !== undefined;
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
