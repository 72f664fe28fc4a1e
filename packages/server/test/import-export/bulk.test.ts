/**
 * `import` and `export`: what they store, which items they report instead, and that a retry does not create a second
 * version.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KvorumApi } from "../../src/rest-client/api.js";
import { contentTypeOf } from "../../src/import-export/content-types.js";
import type { SiblingView } from "../../src/rest-client/envelope.js";
import type { SourceItem } from "../../src/import-export/entry.js";
import { HttpStore } from "../../src/import-export/http-store.js";
import { importAll, type ImportOptions } from "../../src/import-export/importer.js";
import { readInput } from "../../src/import-export/input/read-input.js";
import { jsonLine } from "../../src/import-export/json-lines.js";
import { KeyFilter } from "../../src/import-export/key-filter.js";
import { walk } from "../../src/import-export/walk.js";
import { HttpClient } from "../../src/rest-client/http-client.js";
import { count } from "../../../core/test/counts.js";
import { testPrimitives } from "../../../core/test/primitives.js";
import { FakeKvorum, problem } from "../cli/fake-kvorum.js";
import { runCli, type CliSetup } from "../cli/run-cli.js";

let fake: FakeKvorum;
let folder: string;
beforeEach(async () => {
  fake = await FakeKvorum.start();
  folder = mkdtempSync(join(tmpdir(), "kvorum-bulk-"));
});
afterEach(async () => {
  await fake.stop();
  rmSync(folder, { recursive: true, force: true });
});

function kvorum(args: readonly string[], setup: CliSetup = {}) {
  return runCli(args, { ...setup, env: { KVORUM_URL: fake.url } });
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

describe("reading a folder", () => {
  test("gives every regular file once, with its path as the key, and skips links", async () => {
    mkdirSync(join(folder, "a/deep"), { recursive: true });
    writeFileSync(join(folder, "a/deep/x.json"), "{}");
    writeFileSync(join(folder, "z"), "");
    writeFileSync(join(folder, "ü\n"), "odd");
    symlinkSync("/etc", join(folder, "etc"));
    symlinkSync(join(folder, "z"), join(folder, "a/link"));
    symlinkSync(folder, join(folder, "a/loop"));
    const items = await collect(walk(folder));
    expect(items.map(({ entry }) => entry?.key).filter((key) => key !== undefined)).toEqual([
      "a/deep/x.json",
      "z",
      "ü\n",
    ]);
    const skipped = items.flatMap(({ rejected }) => (rejected === undefined ? [] : [rejected]));
    expect(skipped).toEqual([
      { where: "a/link", reason: "a link", kind: "skipped" },
      { where: "a/loop", reason: "a link", kind: "skipped" },
      { where: "etc", reason: "a link", kind: "skipped" },
    ]);
  });

  test("reports files whose path cannot be a key", async () => {
    const badName = Buffer.concat([Buffer.from(`${folder}/`), Buffer.from([0x66, 0xff])]);
    writeFileSync(badName, "x");
    const failed = (await collect(walk(folder))).flatMap(({ rejected }) =>
      rejected === undefined ? [] : [rejected.reason],
    );
    expect(failed).toEqual(["its name is not UTF-8, which keys are"]);
  });

  test("fails at once if the folder does not exist", async () => {
    const { exit, err } = await kvorum(["import", "b", "--dir", join(folder, "none")]);
    expect(exit).toBe(2);
    expect(err).toContain("cannot be read");
  });
});

function stored(entry: Pick<SiblingView, "value" | "contentType">): SiblingView {
  const origin = { node: "n1", fallback: false, context: true };
  return { ...entry, encoding: "utf8", dot: "a:1", timestamp: 0, clock: {}, origin };
}

describe("reading JSON lines", () => {
  const lines = (text: string | Buffer, chunk = 7): AsyncGenerator<readonly SourceItem[]> => {
    const bytes = Buffer.from(text as string);
    const chunks = Array.from({ length: Math.ceil(bytes.length / chunk) }, (_, i) =>
      bytes.subarray(i * chunk, (i + 1) * chunk),
    );
    return readInput(Readable.from(chunks));
  };
  const reasons = async (text: string | Buffer) =>
    (await collect(lines(text))).flat().map(({ rejected }) => rejected && `${rejected.where}: ${rejected.reason}`);

  test("gives the same keys, bytes and types that export wrote, wherever the stream is split", async () => {
    const unit = fc.constantFrom("a", "{", '"', "\\", "\n", "\r", "\u0000", "\u2028", "ü", "\ufeff", "😀");
    const entries = fc.array(
      fc.record({
        key: fc.string({ unit, minLength: 1, maxLength: 20 }),
        value: fc.oneof(fc.string({ unit, maxLength: 20 }), fc.json()),
        contentType: fc.constantFrom("text/plain", "application/octet-stream", "application/json"),
      }),
      { maxLength: 6 },
    );
    await fc.assert(
      fc.property(entries, fc.integer({ min: 3, max: 50 }), async (wanted, chunk) => {
        const text = wanted.map(({ key, ...entry }) => jsonLine({ key }, [stored(entry)])).join("\n");
        const found = (await collect(lines(text, chunk))).flat();
        const back = found.map(({ entry }) => ({
          key: entry?.key,
          value: Buffer.from(entry?.value as Uint8Array).toString("utf8"),
          contentType: entry?.contentType,
        }));
        expect(back).toEqual(wanted);
      }),
      { numRuns: count(30, 1000) },
    );
  });

  test("objects and lists are JSON, in both directions; a text stays the text that it is", async () => {
    const text = `{"key":"a","value":{"x":[1]}}\n{"key":"b","value":"{\\"x\\":1}"}\n{"key":"c","value":null}`;
    const entries = (await collect(lines(text))).flat().map(({ entry }) => entry);
    const values = entries.map((entry) => Buffer.from(entry?.value as Uint8Array));
    expect(values.map(String)).toEqual([`{"x":[1]}`, `{"x":1}`, "null"]);
    const json = "application/json";
    expect(entries.map((entry) => entry?.contentType)).toEqual([json, "application/octet-stream", json]);
    expect(JSON.parse(jsonLine({ key: "a" }, [stored({ value: `{"x":[1]}`, contentType: json })]))).toEqual({
      key: "a",
      value: { x: [1] },
    });
    // Parsing this one would change it.
    const spaced = { value: `{"x": 1}`, contentType: json };
    expect(JSON.parse(jsonLine({ key: "a" }, [stored(spaced)]))).toEqual({ key: "a", ...spaced });
  });

  test("reports invalid lines with their number and reads the others; empty lines and CRLF are allowed", async () => {
    const text = [
      `{"key":"a","value":"1"}\r`,
      ``,
      `nonsense`,
      `[1]`,
      `{"key":1,"value":""}`,
      `{"key":"a"}`,
      `{"key":"a","value":"!","encoding":"base64"}`,
      `{"key":"a","value":"","encoding":"hex"}`,
      `{"key":"","value":""}`,
      `{"key":"a","value":"","ttl":1}`,
      `{"key":"a","value":"\\ud800"}`,
      `{"key":"b","value":"AP8=","encoding":"base64"}`,
    ].join("\n");
    expect(await reasons(text)).toEqual([
      undefined,
      'line 3: is not JSON: an unexpected "n" at line 3, column 1',
      "line 4: is not a JSON object",
      'line 5: needs a "key" that is a string',
      'line 6: needs a "value"',
      'line 7: has a "value" that is not base64',
      'line 8: has the "encoding" "hex"; it is "utf8" or "base64"',
      "line 9: the key is empty; a key is 1-1024 bytes of UTF-8",
      'line 10: has the unknown field "ttl"',
      'line 11: has a "value" with half a surrogate pair, which is not valid text',
      undefined,
    ]);
  });

  test("stops at a line that is too long, before it fills the memory", async () => {
    const endless = readInput(
      Readable.from([`{"key":"a","value":"`, "v".repeat(100), "v"].map((text) => Buffer.from(text))),
      { headBytes: 10, recordCharsMax: 100 },
    );
    await expect(collect(endless)).rejects.toThrow("a record of more than 100 characters");
  });
});

describe("import", () => {
  test("stores files byte for byte under their paths, and prints numbers and speed", async () => {
    mkdirSync(join(folder, "sub"));
    writeFileSync(join(folder, "sub/a.json"), "{}");
    writeFileSync(join(folder, "b"), Buffer.from([0, 255]));
    const { exit, out, err } = await kvorum(["import", "files", "--dir", folder]);
    expect([exit, out]).toEqual([0, ""]);
    expect(err).toMatch(/^stored 2 keys, 4 B in .* keys\/s, .*\); skipped 0, too large 0, failed 0, retries 0\n$/);
    expect(fake.value("files", "sub/a.json")).toBe("{}");
    expect((await kvorum(["get", "files", "b"])).stdout).toEqual(Buffer.from([0, 255]));
    const put = fake.seen.find(({ method, url }) => method === "PUT" && url.includes("a.json"));
    expect(put?.headers["content-type"]).toBe("application/json");
  });

  test("replaces existing values and siblings; with --blind it adds siblings and does not read", async () => {
    fake.add("b", "k", "old");
    fake.add("b", "k", "other");
    const stdin = `{"key":"k","value":"new"}\n`;
    expect((await kvorum(["import", "b", "-"], { stdin })).exit).toBe(0);
    expect(fake.value("b", "k")).toBe("new");
    fake.seen.length = 0;
    await kvorum(["import", "b", "-", "--blind"], { stdin });
    expect(fake.value("b", "k")).toBe("new|new");
    const ofKeys = fake.seen.filter(({ url }) => url.startsWith("/v1/kv"));
    expect(ofKeys.map(({ method }) => method)).toEqual(["PUT"]);
  });

  test("stores nothing of a file whose last line has another encoding, and names the flag for it", async () => {
    const file = join(folder, "people.csv");
    writeFileSync(file, `key,value\n${`a,${"x".repeat(500_000)}\n`.repeat(3)}b,Zoë\n`, "latin1");
    const { exit, err } = await kvorum(["import", "people", file]);
    expect([exit, err]).toEqual([1, expect.stringMatching(/UTF-8.*--encoding windows-1252.*Nothing was stored/)]);
    expect(fake.seen.filter(({ method }) => method === "PUT")).toEqual([]);
    await kvorum(["import", "people", file, "--encoding", "windows-1252"]);
    expect(fake.value("people", "b")).toBe("Zoë");
  });

  test("stores the last one of several lines with the same key", async () => {
    const stdin = Array.from({ length: 50 }, (_, i) => `{"key":"k${i % 5}","value":"${i}"}`).join("\n");
    await kvorum(["import", "b", "-"], { stdin });
    expect([0, 1, 2, 3, 4].map((i) => fake.value("b", `k${i}`))).toEqual(["45", "46", "47", "48", "49"]);
  });

  test("names values that are too large without sending them, and exits with 1 unless --allow-too-large is given", async () => {
    fake.valueBytesMax = 1000;
    writeFileSync(join(folder, "small"), "x");
    writeFileSync(join(folder, "large"), Buffer.alloc(1001));
    writeFileSync(join(folder, "vast"), Buffer.alloc(3 * 1024 * 1024));
    const { exit, err, json } = await kvorum(["import", "b", "--dir", folder, "--json", "--concurrency", "1"]);
    expect(exit).toBe(1);
    expect(err).toContain("too large: large: 1001 bytes exceed the server's limit\n");
    expect(err).toContain("too large: vast: 3145728 bytes");
    expect(json).toMatchObject({ stored: 1, failed: [], tooLarge: [{ where: "large" }, { where: "vast" }] });
    expect(fake.seen.filter(({ url }) => url.includes("vast"))).toEqual([]);
    expect((await kvorum(["import", "b", "--dir", folder, "--allow-too-large"])).exit).toBe(0);
  });

  test("asks the server before it sends a value above 1 MiB, so that a refused value is not sent", async () => {
    writeFileSync(join(folder, "vast"), Buffer.alloc(3 * 1024 * 1024, 7));
    expect((await kvorum(["import", "b", "--dir", folder])).err).toContain("too large: vast");
    fake.valueBytesMax = 4 * 1024 * 1024;
    expect((await kvorum(["import", "b", "--dir", folder])).exit).toBe(0);
    expect(fake.keys.get("b/vast")?.[0]?.bytes.equals(Buffer.alloc(3 * 1024 * 1024, 7))).toBe(true);
  });

  test.each([true, false])("fails if another cluster answers before the end (connection cut: %s)", async (isCut) => {
    fake.documents.set("/v1/cluster", { cluster: "old", members: [] });
    fake.fault = ({ method }, response) => {
      if (method !== "PUT") return false;
      fake.documents.set("/v1/cluster", { cluster: "new", members: [] });
      if (isCut) response.destroy();
      return isCut;
    };
    writeFileSync(join(folder, "k"), "v");
    const { exit, json } = await kvorum(["import", "b", "--dir", folder, "--json"]);
    expect([exit, json]).toMatchObject([1, { type: "urn:kvorum:cluster-changed" }]);
    expect(fake.seen.filter(({ method }) => method === "PUT")).toHaveLength(1);
  });

  async function importLines(stdin: string, options: Partial<ImportOptions> = {}, existing?: "keep") {
    const http = new HttpClient(fake.url);
    const source = readInput(Readable.from([Buffer.from(stdin)]));
    const store = new HttpStore(
      new KvorumApi(http),
      { name: "b", isConsistent: false, existing },
      undefined,
      [1, 1, 1],
    );
    return await importAll(store, source, { concurrency: 4, blind: false, ...options }).finally(() => http.close());
  }

  test("does not take a failed read for a key that exists, if it keeps those", async () => {
    fake.fault = (_, response) => (problem(response, 503, "overloaded", "busy", { effect: "none" }), true);
    const summary = await importLines(`{"key":"k","siblings":[{"value":"a"},{"value":"b"}]}`, {}, "keep");
    expect(summary).toMatchObject({ stored: 0, failed: [{ kind: "failed" }] });
    expect(fake.seen).toHaveLength(4);
  });

  test("repeats a failed write with the same idempotency key and context, and counts the attempts", async () => {
    fake.add("b", "k", "old");
    let faults = 0;
    fake.fault = ({ method }, response) => {
      if (method !== "PUT" || ++faults > 3) return false;
      if (faults === 1) response.destroy();
      else if (faults === 2) problem(response, 503, "overloaded", "busy", { effect: "none" });
      else problem(response, 503, "quorum-not-met", "away", { effect: "unknown" });
      return true;
    };
    const summary = await importLines(`{"key":"k","value":"new"}`);
    expect(summary).toMatchObject({ stored: 1, retries: 3, failed: [] });
    const puts = fake.seen.filter(({ method }) => method === "PUT").map(({ headers }) => headers);
    expect(new Set(puts.map((headers) => headers["idempotency-key"])).size).toBe(1);
    expect(puts.map((headers) => [headers["kvorum-attempt"], headers["kvorum-context"]])).toEqual([
      ["1", "ctx1"],
      ["2", "ctx1"],
      ["3", "ctx1"],
      ["4", "ctx1"],
    ]);
    expect(puts[0]?.["kvorum-changes"]).toBe("unknown");
    expect(fake.value("b", "k")).toBe("new");
  });

  test("names the entries that cannot be stored, and stores the others", async () => {
    fake.fault = ({ method, url }, response) => {
      if (method !== "PUT" || !url.endsWith("bad")) return false;
      problem(response, 409, "too-many-siblings", "resolve first", { effect: "none" });
      return true;
    };
    const summary = await importLines(`{"key":"a","value":"1"}\n{"key":"bad","value":"2"}\n{"key":"c","value":"3"}`);
    expect(summary).toMatchObject({ stored: 2, retries: 0, failed: [{ where: "bad", reason: "resolve first" }] });
  });

  test("says why the read before a write was refused, although the answer to a HEAD has no body", async () => {
    fake.fault = ({ method }, response) => {
      if (method !== "PUT") problem(response, 403, "forbidden", "no right");
      return method !== "PUT";
    };
    const { failed } = await importLines(`{"key":"a","value":"1"}`);
    expect(failed).toMatchObject([{ where: "a", reason: "no right" }]);
  });

  test("stops if the server is gone, instead of trying every remaining entry", async () => {
    await fake.stop();
    const many = Array.from({ length: 1000 }, (_, i) => `{"key":"k${i}","value":""}`).join("\n");
    const summary = await importLines(many);
    expect(summary.stopped).toContain("no response from");
    expect(summary.failed.length).toBeLessThanOrEqual(4);
    fake = await FakeKvorum.start();
  });

  test("refuses to run without a file or folder, and with both", async () => {
    expect((await kvorum(["import", "b"])).exit).toBe(2);
    expect((await kvorum(["import", "b", "-", "--dir", folder])).exit).toBe(2);
    expect((await kvorum(["import", "b", join(folder, "none.jsonl")])).exit).toBe(2);
  });
});

describe("export", () => {
  test("writes lines that import reads", async () => {
    fake.add("b", "text", "ü\n", "text/plain");
    fake.add("b", "bytes", Buffer.from([0, 255]), "application/octet-stream");
    const { exit, out } = await kvorum(["export", "b"]);
    expect(exit).toBe(0);
    const entries = out
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { key: string });
    expect(entries.toSorted((a, b) => (a.key < b.key ? -1 : 1))).toEqual([
      { key: "bytes", value: "AP8=", encoding: "base64" },
      { key: "text", value: "ü\n", contentType: "text/plain" },
    ]);
    expect((await kvorum(["import", "copy", "-"], { stdin: out })).exit).toBe(0);
    expect((await kvorum(["get", "copy", "bytes"])).stdout).toEqual(Buffer.from([0, 255]));
    expect(fake.value("copy", "text")).toBe("ü\n");
  });

  test("names keys with siblings, and does with them what --siblings says", async () => {
    fake.add("b", "one", "1");
    fake.add("b", "two", "new", "text/plain", 9000);
    fake.add("b", "two", "old", "text/plain", 8000);
    const refused = await kvorum(["export", "b", "--siblings", "refuse"]);
    expect([refused.exit, refused.out]).toEqual([4, `{"key":"one","value":"1","contentType":"text/plain"}\n`]);
    expect(refused.err).toContain("siblings: two: not written");
    const newest = await kvorum(["export", "b", "--siblings", "newest"]);
    expect(newest.exit).toBe(0);
    expect(newest.out).toContain(`{"key":"two","value":"new","contentType":"text/plain"}`);
    const skipped = await kvorum(["export", "b", "--siblings", "skip", "--json"]);
    expect([skipped.exit, skipped.json]).toMatchObject([0, { entries: [{ key: "one" }], conflicts: ["two"] }]);
  });

  test("fails if a key cannot be read", async () => {
    for (const key of ["a", "b", "c"]) fake.add("b", key, "v");
    fake.fault = ({ url }, response) => {
      if (!url.endsWith("/b/b")) return false;
      problem(response, 503, "quorum-not-met", "away");
      return true;
    };
    expect(await kvorum(["export", "b"])).toMatchObject({
      exit: 1,
      err: expect.stringContaining("kvorum export: away"),
    });
  });
});

test("a key filter knows every key that was added, and takes few others for known", async () => {
  const filter = new KeyFilter();
  const hashOf = (key: string): bigint => testPrimitives.hash64(Buffer.from(key));
  const knownOf = (from: number): number =>
    Array.from({ length: 10_000 }, (_, i) => filter.add(hashOf(`k${from + i}`))).filter((isKnown) => isKnown).length;
  expect(knownOf(0)).toBeLessThan(5);
  expect(knownOf(0)).toBe(10_000);
});

test("the content type follows from the file's ending; a name that begins with a dot has none", () => {
  const cases = ["a/b.JSON", "x.tar.gz", ".json", "a/.js", "noending", "a.b/c", "weird.zzz"];
  expect(cases.map(contentTypeOf)).toEqual([
    "application/json",
    "application/gzip",
    ...Array.from({ length: 5 }, () => "application/octet-stream"),
  ]);
});
