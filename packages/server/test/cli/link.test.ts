/** `kvorum link` against a node whose answers the test gives. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { KvorumApi } from "../../src/rest-client/api.js";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli, type CliSetup } from "./run-cli.js";

const TOKEN = `kvorum_${"ab".repeat(26)}`;
const LINK = {
  name: "hq",
  to: null,
  buckets: ["b"],
  state: "syncing",
  reason: null,
  via: "n1",
  syncedAt: null,
  lagSeconds: 300,
  failedKeys: [],
  failedCount: 0,
  keysSent: 0,
  keysReceived: 0,
  keysLeft: 0,
};

let fake: FakeKvorum;
beforeAll(async () => void (fake = await FakeKvorum.start()));
afterAll(() => fake.stop());
const link = (words: string, setup?: CliSetup) => runCli(["link", ...words.split(" "), "--url", fake.url], setup);

/** The last answer is repeated. The node's clock begins at 1,000, far from this machine's. */
function answers(...all: (object | number | "cut")[]): void {
  let looks = 0;
  fake.fault = ({ url }, response) => {
    if (url !== "/v1/links") return false;
    const next = all[Math.min(looks++, all.length - 1)];
    if (next === "cut") response.destroy();
    else if (typeof next === "number") response.writeHead(next).end();
    else response.end(JSON.stringify({ links: [{ ...LINK, ...next }], now: 1_000 * looks }));
    return true;
  };
}

test("wait ends when syncedAt has passed the node's time at its start, also across a restart", async () => {
  answers({ state: "live", syncedAt: 999 }, "cut", "cut", 502, { syncedAt: 1_000 }, { syncedAt: 1_001 });
  expect(await link("wait hq --json")).toMatchObject({ exit: 0, err: "", json: { syncedAt: 1_001 } });
});

test.each([
  [false, /^hq: 25%, 1,000 keys copied; n2 is down\n/],
  [true, /█░+ +25% hq: 1,000 keys copied/],
])("wait shows the progress of a first copy (terminal: %s)", async (terminal, shown) => {
  answers({ keysReceived: 1_000, keysLeft: 3_000, reason: "n2 is down" }, { syncedAt: 1_001 });
  expect((await link("wait hq", { terminal })).err).toMatch(shown);
});

test.each([
  ["wait hq", [{ state: "diverged", reason: "advice" }], 1, "is diverged: advice"],
  ["wait hq --timeout 1ms", [{ state: "offline", reason: "no route" }], 1, "within 1ms; it is offline: no route"],
  ["wait hq", [{}, 401], 1, "401"],
  ["wait shop", [{}], 3, "this site's link is named hq"],
  ["wait", [], 2, "needs the link's name"],
  ["invite shop", [], 2, "--bucket is missing"],
  ["add hq --bucket b", [], 2, "--bucket is for invite, not for add"],
  ["add hq --to a", [], 2, "--link-token is missing"],
  ["add hq --to a --link-token -", [], 2, "token is empty"],
  [`add hq --to a --link-token ${TOKEN}x`, [], 2, "token is not valid"],
  [`add hq --to a --link-token-file ${TOKEN}`, [], 2, "with --link-token"],
])("%s fails and says why", async (words, given, exit, text) => {
  answers(...given);
  const run = await link(words);
  expect([run.exit, run.err]).toEqual([exit, expect.stringContaining(text)]);
  expect(run.err).not.toContain(TOKEN);
});

test("add sends one request, with time for each address, and warns of --merge", async () => {
  const submit = vi.spyOn(KvorumApi.prototype, "submit").mockResolvedValue(LINK);
  onTestFinished(() => submit.mockRestore());
  const add = "add hq --to a,b --to c --merge --insecure";
  await link(`${add} --link-token -`, { stdin: Buffer.from(`\ufeff${TOKEN}\r\n`, "utf16le") });
  expect((await link(add, { env: { KVORUM_LINK_TOKEN: TOKEN } })).err).toContain("a deleted key returns");
  const sent = ["PUT", "/v1/links/hq", { to: "a,b,c", token: TOKEN, merge: true, insecure: true }, 200, 255_000];
  expect(submit.mock.calls).toEqual([sent, sent]);
});

test("invite prints the token, and repeats it in the next command only at a terminal", async () => {
  fake.fault = (_request, response) => Boolean(response.end(JSON.stringify({ ...LINK, token: TOKEN })));
  const { out, err } = await link("invite shop --bucket b");
  expect([out, err]).toEqual([`${TOKEN}\n`, expect.stringContaining(`--to ${fake.url} --link-token TOKEN\n`)]);
  expect((await link("invite shop --bucket b", { terminal: true })).err).toContain(`--link-token ${TOKEN}`);
});

test("status shows the lag and the keys that fail, without control characters", async () => {
  const failedKeys = [{ bucket: "b", key: "k", reason: "full\u001b[2J" }];
  const links = [{ ...LINK, syncedAt: 1, failedKeys, failedCount: 2 }];
  const cluster = { cluster: "c", node: "n1", partitions: 1, members: [], transfers: [], links };
  fake.fault = (_request, response) => Boolean(response.end(JSON.stringify(cluster)));
  const { out } = await runCli(["status", "--url", fake.url]);
  expect(out).toMatch(/\nhq +syncing +5 min .*\n\nhq: 2 keys do not replicate\n {2}b\/k: full\\u001b\[2J\n/);
});
