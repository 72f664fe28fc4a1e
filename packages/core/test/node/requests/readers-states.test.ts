// tier: more
/** No byte of a read depends on a value that was replaced or removed, so none can be guessed from it (I1775). */
import { afterEach, expect, test, vi } from "vitest";
import { operationTag, receiptOf } from "../../../src/node/api/operation-tag.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

const RECEIPT_BYTES = 8;

type Step = readonly [how: "put" | "save" | "plain" | "patch", value: object];

afterEach(() => void vi.restoreAllMocks());

function readAfter(steps: readonly Step[], hashes: Uint8Array[] = []): string {
  const cluster = TestCluster.of(3);
  for (const [at, [how, value]] of steps.entries()) {
    const more: Partial<PutCommand> = {
      contentType: how === "patch" ? "application/merge-patch+json" : "application/json",
      document: how === "plain" ? undefined : { action: how === "patch" ? "patch" : "put" },
      ...(at > 0 && (how === "save" || how === "plain") && { context: cluster.contextOf("n1", "k") }),
    };
    const text = JSON.stringify(value);
    const operation = operationTag(testPrimitives, `the write ${at}`, cluster.putCommand("k", text, more), 1);
    hashes.push(receiptOf(testPrimitives, operation));
    valueOf(cluster.put("n1", "k", text, { ...more, operation }));
    cluster.timeline.run(20);
  }
  const { body, context } = valueOf(cluster.get("n2", "k"));
  return Buffer.concat([body, context]).toString("hex");
}

const REST = { name: "Ada", city: "London", list: ["a", "b"] };
const places: Record<string, (secret: number) => object> = {
  "a member": (salary) => ({ salary }),
  "a member's value": (secret) => ({ city: `${secret}` }),
  "a member's name": (secret) => ({ [`n${secret}`]: true }),
  "an element": (secret) => ({ list: ["a", secret, "b"] }),
  "an element's id": (id) => ({ items: [{ id, n: 1 }] }),
  "a nested value": (secret) => ({ health: { code: secret, since: [secret] } }),
};

test.each(
  Object.keys(places).flatMap((place) => (["put", "save", "plain"] as const).map((how) => [place, how] as const)),
)("%s that a %s has removed", (place, how) => {
  // The names of elements do depend on their write's value, but only through the cluster's secret.
  const { keyedHash } = testPrimitives;
  vi.spyOn(testPrimitives, "keyedHash").mockImplementation((key, bytes) =>
    keyedHash(key, bytes.length === RECEIPT_BYTES ? new Uint8Array() : bytes),
  );
  const [one, other] = [41_000, 52_111].map((secret) => {
    const whole = { ...REST, ...places[place]?.(secret) };
    const removed: Step[] = [
      [how, whole],
      [how, REST],
    ];
    return [removed, [["put", REST], ...removed, ["patch", { n: 1 }]] as Step[]].map((steps) => readAfter(steps));
  });
  expect(one).toEqual(other);
});

test.each(["put", "save", "plain"] as const)("no element is named after the unkeyed hash of a %s", (how) => {
  const hashes: Uint8Array[] = [];
  const values = [REST, { ...REST, list: ["a", "b", "c"], salary: 41_000 }, { ...REST, list: ["a", "b", "c"] }];
  const read = readAfter(
    values.map((value) => [how, value]),
    hashes,
  );
  const names = hashes.slice(0, -1).map((hash) => Buffer.from(hash.slice(0, 4)).toString("hex"));
  expect(names.filter((name) => read.includes(name))).toEqual([]);
});
