/** Turns real time into virtual time: slowly while a followed message flies, and quickly in between. */
import type { Chapter } from "../chapters/chapter.js";
import { DELAY_MS_MAX } from "../cluster/cluster.js";

/** How much faster than real time a chapter waits. Free play waits in real time. */
const WAITING_RATE = 2;
/** A hidden tab gets no frames. Its time stands still instead of jumping ahead. */
const FRAME_MS_MAX = 100;

export class Player {
  isPaused = false;
  speed = 1;

  constructor(readonly chapter: Chapter) {}

  /** Whether anything would happen if time passed. */
  get hasWork(): boolean {
    return this.chapter.isEndless || this.chapter.cluster.isBusy;
  }

  get isSlow(): boolean {
    return this.chapter.cluster.traffic.flying.length > 0;
  }

  /** Virtual milliseconds for each real one. */
  get rate(): number {
    const { slowness, isEndless, cluster } = this.chapter;
    if (!this.isSlow) return this.speed * (isEndless ? 1 : WAITING_RATE);
    // A message on a slow link still takes longer on the screen, but not twenty times as long.
    const shortestMs = Math.min(
      ...cluster.traffic.flying.map(({ leavesAtMs, arrivesAtMs }) => arrivesAtMs - leavesAtMs),
    );
    return (this.speed / slowness) * Math.sqrt(Math.max(1, shortestMs / DELAY_MS_MAX));
  }

  play(realMs: number): void {
    const { isSlow } = this;
    this.chapter.cluster.advance(
      Math.min(realMs, FRAME_MS_MAX) * this.rate,
      () => !this.hasWork || this.isSlow !== isSlow,
    );
  }

  step(): void {
    this.isPaused = true;
    this.chapter.cluster.step(() => !this.hasWork);
  }
}
