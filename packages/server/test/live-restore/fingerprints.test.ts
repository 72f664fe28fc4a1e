/** The table with which a restore compares a bucket with its backup (I971). */
import { expect, it } from "vitest";
import { Fingerprints, standings } from "../../src/live-restore/fingerprints.js";

const version = { value: "a", encoding: "utf8", contentType: "text/plain" } as const;

it("finds each key while it grows, and no other", () => {
  const table = new Fingerprints();
  const keys = Array.from({ length: 5_000 }, (_, at) => ({ key: `k${at % 50}`, sort: `${at}` }));
  for (const key of keys) table.add(key, [{ ...version, value: key.sort }]);
  expect(table.size).toBe(keys.length);
  expect(new Set(keys.map((key) => table.compare(key, [{ ...version, value: key.sort }])))).toEqual(
    new Set([standings.equal]),
  );
  expect(new Set(keys.map(({ key, sort }) => table.standingOf({ key: key + sort })))).toEqual(new Set([undefined]));
  table.reset();
  expect(new Set(keys.map((key) => table.standingOf(key)))).toEqual(new Set([standings.missing]));
});

it.each([
  ["value", [{ ...version, value: "b" }]],
  ["encoding", [{ ...version, encoding: "base64" as const }]],
  ["content type", [{ ...version, contentType: "text/html" }]],
  ["expiry", [{ ...version, expires: 1 }]],
  ["number of siblings", [version, version]],
])("a key with another %s differs", (_, versions) => {
  const table = new Fingerprints();
  table.add({ key: "k" }, [version]);
  expect(table.compare({ key: "k" }, versions)).toBe(standings.different);
  expect(table.compare({ key: "k" }, [{ ...version, history: "AQ==" }])).toBe(standings.equal);
});
