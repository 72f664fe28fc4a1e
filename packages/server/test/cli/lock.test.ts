// tier: more
/** `lock` outlasts its node, and no program of its command outlasts the lock. */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { httpLockKeys } from "../../src/cli/locks/http-lock-keys.js";
import { KvorumApi } from "../../src/rest-client/api.js";
import { HttpClient } from "../../src/rest-client/http-client.js";
import { FakeKvorum, problem } from "./fake-kvorum.js";
import { CliProcess } from "./run-cli.js";

const until = (isSo: () => boolean) => vi.waitUntil(isSo, { timeout: 30_000, interval: 10 });

/** Two members, each of which grants every lock. */
async function members(onRelease = (): void => {}): Promise<[FakeKvorum, FakeKvorum]> {
  const fakes = await Promise.all([FakeKvorum.start(), FakeKvorum.start()]);
  for (const fake of fakes) {
    onTestFinished(() => fake.stop());
    fake.config = { consistency: "consistent" };
    fake.documents.set("/v1/cluster", {
      cluster: "c1",
      members: fakes.map(({ url }) => ({ http: new URL(url).host })),
    });
    fake.fault = ({ method }, response) => {
      if (method === "GET") return false;
      if (method === "DELETE") onRelease();
      response.writeHead(204, { etag: '"1"' }).end();
      return true;
    };
  }
  return fakes;
}

test("with --url, it goes on through another member when its node has gone", async () => {
  const [first, second] = await members();
  const holder = new CliProcess(["lock", "job", "--url", first.url, "--ttl", "1h"]);
  await until(() => holder.out === "1\n");
  await first.stop();
  holder.signals.send();
  expect((await holder.done).err).toBe(`${first.url} is not responding; trying ${second.url}\n`);
  expect(second.seen.at(-1)?.method).toBe("DELETE");
});

test("says who can create the bucket of locks, if its token cannot", async () => {
  const [fake] = await members();
  fake.config = {};
  fake.fault = ({ method }, response) => {
    if (method === "PUT") problem(response, 403, "forbidden", "no right");
    return method === "PUT";
  };
  const { exit, err } = await new CliProcess(["lock", "job", "--url", fake.url]).done;
  expect([exit, err]).toEqual([1, expect.stringContaining("`kvorum bucket _locks --consistent`")]);
});

test("names the bucket of locks, if its token has no right on it", async () => {
  const [fake] = await members();
  fake.fault = (_, response) => {
    problem(response, 403, "forbidden", "no right");
    return true;
  };
  const { exit, err } = await new CliProcess(["lock", "job", "--url", fake.url]).done;
  expect([exit, err]).toEqual([1, expect.stringContaining("read and write on the bucket _locks")]);
});

test("after a renewal that a node leaves unanswered, another member is asked", async () => {
  const [first, second] = await members();
  first.fault = ({ method }) => method === "PUT";
  const http = new HttpClient(first.url, { findOther: () => Promise.resolve(second.url) });
  onTestFinished(() => http.close());
  const keys = await httpLockKeys(new KvorumApi(http), "_locks", new AbortController().signal);
  await expect(keys.put("job", "me", { ifVersion: "1", ttl: 1, timeout: 10 })).rejects.toThrow("silent");
  expect(http.url).toBe(second.url);
});

test("a renewal that a stopping node refuses goes to another member", async () => {
  const [first, second] = await members();
  first.fault = ({ method }, response) => {
    if (method === "PUT") problem(response, 503, "stopping", "this node is stopping; ask another one");
    return method === "PUT";
  };
  const http = new HttpClient(first.url, { findOther: () => Promise.resolve(second.url) });
  onTestFinished(() => http.close());
  const keys = await httpLockKeys(new KvorumApi(http), "_locks", new AbortController().signal);
  expect(await keys.put("job", "me", { ifVersion: "1", ttl: 1 })).toBe("1");
  expect(http.url).toBe(second.url);
});

test("makes a bucket that was deleted meanwhile consistent again, before it takes a lock in it", async () => {
  const [fake] = await members();
  const http = new HttpClient(fake.url);
  onTestFinished(() => http.close());
  const keys = await httpLockKeys(new KvorumApi(http), "_locks", new AbortController().signal);
  fake.config = {};
  const written: string[] = [];
  fake.fault = ({ method, url }, response) => {
    if (method !== "PUT") return false;
    written.push(url);
    if (url.startsWith("/v1/buckets/")) response.writeHead(200).end("{}");
    else response.writeHead(204, { etag: '"1"' }).end();
    return true;
  };
  await keys.put("job", "me", { ifVersion: undefined, ttl: 1 });
  expect(written).toEqual(["/v1/buckets/_locks", "/v1/kv/_locks/job"]);
});

