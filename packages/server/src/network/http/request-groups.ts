/**
 * Begins requests for single keys in groups, and sends their responses in groups. The typed client sends many requests
 * in one packet, but over HTTP each has a connection of its own and arrives alone. In a group, requests share their
 * messages to other members, and their code stays in the CPU's caches.
 *
 * Usually a group is what arrives in one turn of the event loop. A busy node with many requests in flight waits for a
 * group of half their number, so that it collects one half while the other half runs. That wait ends at the latest
 * after `WAIT_MS_MAX`, or when the group has `SIZE_MAX` requests.
 */
import { watchUtilization } from "../../base/utilization.js";

type GroupedWork = () => void;

/**
 * A busy node briefly delays HTTP requests for single keys, to start them as a group that shares its messages to other
 * members. It does so only if it expects a group of at least `SIZE_MIN` requests, and never waits for more than
 * `SIZE_MAX`. A smaller group saves too little to be worth a wait, and a larger one saves no more.
 */
const SIZE_MIN = 4;
const SIZE_MAX = 16;
const WAIT_MS_MAX = 8;
/**
 * The utilization of the event loop, from 0 to 1, above which the node may delay requests to start them as a group.
 * Below that, it has CPU time to spare, and starts them without a wait.
 */
const BUSY_FROM = 0.25;
/**
 * A busy node delays requests for single keys until it has as many as it expects, and then starts them as a group. That
 * expected number shrinks by this factor with each group, so that the node stops waiting for large groups when the load
 * drops.
 */
const DECAY = 0.9;

export class RequestGroups {
  readonly #waiting: GroupedWork[] = [];
  readonly #answers: GroupedWork[] = [];
  #expectedSize = 0;
  /**
   * The number of requests for keys that the node is executing, from which it estimates how many new requests to
   * collect before it starts them as a group. Requests whose bodies are still arriving do not count, because their
   * clients will send no further request soon.
   */
  running = 0;
  /** Set while requests are held back until more arrive to start with them. The timer limits that wait. */
  #timer: NodeJS.Timeout | undefined;

  constructor(readonly utilization = watchUtilization()) {}

  /**
   * Runs `step`, which starts a request, together with other such steps, so that the requests share their messages to
   * other members. That happens at the end of this turn of the event loop, or on a busy node after a brief wait for
   * more.
   */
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

  /**
   * Runs `step`, which sends a response, at the end of this turn of the event loop, together with the other responses,
   * so that the code for sending them stays in the CPU's caches.
   */
  answer(step: GroupedWork): void {
    if (this.#answers.push(step) === 1) setImmediate(this.answerAll);
  }

  /** Begins the waiting requests now. */
  readonly beginAll = (): void => {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#expectedSize *= DECAY;
    for (const step of this.#waiting.splice(0)) step();
    // A request that had nothing to wait for, neither another member nor the disk, has its response already. Such
    // responses are sent now, and not a turn later.
    this.answerAll();
  };

  readonly answerAll = (): void => {
    for (const step of this.#answers.splice(0)) step();
  };
}
