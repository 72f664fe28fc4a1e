/** Calls as an SDK makes them, through a balancer that loses answers and delays requests. */
import type { Rng } from "@kvorum/core";
import type { Answer } from "../virtual-door.js";
import type { Doors } from "./doors.js";

export interface Call {
  readonly id: string;
  readonly operation: string;
  readonly outcome: "done" | "refused" | "unknown";
  readonly answer: Answer;
  readonly attempts: number;
  readonly startMs: number;
  readonly endMs: number;
}

const ATTEMPTS = 4;
const DELAY_MS_MAX = 2_000;
/** The node's own failures have lower-case names here. */
const RETRIED = /^([a-z]|InternalServerError$|TransactionInProgressException$)/;

export class Sdk {
  /** Of the attempts, how many lose their answer, and how many more arrive after the SDK has given them up. */
  lossShare = 0;
  #calls = 0;
  readonly #delayed: Promise<unknown>[] = [];

  constructor(
    readonly doors: Doors,
    readonly rng: Rng,
  ) {}

  /** A name for the next call, which its writes can store. */
  newId(): string {
    return `call-${++this.#calls}`;
  }

  async call(operation: string, request: object, id = this.newId()): Promise<Call> {
    const { doors, rng } = this;
    const startMs = doors.nowMs;
    let attempts = 0;
    const ended = (outcome: Call["outcome"], answer: Answer): Call => {
      return { id, operation, outcome, answer, attempts, startMs, endMs: doors.nowMs };
    };
    let answer: Answer | undefined;
    while (attempts < ATTEMPTS) {
      const attempt = ++attempts;
      const send = () => doors.ask(rng.pick(doors.open), operation, request, { id, attempt });
      answer = undefined;
      const luck = rng.float();
      if (luck < this.lossShare) this.#delayed.push(doors.sleep(rng.below(DELAY_MS_MAX)).then(send));
      else if (luck < 2 * this.lossShare) await send();
      else answer = await send();
      const error = answer?.["error"] as string | undefined;
      if (answer !== undefined && error === undefined) return ended("done", answer);
      if (answer !== undefined && !RETRIED.test(error ?? "")) return ended("refused", answer);
      await doors.sleep(1 + rng.below(25 * 2 ** attempt));
    }
    return ended("unknown", answer ?? {});
  }

  /** @throws unless the call is done */
  async demand(operation: string, request: object): Promise<Answer> {
    const { outcome, answer } = await this.call(operation, request);
    if (outcome !== "done") throw new Error(`${operation} at ${this.doors.nowMs} ms: ${JSON.stringify(answer)}`);
    return answer;
  }

  /** All items of a Query or a Scan, in small pages. Undefined if a page fails. */
  async pages<Item>(operation: string, request: object): Promise<(Call & { readonly items: Item[] }) | undefined> {
    const startMs = this.doors.nowMs;
    const items: Item[] = [];
    for (let ExclusiveStartKey: unknown; ;) {
      const page = await this.call(operation, { ...request, Limit: this.rng.pick([2, 5, 100]), ExclusiveStartKey });
      if (page.outcome !== "done") return undefined;
      items.push(...(page.answer["Items"] as Item[]));
      ExclusiveStartKey = page.answer["LastEvaluatedKey"];
      if (ExclusiveStartKey === undefined) return { ...page, startMs, items };
    }
  }

  /** Ends the losses, and waits until each delayed attempt has been answered. */
  async calm(): Promise<void> {
    this.lossShare = 0;
    await Promise.all(this.#delayed);
  }
}
