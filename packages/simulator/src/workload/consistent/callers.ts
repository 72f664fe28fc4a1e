/** Makes the calls of all clients of the consistent bucket, and keeps their history. Each attempt of a call goes to the next member. */
import { onlyReads, type Call } from "../../check/consistent/calls.js";
import { SHARDS } from "../../world/stream.js";
import { REGISTERS } from "../../world/world.js";
import type { Company } from "../company.js";
import { Follower } from "./follower.js";
import { createBucket } from "../create-bucket.js";
import { answerIn, messageOf, type Attempt } from "./messages.js";
import type { Asked } from "./programs.js";

export interface CallManner {
  readonly client: string;
  /** The member of the first attempt, as an index into the list of all. */
  readonly place: number;
  readonly timeoutMs: number;
  /** How often the call is sent while it fails. */
  readonly attempts: number;
  /** Whether it has an idempotency key. */
  readonly isKeyed: boolean;
  readonly reservation?: Attempt["reservation"];
}

/** What the attempts of a call have in common. */
interface Identity {
  readonly name: string;
  readonly asked: Asked;
  readonly firstMs: number;
  sent: number;
}

const RETRY_MS = 40;

export class Callers {
  /** In the order of their end. */
  readonly calls: Call[] = [];
  /** One for each shard, if the bucket has a stream. */
  readonly followers: Follower[] = [];
  readonly #identities = new Map<string, Identity>();
  #begun = 0;

  constructor(
    readonly all: Company,
    readonly onEnd: (call: Call) => void = () => {},
  ) {}

  /** Adds a change that a subscription's worker has got, as a read. */
  witness(call: Call): void {
    this.#begun++;
    this.calls.push(call);
  }

  get isIdle(): boolean {
    return this.#begun === this.calls.length;
  }

  /** Counts the calls with this outcome that did not only read. */
  writes(outcome: Call["outcome"]): number {
    return this.calls.filter((call) => call.outcome === outcome && !onlyReads(call)).length;
  }

  /** Lets time pass until all members know the bucket. Returns false if they do not. */
  createBucket(): boolean {
    const { world } = this.all;
    if (world.shape.streams === true) this.followers.push(...SHARDS.map((shard) => new Follower(world, shard)));
    return createBucket(world, REGISTERS, { consistency: "consistent" });
  }

  call(asked: Asked, manner: CallManner, done: (call: Call) => void): void {
    const name = `${manner.client}.${this.#identities.size + 1}`;
    const identity = { name, asked, firstMs: this.all.world.nowMs, sent: 0 };
    this.#identities.set(name, identity);
    this.#send(identity, manner, done);
  }

  /** Sends a call that was done once more, as a client does whose answer was lost. */
  repeat({ name }: Call, manner: CallManner, done: (call: Call) => void): void {
    this.#send(this.#identities.get(name) as Identity, manner, done);
  }

  #send(identity: Identity, manner: CallManner, done: (call: Call) => void): void {
    const { world, lens, taken } = this.all;
    const { name, asked, firstMs } = identity;
    const { client, place, timeoutMs, attempts, isKeyed, reservation } = manner;
    const accesses = "key" in asked ? [asked] : asked;
    const nodes: string[] = [];
    const begun = { name, nodes, accesses, startMs: world.nowMs, isRepeat: identity.sent > 0 };
    let isUnknown = false;
    this.#begun++;
    const end = (ending: Pick<Call, "outcome" | "told" | "failure">): void => {
      const call = { ...begun, endMs: world.nowMs, ...ending };
      if (isUnknown && call.outcome === "done") taken.mark("a retry settled an unknown outcome");
      if (call.outcome === "refused") taken.mark("a condition failed");
      if (call.outcome === "done" && accesses.length > 1) taken.mark("a transaction was done");
      if (call.outcome === "done" && typeof reservation === "object") taken.mark("a reservation was used");
      this.calls.push(call);
      this.onEnd(call);
      done(call);
    };
    const failed = (failure: string, tried: number): void => {
      if (tried < attempts) world.after(RETRY_MS * tried, () => attempt(tried + 1));
      else end({ outcome: isUnknown ? "unknown" : "not-done", told: [], failure });
    };
    const attempt = (tried: number): void => {
      const node = this.all.nodeAt(place + tried - 1);
      if (node === undefined) return failed("no member is up", tried);
      nodes.push(node);
      const message = messageOf(world, asked, {
        name,
        isKeyed,
        reservation,
        number: ++identity.sent,
        ageMs: world.nowMs - firstMs,
      });
      world.request(client, node, message, timeoutMs, (reply) => {
        const answer = answerIn(lens, accesses, reply);
        if (answer !== undefined) return end(answer);
        const failure = reply?.kind === "failed" ? reply.failure : undefined;
        isUnknown ||= failure?.effect !== "none";
        failed(failure === undefined ? "no answer" : `${failure.code}: ${failure.detail}`, tried);
      });
    };
    attempt(1);
  }
}
