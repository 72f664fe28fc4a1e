/** No retry of a patch or a transaction returns a value that was purged since (I2900). */
import { describe, expect, test } from "vitest";
import { asPurging } from "../../../src/versions/operation.js";
import { Bank, get, put, valuesOf } from "./bank.js";

const encoder = new TextEncoder();

function world() {
  const bank = new Bank(4);
  const { cluster } = bank;
  let count = 0;
  const write = (name, key, value, more) =>
    cluster.wait((done) =>
      cluster.begin(name, key, value, done, { id: cluster.node(name).keyOf("a", key).id, ...more }),
    );
  const operation = (number, maybeRetry = false) => ({ id: new Uint8Array(16).fill(number), check: 7n, maybeRetry });
  const remove = (key, scope) => {
    const plain = operation(100 + count++);
    const outcome = write("n2", key, undefined, { operation: scope ? asPurging(plain, scope) : plain });
    expect(outcome.ok).toBe(true);
  };
  const patch = (name, secret, isRetry) =>
    write(name, "acme/k", JSON.stringify({ secret }), {
      contentType: "application/merge-patch+json",
      patch: {},
      operation: operation(1, isRetry),
    });
  return { bank, write, remove, patch };
}

const erasures = {
  "a purge": ({ remove }) => remove("acme/k", "key"),
  "a purge and a new value": ({ remove, write }) => (remove("acme/k", "key"), write("n1", "acme/k", "new")),
  "a delete and a purge of its prefix": ({ remove }) => (remove("acme/k"), remove("acme/", "prefix")),
};

describe.each(Object.entries(erasures))("after %s", (_, erase) => {
  test.each([
    ["its receipt", "secret"],
    ["the journal", "secret".repeat(100)],
  ])("I2900: a repeated patch does not get its value from %s", (_where, secret) => {
    const all = world();
    expect(all.patch("n1", secret, false).value.value).toEqual(encoder.encode(JSON.stringify({ secret })));
    erase(all);
    for (const name of ["n1", "n2", "n3", "n4"])
      expect(all.patch(name, secret, true)).toMatchObject({ ok: false, failure: { code: "outcome-unknown" } });
  });

  test("I2900: a repeated transaction does not get what it has read, and is not applied again", () => {
    const all = world();
    all.write("n1", "acme/k", "secret");
    const run = (name) => all.bank.run(name, [get("acme/k"), put("other", 1, { ifAbsent: true })], "once");
    expect(valuesOf(run("n1"))).toEqual(["secret", undefined]);
    erase(all);
    expect(run("n3")).toMatchObject({ failure: { code: "outcome-unknown", detail: expect.stringMatching(/purged/) } });
  });
});

test("a retry still gets its response after a delete, or a purge of other keys", () => {
  const { bank, write, remove, patch } = world();
  const first = patch("n1", "kept", false);
  const read = () => valuesOf(bank.run("n1", [get("acme/k")], "once"));
  const values = read();
  write("n1", "acme/k", "later");
  remove("zeta/k", "key");
  remove("zeta/", "prefix");
  expect([patch("n3", "kept", true).value.value, read()]).toEqual([first.value.value, values]);
});
