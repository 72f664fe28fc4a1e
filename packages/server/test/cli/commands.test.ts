/**
 * The client commands against a fake server: exact bytes on stdout, one JSON document with `--json`, and the exit
 * codes.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { Envelope } from "../../src/rest-client/envelope.js";
import { FakeKvorum, problem } from "./fake-kvorum.js";
import { runCli, type CliSetup } from "./run-cli.js";

let fake: FakeKvorum;
beforeEach(async () => {
  fake = await FakeKvorum.start();
});
afterEach(() => fake.stop());

function kvorum(args: readonly string[], setup: CliSetup = {}) {
  return runCli(args, { ...setup, env: { KVORUM_URL: fake.url, ...setup.env } });
}

describe("put, get, delete", () => {
  test("get writes exactly the value's bytes to stdout", async () => {
    const bytes = Buffer.from([0, 255, 10, 13, 27, 0x80]);
    fake.add("b", "k", bytes, "application/octet-stream");
    const { exit, stdout, err } = await kvorum(["get", "b", "k"]);
    expect([exit, stdout, err]).toEqual([0, bytes, ""]);
  });

  test("put takes the value from its argument or from stdin, byte for byte", async () => {
    expect((await kvorum(["put", "b", "k", ""])).exit).toBe(0);
    expect(fake.value("b", "k")).toBe("");
    const bytes = Buffer.from([0, 255, 10]);
    await kvorum(["put", "b", "piped"], { stdin: bytes });
    expect((await kvorum(["get", "b", "piped"])).stdout).toEqual(bytes);
    await kvorum(["put", "b", "negative", "-5"]);
    await kvorum(["put", "b", "dashed", "--", "--value"]);
    expect([fake.value("b", "negative"), fake.value("b", "dashed")]).toEqual(["-5", "--value"]);
  });

  test("put prints the new context, as JSON with --json", async () => {
    const plain = await kvorum(["put", "b", "k", "v"]);
    expect([plain.exit, plain.out, plain.err]).toEqual([0, "", "stored\ncontext ctx1\n"]);
    const json = await kvorum(["put", "b", "k", "v", "--json", "--context", "ctx1"]);
    expect([json.exit, json.json, json.err]).toEqual([0, { context: "ctx2", siblings: 1 }, ""]);
    expect(fake.value("b", "k")).toBe("v");
  });

  test("put replaces the current versions, so that a user who writes twice gets no siblings", async () => {
    for (const value of ["red", "blue"]) await kvorum(["put", "b", "k", value]);
    expect(fake.value("b", "k")).toBe("blue");
    expect(fake.seen.map(({ method, headers }) => [method, headers["kvorum-context"]])).toEqual([
      ["PUT", "current"],
      ["PUT", "current"],
    ]);
    expect((await kvorum(["put", "b", "k", "v", "--blind", "--context", "ctx1"])).exit).toBe(2);
  });

  test("put --blind adds a sibling and says so; get then shows all siblings and exits with 4", async () => {
    await kvorum(["put", "b", "k", "red"]);
    const second = await kvorum(["put", "b", "k", "blue", "--blind"]);
    expect(second.err).toContain("1 other version remains");
    const { exit, out, err } = await kvorum(["get", "b", "k"]);
    expect(exit).toBe(4);
    for (const part of ["red", "blue", "a1:1", "a2:1", "n1, blind", "1970-01-01 00:00:01.000Z"])
      expect(out).toContain(part);
    expect(err).toContain("\nkvorum resolve --pick 1 --context ctx2 b k\n");
    const json = await kvorum(["get", "b", "k", "--json"]);
    expect(json.exit).toBe(4);
    expect(json.json).toMatchObject({ context: "ctx2", siblings: [{ value: "red" }, { value: "blue" }] });
  });

  test("get --json prints the envelope for one value too, and the problem for a missing key", async () => {
    fake.add("b", "k", "v");
    expect((await kvorum(["get", "b", "k", "--json"])).json).toMatchObject({ bucket: "b", siblings: [{ value: "v" }] });
    const missing = await kvorum(["get", "b", "none", "--json"]);
    expect(missing.exit).toBe(3);
    expect(missing.json).toMatchObject({ type: "urn:kvorum:not-found", status: 404, siblings: [] });
    const plain = await kvorum(["get", "b", "none"]);
    expect([plain.exit, plain.out, plain.err]).toEqual([3, "", "kvorum get: nothing there\n"]);
    const clearing = await kvorum(["get", "\u001b[2J", "k"]);
    expect([clearing.exit, clearing.err.includes("\u001b")]).toEqual([2, false]);
  });

  test("delete prints the new context, and also succeeds if the key does not exist", async () => {
    fake.add("b", "k", "v");
    expect((await kvorum(["delete", "b", "k"])).exit).toBe(0);
    expect(fake.value("b", "k")).toBeUndefined();
    expect((await kvorum(["delete", "b", "k", "--json"])).json).toMatchObject({
      context: expect.stringMatching(/^ctx/),
    });
  });

  test("options become query parameters of the HTTP API", async () => {
    await kvorum(["put", "b", "k", "v", "--w", "all", "--strict", "--timeout", "2s", "--if-absent"]);
    expect(fake.seen[0]?.url).toBe("/v1/kv/b/k?w=all&sloppy=false&timeout=2000");
    expect(fake.seen[0]?.headers).toMatchObject({ "if-none-match": "*", "content-type": "text/plain; charset=utf-8" });
    await kvorum(["get", "b", "k", "--r", "one", "--local"]);
    expect(fake.seen[1]?.url).toBe("/v1/kv/b/k?r=one&local=true");
  });

  test("--timeout also holds for a node that hangs, and for the read before a delete", async () => {
    fake.fault = () => true;
    const commands = [
      ["get", "b", "k"],
      ["get", "b", "k", "--json"],
      ["put", "b", "k", "v"],
      ["patch", "b", "k", "{}"],
      ["delete", "b", "k"],
      ["delete", "b", "k", "--json"],
      ["transaction", "[]"],
    ];
    for (const { exit, err } of await Promise.all(commands.map((args) => kvorum([...args, "--timeout", "100ms"]))))
      expect([exit, err]).toEqual([1, expect.stringContaining("silent for 2.1 seconds")]);
    expect(fake.seen.filter(({ url }) => !url.endsWith("timeout=100"))).toEqual([]);
  });

  test.each(["..", ".", "a/b", "a b", "ü", "%2e%2e", "?x#y;z+", "__proto__", "\n"])(
    "the key %j is sent unchanged",
    async (key) => {
      await kvorum(["put", "b", "--", key, "v"]);
      expect(fake.seen[0]?.url.split("/")).toHaveLength(5);
      expect(decodeURIComponent(fake.seen[0]?.url.split("/")[4] ?? "")).toBe(key);
      expect((await kvorum(["get", "b", "--", key])).out).toBe("v");
    },
  );
});

describe("a command that fails", () => {
  test("because of an invalid name sends nothing, and exits with 2", async () => {
    for (const args of [
      ["get", "b/c", "k"],
      ["get", "b", ""],
      ["put", "b", "k".repeat(4097), "v"],
      ["keys", "ü"],
    ]) {
      const { exit, err } = await kvorum(args);
      expect([exit, err.split("\n").length]).toEqual([2, 2]);
    }
    expect((await kvorum(["get", "a b", "k", "--json"])).json).toMatchObject({
      type: "urn:kvorum:bad-parameter",
      status: 400,
    });
    expect(fake.seen).toEqual([]);
  });

  test("prints the server's problem as JSON, and its explanation on stderr", async () => {
    fake.fault = (_request, response) => {
      problem(response, 503, "quorum-not-met", "2 of 3 are away", { needed: 2, received: 1, effect: "unknown" });
      return true;
    };
    const { exit, json, err } = await kvorum(["put", "b", "k", "v", "--json"]);
    expect(exit).toBe(1);
    expect(json).toEqual({
      type: "urn:kvorum:quorum-not-met",
      title: "quorum-not-met",
      status: 503,
      detail: "2 of 3 are away",
      needed: 2,
      received: 1,
      effect: "unknown",
    });
    expect(err).toBe("kvorum put: 2 of 3 are away. The outcome of the write is unknown: it may still take effect\n");
  });

  test("because of an invalid context exits with 2", async () => {
    expect((await kvorum(["put", "b", "k", "v", "--context", "nonsense"])).exit).toBe(2);
    expect((await kvorum(["put", "b", "k", "v", "--context", "a\nb"])).exit).toBe(2);
  });

  test("because no server answers exits with 1 and says that nothing was written", async () => {
    await fake.stop();
    const { exit, err, json } = await kvorum(["put", "b", "k", "v", "--json"]);
    expect([exit, err.trim().split("\n").length]).toEqual([1, 1]);
    expect(json).toMatchObject({ type: "urn:kvorum:unreachable", effect: "none" });
    fake = await FakeKvorum.start();
  });

  test("because the answer is not from Kvorum says so", async () => {
    fake.fault = (_request, response) => {
      response.end("<html>");
      return true;
    };
    const { exit, err } = await kvorum(["status"]);
    expect([exit, err]).toEqual([1, 'kvorum status: the response is not a JSON object: "<html>"\n']);
  });

  test("because of an invalid URL exits with 2; --url has priority over KVORUM_URL", async () => {
    expect((await kvorum(["get", "b", "k", "--url", "ftp://x"])).exit).toBe(2);
    expect((await kvorum(["get", "b", "k"], { env: { KVORUM_URL: "http://[" } })).exit).toBe(2);
    expect((await runCli(["get", "b", "k", "--url", fake.url.replace("http://", "")])).exit).toBe(3);
  });
});

describe("keys", () => {
  test("prints the keys of all pages, one on each line, and special ones as JSON strings", async () => {
    fake.pageSize = 2;
    const keys = ["a", "a\nb", '"q"', "ü", "\u001b[31m"];
    for (const key of keys) fake.add("b", key, "v");
    const { exit, out, err } = await kvorum(["keys", "b"]);
    expect([exit, err]).toEqual([0, ""]);
    const lines = out.trimEnd().split("\n");
    expect(lines).toEqual(["a", '"a\\nb"', '"\\"q\\""', "ü", '"\\u001b[31m"']);
    expect(lines.map((line) => (line.startsWith('"') ? (JSON.parse(line) as string) : line))).toEqual(keys);
    expect((await kvorum(["keys", "b", "--json"])).json).toEqual({ keys, cursor: null });
  });

  test("stops after --limit keys and prints the cursor for the next ones; --prefix selects keys", async () => {
    for (const key of ["a1", "a2", "a3", "b1"]) fake.add("b", key, "v");
    const first = await kvorum(["keys", "b", "--prefix", "a", "--limit", "2"]);
    expect([first.out, first.err]).toEqual(["a1\na2\n", "there are more: continue with --cursor 2\n"]);
    const rest = await kvorum(["keys", "b", "--prefix", "a", "--cursor", "2", "--json"]);
    expect(rest.json).toEqual({ keys: ["a3"], cursor: null });
  });

  test("fails if one page fails, and then prints no list with --json", async () => {
    fake.pageSize = 1;
    for (const key of ["a", "b"]) fake.add("b", key, "v");
    fake.fault = ({ url }, response) => {
      if (!url.includes("cursor")) return false;
      problem(response, 503, "quorum-not-met", "partition 3 cannot be read");
      return true;
    };
    const plain = await kvorum(["keys", "b"]);
    expect([plain.exit, plain.out, plain.err]).toEqual([1, "a\n", "kvorum keys: partition 3 cannot be read\n"]);
    expect((await kvorum(["keys", "b", "--json"])).json).toMatchObject({ type: "urn:kvorum:quorum-not-met" });
  });
});

describe("get", () => {
  test("prints the bytes of one of several siblings with --sibling, numbered as in its list", async () => {
    fake.add("b", "k", "one");
    fake.add("b", "k", Buffer.from([0, 255]));
    expect((await kvorum(["get", "b", "k", "--sibling", "2"])).stdout).toEqual(Buffer.from([0, 255]));
    const [first] = (JSON.parse((await kvorum(["get", "b", "k", "--json"])).out) as Envelope).siblings;
    expect((await kvorum(["get", "b", "k", "--sibling", first?.dot ?? ""])).out).toBe(first?.value);
    expect((await kvorum(["get", "b", "k", "--sibling", "3"])).exit).toBe(2);
    expect((await kvorum(["get", "b", "none", "--sibling", "1"])).exit).toBe(3);
  });

  test("escapes control characters on a terminal, unless --raw is given", async () => {
    fake.add("b", "k", "a\tb\r\n\u001b[2J\rx\n");
    const terminal = { terminal: true, env: { NO_COLOR: "1" } };
    const url = ["--url", fake.url];
    expect((await runCli(["get", "b", "k", ...url], terminal)).out).toBe("a\tb\r\n\\u001b[2J\\u000dx\n");
    expect((await runCli(["get", "b", "k", "--raw", ...url], terminal)).out).toContain("\u001b[2J");
    expect((await kvorum(["get", "b", "k"])).out).toContain("\u001b[2J");
    fake.add("b", "bytes", Buffer.from([0, 255]));
    expect(await runCli(["get", "b", "bytes", ...url], terminal)).toMatchObject({ out: "", exit: 0 });
  });
});

describe("resolve", () => {
  function stock(): void {
    fake.add("b", "k", '{"count":5}', "application/json", 1000);
    fake.add("b", "k", '{"count":7}', "application/stock+json", 500);
  }

  test("--pick writes that sibling back with its content type, in place of all", async () => {
    stock();
    const { exit, err } = await kvorum(["resolve", "b", "k", "--pick", "2", "--context", "ctx2"]);
    expect([exit, err]).toEqual([0, "resolved: 2 became one\ncontext ctx3\n"]);
    expect(fake.value("b", "k")).toBe('{"count":7}');
    expect(fake.decisions.at(-1)).toMatchObject({ context: "ctx2", contentType: "application/stock+json" });
  });

  test("--pick keeps bytes that are not text", async () => {
    fake.add("b", "k", "x");
    fake.add("b", "k", Buffer.from([0, 255, 1]));
    await kvorum(["resolve", "b", "k", "--pick", "2", "--context", "ctx2"]);
    expect((await kvorum(["get", "b", "k"])).stdout).toEqual(Buffer.from([0, 255, 1]));
  });

  test("--pick refuses a number without a sibling; the first is 1", async () => {
    stock();
    for (const pick of ["0", "3", "x"]) {
      expect((await kvorum(["resolve", "b", "k", "--pick", pick, "--context", "ctx2"])).exit).toBe(2);
    }
    expect(fake.value("b", "k")).toContain("|");
  });

  test.each([
    ["--pick", "1"],
    ["--value", "9"],
  ])("%s needs the context of the versions that the user saw, unless there is a terminal", async (...way) => {
    stock();
    const { exit, err } = await kvorum(["resolve", "b", "k", ...way]);
    expect([exit, err]).toEqual([2, expect.stringContaining("--context that kvorum get prints")]);
    expect(fake.value("b", "k")).toContain("|");
  });

  test("the result expires with the last of the siblings, or with the one that was picked", async () => {
    for (const [way, ends] of [
      [["--pick", "1"], 5_000],
      [["--value", "9"], 9_000],
    ] as const) {
      fake.keys.clear();
      fake.add("b", "k", '{"a":1}', "application/json", 1000, 5_000);
      fake.add("b", "k", '{"b":1}', "application/json", 1000, 9_000);
      const context = String((await kvorum(["get", "b", "k", "--json"]).then(({ json }) => json as Envelope)).context);
      expect((await kvorum(["resolve", "b", "k", ...way, "--context", context])).exit).toBe(0);
      expect(fake.decisions.at(-1)).toMatchObject({ expires: ends });
    }
  });

  test("--value replaces all siblings", async () => {
    stock();
    const { json } = await kvorum(["resolve", "b", "k", "--value", "9", "--context", "ctx2", "--json"]);
    expect(json).toEqual({ context: "ctx3", siblings: 1 });
    expect(fake.value("b", "k")).toBe("9");
  });

  test("without a terminal and without an option explains what to do, and exits with 2", async () => {
    stock();
    const { exit, err } = await kvorum(["resolve", "b", "k"]);
    expect(exit).toBe(2);
    expect(err).toContain("--pick N, --value V or --merge");
  });

  test("does nothing if there is one value, exits with 3 if there is none, and with 2 for contradicting options", async () => {
    fake.add("b", "one", "v");
    fake.documents.set("/v1/conflicts/b/one", { context: null, siblings: [] });
    expect(await kvorum(["resolve", "b", "one", "--merge"])).toMatchObject({ exit: 0, out: "" });
    expect((await kvorum(["resolve", "b", "none", "--pick", "1"])).exit).toBe(3);
    expect((await kvorum(["resolve", "b", "one", "--pick", "1", "--merge"])).exit).toBe(2);
    expect((await kvorum(["resolve", "b", "one", "--prefer", "newest"])).exit).toBe(2);
    expect(fake.seen.filter(({ method }) => method === "PUT")).toEqual([]);
  });
});

describe("commands for the cluster", () => {
  const cluster = {
    cluster: "00ff",
    node: "n1",
    partitions: 64,
    replicas: 3,
    settled: false,
    underReplicated: true,
    isolated: true,
    members: [
      { name: "n1\u001b[2J", address: "h:1", http: "h:2", zone: "z", status: "up", ownership: 0.335, hints: 2 },
    ],
    transfers: [{ partition: 3, from: "n1", to: "n2", done: 1, total: 9 }],
    extra: "kept",
  };

  test("status and members print tables, and with --json the server's document", async () => {
    fake.documents.set("/v1/cluster", cluster);
    const { exit, out } = await kvorum(["status"]);
    expect(exit).toBe(0);
    for (const part of [
      "n1 cannot reach any member; list one in --seeds",
      "under-replicated",
      "33.5%",
      "1 of 9",
      "n1\\u001b[2J",
    ])
      expect(out).toContain(part);
    expect(out).not.toContain("\u001b");
    expect((await kvorum(["members"])).out).toContain("h:2");
    expect((await kvorum(["status", "--json"])).json).toEqual(cluster);
    expect((await kvorum(["members", "--json"])).json).toEqual(cluster);
  });

  test.each(["status", "members"])("%s shows the weights, and why they are not met", async (command) => {
    const members = [{ ...cluster.members[0], weight: 7 }];
    fake.documents.set("/v1/cluster", { ...cluster, members, unmetWeights: "The weight 7 asks for too much." });
    expect((await kvorum([command])).out).toMatch(/WEIGHT\n.* 7\nThe weight 7 asks for too much\.\n/);
  });

  test("I1440: status and members mark a slow member behind its other columns, and risk --check passes", async () => {
    const prompt = { ...cluster.members[0], name: "n1", weight: 1 };
    fake.documents.set("/v1/cluster", { ...cluster, members: [prompt, { ...prompt, name: "n2", slow: true }] });
    for (const command of ["status", "members"])
      expect((await kvorum([command])).out).toMatch(/WEIGHT +NOTE\nn1 +up .* 1\nn2 +up .* 1 +slow\n/);
    expect((await kvorum(["status"])).out).toContain("\nn2 is slow; ");
    fake.documents.set("/v1/risk", { ok: true, lines: ["nothing is at risk", "n2 is slow"], membersSlow: ["n2"] });
    expect(await kvorum(["risk", "--check"])).toMatchObject({ exit: 0, out: "nothing is at risk\nn2 is slow\n" });
  });

  test("I933: status --jobs prints each member's jobs, or why it has reported none", async () => {
    const lastFailure = { reason: "n2 is down\u001b[2J", at: 2_000 };
    const jobs = [
      { name: "hinted handoff", waitsFor: "n2", since: 1_000, tasks: 3, lastFailure },
      { name: "scrub", waitsFor: null, since: null, tasks: 0, lastFailure: null },
    ];
    const members = [
      { node: "n1", state: "reported", jobs },
      { node: "n2", state: "unreachable", jobs: [] },
    ];
    fake.documents.set("/v1/cluster", cluster).set("/v1/jobs", { members });
    const { exit, out } = await kvorum(["status", "--jobs"]);
    expect(exit).toBe(0);
    expect(out).toMatch(/hinted handoff +1970-01-01 00:00:01\.000Z +n2 \(the oldest of 3 waits\)\n/);
    expect(out).toContain("1 job of n1 is idle");
    expect(out).not.toContain("scrub");
    expect(out).toMatch(/hinted handoff last failed at 1970-01-01 00:00:02\.000Z: "?n2 is down\\u001b/);
    expect(out).toMatch(/n2 is not responding/);
    expect(out).not.toContain("\u001b");
    expect((await kvorum(["status", "--jobs", "--json"])).json).toEqual({ ...cluster, jobs: members });
  });

  test("ring prints the owners of all partitions, or those of one key", async () => {
    fake.documents.set("/v1/ring", { version: "7", partitions: [{ partition: 0, owners: ["n1", "n2"] }] });
    expect((await kvorum(["ring"])).out).toMatch(/OWNERS +COUNT +PARTITIONS\nn1 n2 +1 +0\n/);
    fake.documents.set("/v1/ring", { partition: 5, preferenceList: ["n2", "n1"], fallbacks: ["n3"] });
    expect((await kvorum(["ring", "b", "k"])).out).toMatch(/5 +n2 n1 +n3/);
    expect(fake.seen.at(-1)?.url).toBe("/v1/ring?bucket=b&key=k");
    expect((await kvorum(["ring", "b"])).exit).toBe(2);
  });

  test("conflicts prints a table with a command for each key, one JSON document for all pages, or nothing", async () => {
    fake.documents.set("/v1/conflicts", {
      conflicts: [{ bucket: "b", key: "k", siblings: 2, since: 0 }],
      cursor: null,
      total: 1,
    });
    for (const value of ["one", "two"]) fake.add("b", "k", value);
    const { out } = await kvorum(["conflicts"]);
    expect(out).toMatch(/b +k +2 +1970-01-01 00:00:00\.000Z +kvorum resolve --context ctx2 b k\n/);
    const { json } = await kvorum(["conflicts", "b", "--json"]);
    expect(json).toMatchObject({ total: 1, conflicts: [{ key: "k", context: "ctx2" }] });
    expect(fake.seen.at(-3)?.url).toBe("/v1/conflicts?bucket=b&deletes=true&limit=1000");
    fake.documents.set("/v1/conflicts", { conflicts: [], cursor: null, total: 0 });
    expect(await kvorum(["conflicts"])).toMatchObject({ exit: 0, out: "", err: "no key has siblings\n" });
  });

  test("conflicts lists a key without its context if too few of its owners answer", async () => {
    const conflicts = ["cut-off", "k"].map((key) => ({ bucket: "b", key, siblings: 2, since: 0 }));
    fake.documents.set("/v1/conflicts", { conflicts, cursor: null, total: 2 });
    for (const value of ["one", "two"]) fake.add("b", "k", value);
    let refusal: [number, string] = [503, "quorum-not-met"];
    fake.fault = ({ url }, response) => {
      if (url === "/v1/kv/b/cut-off") problem(response, ...refusal, "no");
      return url === "/v1/kv/b/cut-off";
    };
    const { exit, json } = await kvorum(["conflicts", "--json"]);
    expect([exit, json]).toMatchObject([0, { conflicts: [{ context: null }, { context: "ctx2" }] }]);
    refusal = [403, "forbidden"];
    expect((await kvorum(["conflicts", "--json"])).exit).toBe(1);
  });
});

test("delete says when there was nothing to delete", async () => {
  await kvorum(["put", "b", "k", "v"]);
  expect((await kvorum(["delete", "b", "k"])).err).toContain("deleted\n");
  expect((await kvorum(["delete", "b", "never"])).err).toContain("the key had no value\n");
});
