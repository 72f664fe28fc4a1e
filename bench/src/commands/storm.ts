/** `npm run bench -- storm`: thousands of callers connect to three fresh members at once, and send their next request as soon as they have a response. */
import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, connect, KvorumError, type Kvorum } from "@kvorum/client";
import { oneOf, positive, subcommandFlags, whole } from "../arguments.js";
import { Cluster, KVORUM } from "../cluster.js";
import { startHealthChecks } from "../health-checks.js";
import { markdown, type Cells } from "../output.js";
import { BareCaller } from "../systems/bare-caller.js";
import { putItemBody, Table } from "../systems/table.js";

const LOADS = ["put", "get", "patch", "scan", "dynamodb", "tls", "reconnect", "client", "websocket"] as const;
type Load = (typeof LOADS)[number];

const flags = subcommandFlags(
  `usage: npm run bench -- storm [--loads put] [--connections 2000] [--seconds 8] [--before CHECKOUT]
  --loads   any of ${LOADS.join()}
            tls and reconnect send puts, the latter each on a new connection; client and websocket use @kvorum/client`,
  { loads: "put", connections: "2000", seconds: "8", before: "" },
  [],
);
const loads = flags.loads.split(",").map((name) => oneOf("--loads", name, LOADS));
const connections = whole("--connections", flags.connections);
const durationMs = 1_000 * positive("--seconds", flags.seconds);

const OPENING_MS = 300;
const TIMEOUT_MS = 500;
/** A request counts as unanswered after this time. */
const PATIENCE_MS = 8_000;
const KEYS = 20_000;
const VALUE = "x".repeat(1_024);
const anyKey = (): string => `k${Math.floor(Math.random() * KEYS)}`;

type Result = "served" | "refused" | "timed out" | "failed";
interface Caller {
  ask(): Promise<Result>;
  close(): void;
}

function request(line: string, headers = "", body = ""): string {
  return `${line} HTTP/1.1\r\nHost: 127.0.0.1\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;
}

function requestOf(load: Load, headers: string): string {
  const key = `/v1/kv/storm/${anyKey()}?timeout=${TIMEOUT_MS}`;
  if (load === "get") return request(`GET ${key}`);
  if (load === "scan") return request(`GET /v1/kv/storm?limit=10&timeout=${TIMEOUT_MS}`);
  if (load === "patch")
    return request(`PATCH ${key}`, "Content-Type: application/merge-patch+json\r\n", `{"note":"${VALUE}"}`);
  if (load !== "dynamodb") return request(`PUT ${key}`, headers, VALUE);
  const target = `X-Amz-Target: DynamoDB_20120810.PutItem\r\nAmz-Sdk-Invocation-Id: ${randomUUID()}\r\n`;
  const item = putItemBody(`"user":{"S":"${anyKey()}"},"at":{"N":"0"}`, VALUE);
  return request("POST /", `${target}Content-Type: application/x-amz-json-1.0\r\n`, item);
}

/** DynamoDB's API throttles with 400. */
function resultOf(status: number, load: Load): Result {
  if (status === 503 || (status === 400 && load === "dynamodb")) return "refused";
  if (status === 504) return "timed out";
  return (status >= 200 && status < 300) || status === 404 ? "served" : "failed";
}

/** `seeds`: addresses of the peer port, or one URL. */
function typedCaller(seeds: readonly string[]): Caller {
  const value = Buffer.from(VALUE);
  let client: Kvorum | undefined;
  return {
    async ask() {
      try {
        client ??= await connect(seeds);
        await client.bucket("storm", { codec: bytes() }).put(anyKey(), value, { timeout: TIMEOUT_MS });
        return "served";
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        return error.code === "overloaded" ? "refused" : error.code === "timeout" ? "timed out" : "failed";
      }
    },
    close: () => void client?.close(),
  };
}

async function storm(load: Load, program: string): Promise<Cells> {
  let declaredDown = 0;
  const onLog = (text: string): void => void (declaredDown += text.split(" member down ").length - 1);
  const isSecure = load === "tls";
  const hasDynamodb = load === "dynamodb";
  const cluster = await Cluster.start(3, { program, isSecure, hasDynamodb, onLog });
  if (load === "dynamodb") await new Table(cluster.dynamodbPorts).create();
  const { token } = cluster.credentials();
  const authorization = token === undefined ? "" : `Authorization: Bearer ${token}\r\n`;
  const ports = load === "dynamodb" ? cluster.dynamodbPorts : cluster.urls.map((url) => Number(new URL(url).port));
  const bareCaller = (number: number): BareCaller => new BareCaller(ports[number % 3] as number, isSecure);
  const callerOf = (number: number): Caller => {
    if (load === "client") return typedCaller(cluster.seeds);
    if (load === "websocket") return typedCaller([cluster.urls[number % 3] as string]);
    const caller = bareCaller(number);
    const ask = async (): Promise<Result> => {
      const status = await caller.send(requestOf(load, authorization));
      if (load === "reconnect") caller.close();
      return resultOf(status, load);
    };
    return { ask, close: () => caller.close() };
  };

  const path = load === "dynamodb" ? "/" : "/health/ready";
  const longestCheckMs = await startHealthChecks({
    ports,
    isSecure,
    request: request(`GET ${path}`),
    patienceMs: PATIENCE_MS,
  });
  const endMs = performance.now() + durationMs;
  const counts = { served: 0, refused: 0, "timed out": 0, failed: 0, unanswered: 0 };
  const times: number[] = [];
  /** When each request was sent that still waits for its response. */
  const open = new Map<Caller, number>();
  const call = async (caller: Caller): Promise<void> => {
    while (performance.now() < endMs) {
      const sentMs = performance.now();
      open.set(caller, sentMs);
      const result = await caller.ask();
      if (!open.delete(caller)) return;
      const ms = performance.now() - sentMs;
      times.push(ms);
      counts[ms > PATIENCE_MS ? "unanswered" : result]++;
      // A call that fails without any I/O must not stop the event loop.
      if (ms < 1) await sleep(1);
    }
  };

  // A client of the peer port has a connection to each member.
  const callers = Array.from({ length: load === "client" ? connections / 3 : connections }, (_, n) => callerOf(n));
  const running = callers.map((caller, n) => sleep((n * OPENING_MS) / callers.length).then(() => call(caller)));
  await Promise.race([Promise.all(running), sleep(durationMs + PATIENCE_MS)]);
  for (const sentMs of open.values()) times.push(performance.now() - sentMs);
  counts.unanswered += open.size;
  open.clear();
  for (const caller of callers) caller.close();
  const checkMs = await longestCheckMs();

  await cluster.stop(cluster.names, "SIGKILL");
  times.sort((a, b) => a - b);
  const within = (share: number): number => Math.round(times[Math.ceil(times.length * share) - 1] ?? NaN);
  return {
    ...counts,
    "median, ms": within(0.5),
    "p99, ms": within(0.99),
    "longest, ms": within(1),
    "longest health check, ms": Math.round(checkMs),
    "declared down": declaredDown,
  };
}

const programs = {
  ...(flags.before !== "" && { other: resolve(flags.before, "packages/server/bin/kvorum.js") }),
  this: KVORUM,
};
const lines: Cells[] = [];
for (const load of loads)
  for (const [checkout, program] of Object.entries(programs)) {
    lines.push({ load, checkout, ...(await storm(load, program)) });
    console.error(JSON.stringify(lines.at(-1)));
  }
console.log(markdown(lines));
