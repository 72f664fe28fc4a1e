/** If the node that a command would ask is down, another member of the same cluster is asked. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ClusterView } from "@kvorum/core";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { rememberMembers } from "../../src/cli/cluster/known-members.js";
import { HttpClient } from "../../src/rest-client/http-client.js";
import { FakeKvorum } from "./fake-kvorum.js";
import { runCli } from "./run-cli.js";

let fake: FakeKvorum;
let home: string;
let other: FakeKvorum;
/** Where no node listens any more. */
let down: string;
beforeEach(async () => {
  fake = await FakeKvorum.start();
  home = await mkdtemp(join(tmpdir(), "kvorum-home-"));
  other = await FakeKvorum.start();
  down = fake.url;
  const members = [fake, other].map(({ url }) => ({ http: url.slice("http://".length) }));
  for (const each of [fake, other]) each.documents.set("/v1/cluster", { cluster: "c1", members });
  rememberMembers({ HOME: home }, down, { cluster: "c1", members } as unknown as ClusterView);
  other.add("b", "k", "v");
  await fake.stop();
});
afterEach(async () => {
  await other.stop();
  await rm(home, { recursive: true });
});

function kvorum(args: readonly string[]) {
  return runCli(args, { env: { KVORUM_URL: down, HOME: home } });
}

test("a command asks another member of the same cluster, and says so", async () => {
  const { exit, out, err } = await kvorum(["get", "b", "k"]);
  expect([exit, out, err]).toEqual([0, "v", `${down} is not responding; trying ${other.url}\n`]);
  expect((await kvorum(["put", "b", "new", "v"])).exit).toBe(0);
  expect(other.value("b", "new")).toBe("v");
});

test("a command asks no node of another cluster, and none if the command is about one node", async () => {
  const args = ["get", "b", "k"];
  expect((await kvorum([...args, "--url", down])).err).toContain("Use --url for another address");
  expect((await kvorum([...args, "--local"])).exit).toBe(1);
  other.documents.set("/v1/cluster", { cluster: "c2", members: [] });
  expect((await kvorum(args)).exit).toBe(1);
});

test("a client searches again after it has found no member, and when the one that it found has gone", async () => {
  const third = await FakeKvorum.start();
  const found = [undefined, other.url, third.url];
  const http = new HttpClient(down, { findOther: () => Promise.resolve(found.shift()) });
  onTestFinished(() => (http.close(), third.stop()));
  const ask = () => http.send({ method: "GET", path: "/v1/buckets/b" });
  await expect(ask()).rejects.toThrow("no response");
  await Promise.all([ask(), ask()]);
  expect(http.url).toBe(other.url);
  await other.stop();
  await ask();
  expect(http.url).toBe(third.url);
});
