/**
 * A script that changes a bucket a few times, each call after the one before has succeeded, and then takes the next bucket. So it
 * knows exactly what each must hold in the end, and a difference shows an attempt that has run after its call had ended.
 */
import { json } from "@kvorum/client";
import { KvorumError, type Kvorum } from "@kvorum/client/internal";
import { Hangup, TOKEN_BYTES, tokenText, type Node, type Reply, type Requester, type Rng } from "@kvorum/core";
import { sleep } from "../applications/virtual-time.js";
import type { Site } from "../sites/site.js";
import { connectOver, type Connected, type SimSocket } from "./socket.js";

/** What a bucket must hold. */
interface Expected {
  readonly name: string;
  readonly isConsistent: boolean;
  ttl: number | undefined;
  /** By key; undefined for one that went with the bucket. */
  readonly values: Map<string, number | undefined>;
  /** Whether a link with the bucket's name exists. */
  isInvited: boolean;
}

type AdminRequest = (node: Node, reply: Reply<unknown>, requester: Requester) => void;

/** No value expires during a run. */
const TTL_MIN = 100_000;
const HTTP_PATIENCE_MS = 2_500;
const AGAIN_MS = 100;
const NUMBERS = { codec: json<number>() };

export class Administrator {
  readonly sockets: SimSocket[] = [];
  /** Calls that have succeeded, and those that have failed and were made again. */
  readonly counts = { acknowledged: 0, unknown: 0 };
  readonly #buckets: Expected[] = [];
  readonly #rng: Rng;
  #connected: Connected | undefined;
  #number = 0;

  constructor(
    readonly name: string,
    private readonly site: Site,
    private readonly tell: (text: string) => void,
  ) {
    this.#rng = site.rng(name);
  }

  async connect(): Promise<void> {
    this.#connected = await connectOver(this.site, this.name, this.sockets);
  }

  async work(untilMs: number): Promise<void> {
    const rng = this.#rng;
    while (this.site.nowMs < untilMs) {
      const name = `${this.name}-${this.#buckets.length + 1}`;
      const bucket: Expected = {
        name,
        isConsistent: rng.chance(0.3),
        ttl: undefined,
        values: new Map(),
        isInvited: false,
      };
      this.#buckets.push(bucket);
      if (bucket.isConsistent) await this.#makeConsistent(bucket);
      for (let left = 2 + rng.below(4); left > 0; left--) await this.#step(bucket);
      if (!bucket.isConsistent && rng.chance(0.3))
        for (let left = 2 + rng.below(2); left > 0; left--) await this.#switchLink(bucket);
      await sleep(this.site.timeline, rng.below(400));
    }
  }

  /** What differs from the expected, in words. */
  async differences(): Promise<string[]> {
    const found: string[] = [];
    for (const bucket of this.#buckets) {
      const { name, ttl, isInvited } = bucket;
      for (const node of this.site.nodes) {
        const config = node.bucketConfig(name);
        const hasLink = node.links.list().some((link) => link.name === name);
        const isRight = config.ttl === ttl && (config.consistency === "consistent") === bucket.isConsistent;
        if (!isRight) found.push(`${node.self} has ${JSON.stringify(config)} for ${name}, whose last TTL was ${ttl}`);
        if (hasLink !== isInvited) found.push(`${node.self} ${hasLink ? "has" : "lacks"} the link ${name}`);
      }
      for (const [key, value] of bucket.values) {
        const stored = await this.#insist(`read ${name}/${key}`, () => this.#read(bucket, key));
        if (stored !== value) found.push(`${name}/${key} is ${stored}, not ${value}`);
      }
    }
    await this.#kv.close();
    return found;
  }

