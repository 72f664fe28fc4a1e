/**
 * Begins and answers requests for keys in groups. The typed client sends many requests in one packet, but over HTTP each
 * has a connection of its own and arrives alone. In a group, requests share their messages to other members, and
 * their code stays in the processor's caches.
 *
 * Usually a group is what arrives in one turn of the event loop. A busy node with many open requests waits for half of
 * their usual number, so that it gathers one half while the other one runs.
 */
import { watchUtilization } from "../../base/utilization.js";

type GroupedWork = () => void;

/** Waiting for a smaller group saves too little, and a larger one saves no more. */
const SIZE_MIN = 4;
const SIZE_MAX = 16;
const WAIT_MS_MAX = 8;
/** The utilization above which a process counts as busy. */
const BUSY_FROM = 0.25;
/** The expected size shrinks by this factor with each group, so that the waiting ends when clients leave. */
const DECAY = 0.9;

export class RequestGroups {
  readonly #waiting: GroupedWork[] = [];
  readonly #answers: GroupedWork[] = [];
  #expectedSize = 0;
  /** The number of requests for keys that the node is carrying out. Slow uploads do not count: their clients send no further request soon. */
  running = 0;
  /** Set while the next group waits for further requests. */
  #timer: NodeJS.Timeout | undefined;

  constructor(readonly utilization = watchUtilization()) {}

  /** Runs `step` with the next group. */
  begin(step: GroupedWork): void {
    const size = this.#waiting.push(step);
    this.#expectedSize = Math.min(SIZE_MAX, Math.max(this.#expectedSize, (size + this.running) / 2));
    if (size === 1) {
      const waits = this.#expectedSize >= SIZE_MIN && this.utilization() > BUSY_FROM;
      if (waits) this.#timer = setTimeout(this.beginAll, WAIT_MS_MAX);
      else setImmediate(this.beginAll);
    } else if (this.#timer !== undefined && size >= this.#expectedSize) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
      setImmediate(this.beginAll);
    }
  }

  /** Runs `step` at the end of this turn, with the other answers. */
  answer(step: GroupedWork): void {
    if (this.#answers.push(step) === 1) setImmediate(this.answerAll);
  }

  /** Begins the waiting requests now. */
  readonly beginAll = (): void => {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#expectedSize *= DECAY;
    for (const step of this.#waiting.splice(0)) step();
    // Answers that needed no other member leave in this turn.
    this.answerAll();
  };

  readonly answerAll = (): void => {
    for (const step of this.#answers.splice(0)) step();
  };
}