test("a signal reaches the programs of a script, and the lock is held until they have ended", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-lock-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const has = (name: string): boolean => existsSync(join(folder, name));
  let hadEnded = false;
  const [{ url }] = await members(() => (hadEnded = has("ended")));
  const work = `trap "sleep 0.1; touch ended; exit" TERM; touch begun; while [ -e begun ]; do sleep 0.05; done`;
  const script = `cd "$0"; sh -c '${work}' 2>/dev/null; true`;
  const holder = new CliProcess(["lock", "job", "--url", url, "--", "sh", "-c", script, folder], {
    env: { PATH: process.env["PATH"] ?? "" },
  });
  await until(() => has("begun"));
  holder.signals.send();
  expect([(await holder.done).exit, hadEnded]).toEqual([143, true]);
});

test("a second signal kills a command that ignores the first, and does not leave it running without the lock", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvorum-lock-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const [fake] = await members();
  const script = `cd "$0"; trap "" TERM; touch begun; while [ -e begun ]; do sleep 0.05; done`;
  const holder = new CliProcess(["lock", "job", "--url", fake.url, "--", "sh", "-c", script, folder], {
    env: { PATH: process.env["PATH"] ?? "" },
  });
  await until(() => existsSync(join(folder, "begun")));
  holder.signals.send();
  holder.signals.send();
  expect(holder.signals.exits).toEqual([]);
  expect([(await holder.done).exit, fake.seen.at(-1)?.method]).toEqual([137, "DELETE"]);
});

test("says that a program is not found, and releases the lock", async () => {
  const [fake] = await members();
  const { exit, err } = await new CliProcess(["lock", "job", "--url", fake.url, "--", "echo hello"]).done;
  expect([exit, fake.seen.at(-1)?.method]).toEqual([127, "DELETE"]);
  expect(err).toContain("cannot run echo hello: there is no such program");
  const folder = await new CliProcess(["lock", "job", "--url", fake.url, "--", import.meta.dirname]).done;
  expect([folder.exit, fake.seen.at(-1)?.method]).toEqual([126, "DELETE"]);
});

test.each(["/v1/cluster", "/v1/buckets/_locks", "/v1/kv/_locks/job"])(
  "a signal ends the wait for a node that does not answer %s",
  async (path) => {
    const [fake] = await members();
    fake.fault = ({ url }) => url === path;
    const waiter = new CliProcess(["lock", "job", "--url", fake.url]);
    await until(() => fake.seen.some(({ url }) => url === path));
    waiter.signals.send();
    const { exit, err } = await waiter.done;
    expect([exit, err]).toEqual([1, "kvorum lock: stopped while waiting for the lock\n"]);
  },
);

test.each(["/v1/cluster", "/v1/buckets/_locks", "/v1/kv/_locks/job"])(
  "--wait ends the wait for a node that does not answer %s, and does not blame a holder",
  async (path) => {
    const [fake] = await members();
    fake.fault = ({ url }) => url === path;
    const { exit, out } = await new CliProcess(["lock", "job", "--url", fake.url, "--wait", "10ms", "--json"]).done;
    expect([exit, JSON.parse(out)]).toMatchObject([
      1,
      { type: "urn:kvorum:unreachable", detail: expect.stringContaining("--wait") },
    ]);
  },
);

test.each([
  [401, { isPassing: false, isFinal: true }],
  [403, { isPassing: false, isFinal: true }],
  [502, { isPassing: true, isFinal: false }],
  [504, { isPassing: true, isFinal: false }],
  [507, { isPassing: false, isFinal: false }],
])("whether waiters and holders go on after the status %d", async (status, judged) => {
  const [fake] = await members();
  const http = new HttpClient(fake.url);
  onTestFinished(() => http.close());
  const keys = await httpLockKeys(new KvorumApi(http), "_locks", new AbortController().signal);
  fake.fault = (_, response) => Boolean(response.writeHead(status).end());
  const error = await keys.get("job").catch((refusal: unknown) => refusal);
  expect({ isPassing: keys.isPassing(error), isFinal: keys.isFinal(error) }).toEqual(judged);
});
