/** Clients of a consistent bucket over HTTP. They repeat each call through any node until it is answered, and keep the history for the checkers. */
import { randomInt } from "node:crypto";
import { INCREMENT, valueIn, type Access, type Asked, type Call, type Program, type Told } from "@kvorum/simulator";
import { jsonOf, kv, type Headers, type Problem, type Reply } from "./http.js";
import type { KvorumNode } from "./node.js";
import { until } from "./until.js";

const TIMEOUT = "?timeout=1000";

export class HttpCallers {
  readonly calls: Call[] = [];
  #begun = 0;

  constructor(
    readonly nodes: readonly KvorumNode[],
    readonly bucket: string,
  ) {}

  async createBucket(): Promise<void> {
    await until(`${this.bucket} is consistent`, async () => {
      const reply = await this.nodes[0]?.http.put(`/v1/buckets/${this.bucket}`, '{"consistency":"consistent"}');
      if (reply?.status !== 200) throw new Error(reply?.body.toString());
      return true;
    });
  }

  async run(program: Program): Promise<void> {
    for (let step = program.next(); step.done !== true;) step = program.next(await this.call(step.value));
  }

  /** With `first`, sends that call once more under its idempotency key. @throws Error if retries do not settle the outcome. */
  async call(asked: Asked, first?: Call): Promise<Call> {
    const name = first?.name ?? `${this.bucket}.${++this.#begun}`;
    const accesses = "key" in asked ? [asked] : asked;
    const nodes: string[] = [];
    const startMs = performance.now();
    const answer = await until(`${name} is answered`, async () => {
      const node = this.nodes[randomInt(this.nodes.length)] as KvorumNode;
      nodes.push(node.name);
      const reply = await ("key" in asked ? this.#send(node, asked, name) : this.#transact(node, asked, name));
      return answerIn(reply, asked);
    });
    const call = { name, nodes, accesses, startMs, endMs: performance.now(), isRepeat: first !== undefined, ...answer };
    this.calls.push(call);
    return call;
  }

  #send({ http }: KvorumNode, { key, action, amount, ifVersion, ifAbsent }: Access, by: string): Promise<Reply> {
    const target = kv(this.bucket, key) + TIMEOUT;
    if (action === "get") return http.get(target);
    const headers: Headers = {
      "idempotency-key": by,
      "content-type": action === "increment" ? "application/vnd.kvorum.patch+json" : "application/json",
      ...(ifVersion !== undefined && { "if-match": `"${ifVersion}"` }),
      ...(ifAbsent === true && { "if-none-match": "*" }),
    };
    if (action === "increment") return http.send("PATCH", target, headers, INCREMENT);
    return action === "put" ? http.put(target, JSON.stringify({ by, amount }), headers) : http.delete(target, headers);
  }

  #transact({ http }: KvorumNode, accesses: readonly Access[], by: string): Promise<Reply> {
    const operations = accesses.map(({ key, action, amount, ifVersion, ifAbsent }) => ({
      op: action,
      bucket: this.bucket,
      key,
      ifMatch: ifVersion,
      ifAbsent,
      ...(action === "put" && { value: JSON.stringify({ by, amount }) }),
    }));
    const headers = { "idempotency-key": by, "content-type": "application/json" };
    return http.send("POST", `/v1/transactions${TIMEOUT}`, headers, JSON.stringify({ operations }));
  }
}

/** @throws Error for an answer that does not tell the outcome. */
function answerIn(reply: Reply, asked: Asked): Pick<Call, "outcome" | "told"> {
  const { status, headers, body } = reply;
  if (status === 412) {
    const { failed = [0] } = jsonOf<Problem & { failed?: number[] }>(reply);
    return { outcome: "refused", told: [asked].flat().map((_, at) => ({ hasFailed: failed.includes(at) })) };
  }
  if (status === 404) return { outcome: "done", told: [{}] };
  if (status >= 300) throw new Error(`${status} ${body.toString()}`);
  if ("key" in asked) return { outcome: "done", told: [toldOf(headers.etag, body.toString())] };
  const { results } = jsonOf<{ results: { etag?: string; value?: string }[] }>(reply);
  return { outcome: "done", told: results.map(({ etag, value }) => toldOf(etag, value)) };
}

function toldOf(etag: string | undefined, json = ""): Told {
  return { ...(etag !== undefined && { version: etag.replaceAll('"', "") }), ...(json && { value: valueIn(json) }) };
}