  get #kv(): Kvorum {
    return this.#connected?.kv as Kvorum;
  }

  #step(bucket: Expected): Promise<unknown> {
    switch (this.#rng.pick(["configure", "delete", "delete", "puts", "seed"] as const)) {
      case "configure": {
        const ttl = (bucket.ttl = TTL_MIN + ++this.#number);
        return this.#insist(`configure ${bucket.name}, ttl ${ttl}`, () => this.#kv.configure(bucket.name, { ttl }));
      }
      case "delete":
        return this.#delete(bucket);
      case "puts":
        return Promise.all(Array.from({ length: 4 }, () => this.#put(bucket, `k${++this.#number}`, this.#number)));
      case "seed":
        return this.#seed(bucket);
    }
  }

  async #delete(bucket: Expected): Promise<void> {
    await this.#insist(`delete ${bucket.name}`, () => this.#kv.deleteBucket(bucket.name));
    bucket.ttl = undefined;
    for (const key of bucket.values.keys()) bucket.values.set(key, undefined);
    if (bucket.isConsistent) await this.#makeConsistent(bucket);
  }

  #makeConsistent({ name }: Expected): Promise<unknown> {
    return this.#insist(`make ${name} consistent`, () => this.#kv.configure(name, { consistency: "consistent" }));
  }

  /** Fills the bucket anew, each time with the same idempotency keys. */
  async #seed(bucket: Expected): Promise<void> {
    const { name, isConsistent } = bucket;
    await this.#delete(bucket);
    const value = ++this.#number;
    await this.#put(bucket, "seed", value, `${name} seed`);
    if (!isConsistent) return;
    const bytes = new TextEncoder().encode(String(value));
    const put = { op: "put", bucket: name, key: "transacted", value: bytes, contentType: "application/json" } as const;
    await this.#insist(`transact in ${name}`, async () =>
      this.#connected?.transport.transact([put], { idempotencyKey: name }),
    );
    bucket.values.set("transacted", value);
  }

  async #put(
    { name, isConsistent, values }: Expected,
    key: string,
    value: number,
    idempotencyKey?: string,
  ): Promise<void> {
    await this.#insist(`put ${name}/${key}`, async () => {
      if (isConsistent) await this.#kv.consistentBucket(name, NUMBERS).put(key, value, { idempotencyKey });
      else await this.#kv.bucket(name, NUMBERS).put(key, value, { idempotencyKey });
    });
    values.set(key, value);
  }

  async #read({ name, isConsistent }: Expected, key: string): Promise<number | undefined> {
    if (isConsistent) return (await this.#kv.consistentBucket(name, NUMBERS).get(key))?.value;
    // A put that has failed and was made again may have left the same value twice.
    const bucket = this.#kv.bucket(name, {
      ...NUMBERS,
      resolve: (siblings) => Math.min(...siblings.map(({ value }) => value)),
    });
    return (await bucket.get(key, { r: "all" }))?.value;
  }

  /** The client library changes no links, so this goes the way of the command line. */
  async #switchLink(bucket: Expected): Promise<void> {
    const { name } = bucket;
    bucket.isInvited = !bucket.isInvited;
    const token = tokenText(Uint8Array.from({ length: TOKEN_BYTES }, () => this.#rng.below(256)));
    const question: AdminRequest = bucket.isInvited
      ? (node, reply, requester) => node.linkAdmin.invite(name, { buckets: [name], token }, reply, requester)
      : (node, reply, requester) => node.linkAdmin.remove(name, reply, requester);
    await this.#insist(`${bucket.isInvited ? "invite" : "remove"} the link ${name}`, () => this.#overHttp(question));
  }

  /** Asks any member, and hangs up when its patience ends. Half of the time a proxy hides that. */
  #overHttp(question: AdminRequest): Promise<void> {
    const { node, process } = this.site.member(this.#rng.pick(this.site.standing));
    const hangup = new Hangup();
    const isHidden = this.#rng.chance(0.5);
    return new Promise((resolve, reject) => {
      const cancel = this.site.after(HTTP_PATIENCE_MS, () => {
        if (!isHidden) process?.run(() => hangup.happen());
        reject(new KvorumError("timeout", `${node?.self} has not answered`));
      });
      const reply: Reply<unknown> = (outcome) => {
        cancel();
        if (outcome.ok || outcome.failure.code === "not-found") resolve();
        else reject(new KvorumError(outcome.failure.code, outcome.failure.detail));
      };
      process?.run(() => question(node as Node, reply, { arrivedAtMs: process.clock.monotonicMs(), hangup }));
    });
  }

  async #insist<T>(what: string, call: () => Promise<T>): Promise<T> {
    for (;;) {
      this.tell(`${this.name}: ${what}`);
      try {
        const result = await call();
        this.counts.acknowledged++;
        return result;
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.counts.unknown++;
        this.tell(`${this.name}: ${what} has failed: ${error.message}`);
        await sleep(this.site.timeline, AGAIN_MS);
      }
    }
  }
}
