/** Calls as an SDK makes them, through a balancer that loses answers and delays requests. */
import type { Rng } from "@kvorum/core";
import type { Answer } from "kvorum/internal";
import { mayRefuseRetries, sleep, someOld, type Stage, Unanswered } from "../stage.js";
import type { TableApis } from "./apis.js";

export interface Call {
  readonly id: string;
  readonly operation: string;
  readonly request: object;
  readonly outcome: "done" | "refused" | "unknown";
  readonly answer: Answer;
  readonly attempts: number;
  readonly startMs: number;
  readonly endMs: number;
}

const ATTEMPTS = 4;
/** Members need some seconds after the healing to notice broken connections, and to trust clocks that were set right. */
const DEMANDS = 20;
const WRITES = /^(Put|Update|Delete|Create|Tag|BatchWrite|TransactWrite)/;
const DELAY_MS_MAX = 2_000;
/** The node's own failures have lower-case names here. */
const RETRIED = /^([a-z]|InternalServerError$|TransactionInProgressException$)/;

export class Sdk {
  /** Of the attempts, how many lose their answer, and how many more arrive after the SDK has given them up. */
  #lossShare = 0;
  readonly rng: Rng;
  /** The writes that were done, in the order of their end. */
  readonly written: Call[] = [];
  #calls = 0;
  readonly #delayed: Promise<unknown>[] = [];

  constructor(
    readonly stage: Stage,
    readonly apis: TableApis,
  ) {
    this.rng = stage.world.rng("sdk");
  }

  get nowMs(): number {
    return this.stage.world.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.stage.world, ms);
  }

  /** A name for the next call, which its writes can store. */
  newId(): string {
    return `call-${++this.#calls}`;
  }

  async call(operation: string, request: object, id = this.newId()): Promise<Call> {
    const call = await this.#attempts(operation, request, id, 0);
    if (call.outcome === "done" && WRITES.test(operation)) this.written.push(call);
    return call;
  }

  retry({ operation, request, id, attempts }: Call): Promise<Call> {
    return this.#attempts(operation, request, id, attempts);
  }

  /** Sends further attempts of some old calls. Returns each that was answered, with its new outcome. */
  async retryLate(calls: readonly Call[]): Promise<(readonly [Call, Call])[]> {
    const { world, taken } = this.stage;
    const pairs = someOld(this.rng, calls, 6).map(async (call) => {
      if (world.roster.haveAllStartedSince(call.endMs))
        taken.mark("a call of an SDK was retried after all members had restarted");
      return [call, await this.retry(call)] as const;
    });
    return (await Promise.all(pairs)).filter(([, { outcome }]) => outcome !== "unknown");
  }

  async #send(operation: string, request: object, id: string, attempt: number): Promise<Answer | undefined> {
    const { world, tell, report } = this.stage;
    const member = this.rng.pick(this.apis.open);
    const answer = await this.apis.ask(member, operation, request, { id, attempt });
    const { error = "done", message = "" } = (answer ?? { error: "no answer" }) as { error?: string; message?: string };
    const text = `${id} (${operation}), attempt ${attempt} through ${member}: ${error} ${message}`;
    tell(text);
    if (error === "outcome-unknown" || message.includes("not remembered"))
      report("no-outcome-is-needlessly-unknown", text, mayRefuseRetries(world) && "receipts-lost");
    return answer;
  }

  async #attempts(operation: string, request: object, id: string, earlier: number): Promise<Call> {
    const { rng } = this;
    const startMs = this.nowMs;
    let attempts = earlier;
    const ended = (outcome: Call["outcome"], answer: Answer): Call => {
      return { id, operation, request, outcome, answer, attempts, startMs, endMs: this.nowMs };
    };
    let answer: Answer | undefined;
    while (attempts < earlier + ATTEMPTS) {
      const attempt = ++attempts;
      const send = () => this.#send(operation, request, id, attempt);
      answer = undefined;
      const luck = rng.float();
      if (luck < this.#lossShare) this.#delayed.push(this.sleep(rng.below(DELAY_MS_MAX)).then(send));
      else if (luck < 2 * this.#lossShare) await send();
      else answer = await send();
      // A browser sends a request again by itself if its connection ends, and does not count that as an attempt.
      if (luck < 2 * this.#lossShare && rng.chance(0.5)) answer = await send();
      const error = answer?.["error"] as string | undefined;
      if (answer !== undefined && error === undefined) return ended("done", answer);
      if (answer !== undefined && !RETRIED.test(error ?? "")) return ended("refused", answer);
      await this.sleep(1 + rng.below(25 * 2 ** (attempt - earlier)));
    }
    return ended("unknown", answer ?? {});
  }

  /** Without faults. @throws Unanswered unless the call is done */
  async demand(operation: string, request: object): Promise<Answer> {
    const id = this.newId();
    for (let tried = 0; ; tried++) {
      const { outcome, answer } = await this.#attempts(operation, request, id, tried * ATTEMPTS);
      if (outcome === "done") return answer;
      if (outcome === "refused" || tried === DEMANDS)
        throw new Unanswered(`${operation} at ${this.nowMs.toFixed(1)} ms: ${JSON.stringify(answer)}`);
    }
  }

  /** All items of a Query or a Scan, in small pages. Undefined if a page fails. */
  async pages<Item>(operation: string, request: object): Promise<(Call & { readonly items: Item[] }) | undefined> {
    const startMs = this.nowMs;
    const items: Item[] = [];
    for (let ExclusiveStartKey: unknown; ;) {
      const page = await this.call(operation, { ...request, Limit: this.rng.pick([2, 5, 100]), ExclusiveStartKey });
      if (page.outcome !== "done") return undefined;
      items.push(...(page.answer["Items"] as Item[]));
      ExclusiveStartKey = page.answer["LastEvaluatedKey"];
      if (ExclusiveStartKey === undefined) return { ...page, startMs, items };
    }
  }

  beginLosses(): void {
    this.#lossShare = this.rng.pick([0, 0.05, 0.15]);
  }

  /** Ends the losses, and waits until each delayed attempt has been answered. */
  async calm(): Promise<void> {
    this.#lossShare = 0;
    await Promise.all(this.#delayed);
  }
}
