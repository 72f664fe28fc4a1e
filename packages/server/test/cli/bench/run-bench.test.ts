/** `kvorum bench`: what it asks a cluster before the run, its report, and its messages when it cannot run. */
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { discover, prepareBucket, SetupError } from "../../../src/cli/bench/cluster-setup.js";
import { reportText, type BenchReport } from "../../../src/cli/bench/report.js";
import { runBench, type BenchOptions } from "../../../src/cli/bench/run-bench.js";

interface Request {
  readonly method: string;
  readonly path: string;
  readonly body: string;
}

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.closeAllConnections();
});

/** An HTTP server that gives the test's answers and records the requests. */
async function api(
  answer: (request: Request) => readonly [number, unknown],
): Promise<{ url: string; asked: Request[] }> {
  const asked: Request[] = [];
  const server = createServer((incoming, response) => {
    let body = "";
    incoming.on("data", (chunk: Buffer) => (body += chunk.toString()));
    incoming.on("end", () => {
      const request = { method: incoming.method ?? "", path: incoming.url ?? "", body };
      asked.push(request);
      const [status, document] = answer(request);
      response.writeHead(status, { "content-type": "application/json", connection: "close" });
      response.end(JSON.stringify(document));
    });
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen({ host: "127.0.0.1", port: 0 }, resolve));
  server.unref();
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

const member = (status: string, number: number): object => ({
  name: `n${number}`,
  address: `h:${number}1`,
  http: `h:${number}0`,
  status,
});

describe("discover", () => {
  test("returns the addresses of the members that are up", async () => {
    const { url } = await api(() => [200, { members: [member("up", 1), member("down", 2), member("up", 3)] }]);
    expect(await discover(url)).toEqual({ seeds: ["h:11", "h:31"], urls: ["http://h:10", "http://h:30"] });
  });

  test.each([
    [200, { members: [] }, "no member that is up"],
    [200, { nodes: 3 }, "sent an unexpected response"],
    [503, { title: "stopping" }, "responded with 503"],
  ])("explains in one line what is wrong with the answer %d %j", async (status, document, line) => {
    const { url } = await api(() => [status, document]);
    await expect(discover(url)).rejects.toThrow(line);
  });

  test("fails if the address cannot be reached", async () => {
    await expect(discover("http://127.0.0.1:1")).rejects.toThrow(SetupError);
  });
});

describe("prepareBucket", () => {
  test("switches the benchmark's own bucket to last-write-wins, and waits until every member has the setting", async () => {
    let looks = 0;
    const first = await api(() => [200, { conflicts: "lww" }]);
    const second = await api(() => [200, { conflicts: ++looks < 3 ? "siblings" : "lww" }]);
    expect(await prepareBucket("bench", [first.url, second.url])).toBe("lww");
    expect(first.asked[1]).toEqual({ method: "PUT", path: "/v1/buckets/bench", body: '{"conflicts":"lww"}' });
    expect(looks).toBe(3);
  });

  test("changes no setting of any other bucket, because it may hold a user's data", async () => {
    const { url, asked } = await api(() => [200, { conflicts: "siblings" }]);
    expect(await prepareBucket("orders", [url])).toBe("siblings");
    expect(asked.map(({ method }) => method)).toEqual(["GET"]);
  });
});

const options: BenchOptions = { workload: "a", records: 10, valueBytes: 8, concurrency: 1, seconds: 0.1 };

async function run(more: object): Promise<{ code: number; out: string[]; said: string[] }> {
  const out: string[] = [];
  const said: string[] = [];
  const output = { stdout: (line: string) => void out.push(line), stderr: (line: string) => void said.push(line) };
  const code = await runBench({ ...options, ...more } as BenchOptions, output);
  return { code, out, said };
}

describe("runBench", () => {
  test.each([
    [{ workload: "z" }, "workload"],
    [{ records: 0 }, "records"],
    [{ records: 1.5 }, "records"],
    [{ valueBytes: 2 ** 30 }, "value"],
    [{ concurrency: 0 }, "concurrency"],
    [{ seconds: 0 }, "duration"],
    [{ seconds: Infinity }, "duration"],
    [{ warmupSeconds: -1 }, "warm-up"],
  ])("refuses %j with exit code 2 and one line that names the option", async (more, word) => {
    const { code, out, said } = await run(more);
    expect([code, out, said.length]).toEqual([2, [], 1]);
    expect(said[0]).toContain(word);
  });

  test("ends with exit code 1 and one line if the cluster cannot be reached, over HTTP or the peer protocol", async () => {
    for (const more of [{ url: "http://127.0.0.1:1" }, { seeds: ["127.0.0.1:1"] }]) {
      const { code, out, said } = await run(more);
      expect([code, out, said.length]).toEqual([1, [], 1]);
    }
  });
});

describe("reportText", () => {
  const none = { count: 0, meanMs: 0, p50Ms: 0, p95Ms: 0, p99Ms: 0, p999Ms: 0, maxMs: 0 };
  const report: BenchReport = {
    workload: "c",
    bucket: "bench",
    conflicts: "lww",
    records: 10,
    valueBytes: 8,
    concurrency: 4,
    seconds: 2,
    ops: 4_000,
    opsPerSecond: 2_000,
    update: none,
    modify: none,
    errors: { timeout: 3 },
    firstError: "no answer within 5000 ms",
    read: { ...none, count: 4_000, p99Ms: 1.25 },
  };

  test("contains the workload, the conflict mode of the bucket, the speed and the errors", () => {
    const text = reportText(report);
    for (const part of [
      "workload c, 4 in flight",
      "last-write-wins",
      "2,000 ops/s",
      "1.25",
      "failed: 3 × timeout",
      "within 5000 ms",
    ]) {
      expect(text).toContain(part);
    }
    expect(text).not.toContain("update ");
  });

  test("says if the conflict mode is not known, and warns if the bucket keeps siblings", () => {
    expect(reportText({ ...report, conflicts: null })).toContain("not known here");
    expect(reportText({ ...report, conflicts: "siblings" })).toContain("keeps siblings");
  });
});
