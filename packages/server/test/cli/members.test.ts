/** `leave`, `remove`, `plan`: they show what would move, and send the right request. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli } from "./run-cli.js";

let fake: FakeKvorum;
let asked: string[];

beforeAll(async () => {
  fake = await FakeKvorum.start();
});
afterAll(() => fake.stop());

const moved = { partitions: 64, keys: 1_000, bytes: 2_048 };
const view = {
  change: "leave",
  name: "n2",
  ...moved,
  replicas: 64,
  arrivals: [{ to: "n3", ...moved }],
  fewestReplicas: 3,
  fewestAfter: 2,
  expectedMs: 1_200,
  unreached: ["n4"],
};

beforeEach(() => {
  asked = [];
  fake.fault = ({ method, url }, response) => {
    if (url?.startsWith("/v1/cluster/") !== true) return false;
    asked.push(`${method} ${url}`);
    response.statusCode = method === "GET" ? 200 : 202;
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify(method === "DELETE" ? { ...view, keysBelowN: 12, partitionsAtRisk: 1 } : view));
    return true;
  };
});

const kvorum = (...args: string[]) => runCli([...args, "--url", fake.url]);

test("plan shows what would move, to which members, and which member did not answer, and changes nothing", async () => {
  const { exit, out } = await kvorum("plan", "leave", "n2");
  expect([exit, asked]).toEqual([0, ["GET /v1/cluster/plan?change=leave&name=n2"]]);
  expect(out).toMatch(/64 partitions get new replicas/);
  expect(out).toMatch(/64 copies to make: 1,000 keys, 2\.0 KiB, in about 2 s/);
  expect(out).toMatch(/at least 3 replicas of every key meanwhile, 2 afterwards/);
  expect(out).toMatch(/which did not respond: n4/);
  expect(out).toMatch(/n3 +64 +1000 +2\.0 KiB/);
});

test("plan join shows where the new member would get data; with --yes a plan is carried out", async () => {
  await kvorum("plan", "join", "n9", "--zone", "z", "--weight", "2");
  const { exit, out } = await kvorum("plan", "remove", "n2", "--yes", "--force");
  expect(out.match(/get new replicas/g)?.length, "what it moves is shown once").toBe(1);
  expect(out).toMatch(/12 keys below N until copied/);
  expect([exit, asked]).toEqual([
    0,
    [
      "GET /v1/cluster/plan?change=join&name=n9&zone=z&weight=2",
      "GET /v1/cluster/plan?change=remove&name=n2",
      "DELETE /v1/cluster/members/n2?force=true",
    ],
  ]);
});

test("leave asks the member to leave, and remove says how many keys have too few copies for now", async () => {
  const left = await kvorum("leave", "n2", "--json");
  expect(JSON.parse(left.out)).toEqual(view);
  const removed = await kvorum("remove", "n2");
  expect(removed.out).toMatch(/12 keys below N until copied\ntoo few replicas of 1 partition are reachable/);
  expect(removed.err).toContain("n2 is removed");
  expect(asked).toEqual(["POST /v1/cluster/members/n2/leave", "DELETE /v1/cluster/members/n2"]);
});

test.each([[["plan", "split", "n2"]], [["plan", "leave", "n2", "--zone", "z"]], [["plan", "join", "n9", "--yes"]]])(
  "an invalid change exits with 2 and sends nothing: %s",
  async (args) => {
    expect((await kvorum(...args)).exit).toBe(2);
    expect(asked).toEqual([]);
  },
);

test("a leave that waits promises no time, and --cancel takes it back", async () => {
  fake.fault = ({ method, url }, response) => {
    asked.push(`${method} ${url}`);
    response.writeHead(202, { "content-type": "application/json" });
    response.end(
      JSON.stringify(method === "DELETE" ? { name: "n2", wasLeaving: true } : { ...view, waitingFor: ["n4"] }),
    );
    return true;
  };
  const left = await kvorum("leave", "n2");
  expect(left.out).toContain("done about 2 s after the return of n4");
  expect(left.err).toContain("which waits for n4");
  expect((await kvorum("leave", "n2", "--cancel")).err).toContain("n2 stays");
  expect(asked.at(-1)).toBe("DELETE /v1/cluster/members/n2/leave");
});
