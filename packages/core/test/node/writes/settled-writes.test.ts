// tier: more
/** Retries of writes that had no effect, or whose effect is gone. None of them acts again, unless its bucket was deleted. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { idOf, keyKinds, type KeyKind } from "../../../src/base/key-id.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { AS_PATCH, codeOf, INCREMENT, valueOf } from "../consensus/register-cluster.js";

const JSON_TYPE = { contentType: "application/json" };
const asDocument = (action: string, more = {}) =>
  ({ ...JSON_TYPE, ...more, document: { action } }) as Partial<PutCommand>;
const MEMBERS = ["n1", "n2", "n3", "n4"];

class Bucket {
  readonly cluster = TestCluster.of(4, 1, { gossipIntervalMs: 2_000, antiEntropy: false });
  #writes = 0;

  constructor(public kind: KeyKind) {
    this.#create();
  }

  get #id() {
    return idOf(testPrimitives, "b", "k", this.kind);
  }

  /** Sends a first attempt. `retry` sends it again through each member, to the bucket as it is then. */
  write(value: string | undefined, more: Partial<PutCommand> = {}, token = "", key = `write ${this.#writes++}`) {
    const send = (name: string, attempt?: number) => {
      const put = { ...this.cluster.putCommand("k", value), id: this.#id, ...more };
      return this.cluster.put(name, "k", value, this.cluster.node(name).names.keyedPut(token, put, key, attempt));
    };
    const first = send("n1", 1);
    return { first, send, retry: () => [...new Set(MEMBERS.map((name) => codeOf(send(name))))] };
  }

  get values() {
    const { siblings } = this.cluster.stateOf(this.cluster.get("n2", "k", { id: this.#id }));
    return siblings.filter(({ deleted }) => !deleted).map(({ value }) => this.cluster.text(value));
  }

  replaceBy(kind: KeyKind) {
    valueOf(this.cluster.wait<Outcome<unknown>>((done) => this.cluster.node("n2").deleteBucket("b", done)));
    this.kind = kind;
    this.#create();
  }

  #create() {
    const change = {
      ...(this.kind.includes("consistent")
        ? { consistency: "consistent" as const }
        : { merge: { "/n": "sum" as const } }),
      ...(this.kind.includes("ordered") && { ordered: true }),
    };
    valueOf(this.cluster.wait<Outcome<unknown>>((done) => this.cluster.node("n1").setBucketConfig("b", change, done)));
  }
}

describe.each(["plain", "ordered-consistent"] as const)("in a bucket of the kind %s", (kind) => {
  const ifPlain = <T>(...cases: T[]) => (kind === "plain" ? cases : []);
  type Case = [name: string, before: string | undefined, value: string | undefined, Partial<PutCommand>, code: string];

  it.each<Case>([
    ["a delete that has found nothing", undefined, undefined, {}, "ok"],
    ["a put of a key that had a value", "{}", "1", { ifAbsent: true }, "exists"],
    ["a patch of a text", '{"n":"text"}', INCREMENT, AS_PATCH, "unpatchable"],
    ...ifPlain<Case>(
      ["a touch of a missing document", undefined, "", asDocument("touch", { ttlSeconds: 1 }), "ok"],
      ["a put of a document that existed", "{}", "1", asDocument("put", { ifAbsent: true }), "exists"],
      [
        "a patch of a document",
        '{"n":"text"}',
        INCREMENT,
        asDocument("patch", { contentType: AS_PATCH.contentType }),
        "unpatchable",
      ],
    ),
  ])("I954: %s stays without effect when the key has changed", (_, before, value, more, code) => {
    const bucket = new Bucket(kind);
    if (before !== undefined) bucket.write(before, { ...JSON_TYPE, isRestored: true });
    const { first, retry, send } = bucket.write(value, more);
    expect(codeOf(first)).toBe(code);
    if (before === undefined) bucket.write("{}", JSON_TYPE);
    else bucket.write(undefined);
    expect([...retry(), codeOf(send("n3", 1))]).toEqual([code, code]);
    bucket.cluster.timeline.run(2_000);
    expect(bucket.values).toEqual(before === undefined ? ["{}"] : []);
  });

  it("I1145: an idempotency key is free again after its bucket's deletion, and then counts once in the new bucket", () => {
    const bucket = new Bucket(kind);
    const put = bucket.write('{"n":0}', JSON_TYPE);
    const patches = Array.from({ length: 4 }, () => bucket.write(INCREMENT, AS_PATCH));
    for (const waitMs of [0, 3 * 60_000]) {
      bucket.replaceBy(kind);
      bucket.cluster.timeline.run(waitMs);
      for (const { retry } of [put, ...patches, ...patches]) expect(retry()).toEqual(["ok"]);
      expect(bucket.values).toEqual(['{"n":4}']);
    }
  });

  it("I1145: neither a refusal nor another value under the key outlives the bucket", () => {
    const bucket = new Bucket(kind);
    const other = bucket.write("old", {}, "", "seed");
    const refused = bucket.write("wanted", { ifAbsent: true });
    expect([other.retry(), refused.retry()]).toEqual([["ok"], ["exists"]]);
    bucket.replaceBy(kind);
    expect([refused.retry(), bucket.values]).toEqual([["ok"], ["wanted"]]);
    bucket.replaceBy(kind);
    expect([bucket.write("new", {}, "", "seed").retry(), bucket.values]).toEqual([["ok"], ["new"]]);
  });

  it("a put does not return after its value has expired, or was deleted by a write without a name", () => {
    const bucket = new Bucket(kind);
    const expiring = bucket.write("1", { ttlSeconds: 1 });
    bucket.cluster.timeline.run(2 * 60_000);
    const deleted = bucket.write("2", { ifAbsent: true });
    valueOf(bucket.cluster.put("n1", "k", undefined, { id: idOf(testPrimitives, "b", "k", kind) }));
    bucket.cluster.timeline.run(2 * 60_000);
    expect([expiring.retry(), deleted.retry(), bucket.values]).toEqual([["ok"], ["ok"], []]);
  });
});

it.each(["", "token"])("I1145: the same write is stored in a bucket of another kind (token: %j)", (token) => {
  const bucket = new Bucket("plain");
  const { retry } = bucket.write("seed", {}, token);
  for (const kind of [...keyKinds.slice(1), "plain"] as const) {
    bucket.replaceBy(kind);
    expect([retry(), bucket.values]).toEqual([["ok"], ["seed"]]);
  }
});

it("a refused put may be corrected under its idempotency key", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "k", "taken");
  const send = (value: string, ifAbsent: boolean) => {
    const operation = cluster.node("n1").operationOf("key", cluster.putCommand("k", value));
    return codeOf(cluster.put("n1", "k", value, { ifAbsent, operation }));
  };
  expect([send("first", true), send("second", false)]).toEqual(["exists", "ok"]);
});
