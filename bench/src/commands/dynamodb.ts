/**
 * `npm run bench -- dynamodb`: DynamoDB's API over bare HTTP, at three members and at one process of dynalite, which keeps its items in memory.
 * The two take turns in short rounds. `PutItem` also runs at the null Dynamo,
 * which shows what HTTP, the copies and the flushes alone cost on this machine.
 */
import { createRequire } from "node:module";
import { parseArgs } from "node:util";
import { positive, whole } from "../arguments.js";
import { Child } from "../child.js";
import { Cluster } from "../cluster.js";
import { cpuMicros } from "../cpu-time.js";
import { IN_FLIGHT, repeat, timed } from "../measure.js";
import { median } from "../median.js";
import { goalText, machine, markdown } from "../output.js";
import { ratioOf, ratioText, type Ratio } from "../ratio.js";
import { freePorts } from "../ports.js";
import type { Goal } from "../summary.js";
import { startNullNodes } from "../systems/null.js";
import { putItemBody, TABLE, Table } from "../systems/table.js";

const text = (otherwise: string) => ({ type: "string", default: otherwise }) as const;
const { values: flags } = parseArgs({
  options: {
    rounds: text("7"),
    seconds: text("1"),
    warmup: text("15"),
    "value-size": text("1024"),
    check: { type: "boolean" },
  },
});
const rounds = whole("--rounds", flags.rounds);
const roundMs = 1_000 * positive("--seconds", flags.seconds);
/** Three processes on few cores take this long to compile the path of a request. */
const warmupMs = 1_000 * positive("--warmup", flags.warmup);
const note = "x".repeat(whole("--value-size", flags["value-size"]));

const ITEMS = 10_000;
const PAGE = 100;

const userOf = (n: number): string => `{"S":"user ${n % (ITEMS / PAGE)}"}`;
const keyOf = (n: number): string => `"user":${userOf(n)},"at":{"N":"${Math.floor(n / (ITEMS / PAGE))}"}`;
/**
 * The request for the item with a number, and what its answer must contain. The bodies are joined from texts, because `JSON.stringify` would take
 * the servers' processor time.
 */
const calls = {
  PutItem: { body: (n: number) => putItemBody(keyOf(n), note), expects: "{" },
  GetItem: { body: (n: number) => `{${TABLE},"Key":{${keyOf(n)}}}`, expects: '"note"' },
  UpdateItem: {
    body: (n: number) =>
      `{${TABLE},"Key":{${keyOf(n)}},"UpdateExpression":"ADD visits :one","ConditionExpression":"attribute_exists(note)",` +
      `"ExpressionAttributeValues":{":one":{"N":"1"}}}`,
    expects: "{",
  },
  Query: {
    body: (n: number) =>
      `{${TABLE},"KeyConditionExpression":"#user = :user","ExpressionAttributeNames":{"#user":"user"},` +
      `"ExpressionAttributeValues":{":user":${userOf(n)}}}`,
    expects: `"Count":${PAGE}`,
  },
};
type Call = keyof typeof calls;

interface Round {
  readonly perSecond: number;
  readonly serverMicros: number;
}

/** `other` is dynalite's. */
interface Pair {
  readonly own: Round;
  readonly other: Round;
}

class System {
  readonly #table: Table;

  constructor(
    ports: readonly number[],
    private readonly pids: readonly number[],
  ) {
    this.#table = new Table(ports);
  }

  async fill(): Promise<void> {
    await this.#table.create();
    await repeat(ITEMS, (n) => this.#table.send("PutItem", calls.PutItem.body(n)));
  }

  async run(call: Call, durationMs: number): Promise<Round> {
    const { body, expects } = calls[call];
    const first = this.#table.sent;
    const before = cpuMicros(this.pids);
    const endMs = performance.now() + durationMs;
    const caller = async (): Promise<void> => {
      while (performance.now() < endMs) {
        const answer = await this.#table.send(call, body(this.#table.sent % ITEMS));
        if (!answer.includes(expects)) throw new Error(`${call} answered without ${expects}`);
      }
    };
    const [seconds] = await timed(() => Promise.all(Array.from({ length: IN_FLIGHT }, caller)));
    const count = this.#table.sent - first;
    return { perSecond: count / seconds, serverMicros: ((cpuMicros(this.pids) ?? NaN) - (before ?? NaN)) / count };
  }
}

const cluster = await Cluster.start(3, { hasDynamodb: true });
const port = await freePorts(1);
const script = createRequire(import.meta.url).resolve("dynalite/cli.js");
const { pid } = Child.run("dynalite", process.execPath, [script, "--host", "127.0.0.1", "--port", `${port}`]);
const kvorum = new System(cluster.dynamodbPorts, cluster.pids);
const dynalite = new System([port], [pid]);
for (const system of [kvorum, dynalite]) await system.fill();
const nullNodes = await startNullNodes(true, 3, note.length);
const bare = new System(nullNodes.httpPorts, nullNodes.servers.pids);

const lines = [];
const goals: Goal[] = [];
for (const call of Object.keys(calls) as Call[]) {
  const hasNull = call === "PutItem";
  for (const system of [kvorum, dynalite, ...(hasNull ? [bare] : [])]) await system.run(call, warmupMs);
  const pairs = [];
  const nullPairs = [];
  for (let round = 0; round < rounds; round++) {
    const own = await kvorum.run(call, roundMs);
    const get = call === "Query" ? await kvorum.run("GetItem", roundMs) : own;
    const other = await dynalite.run(call, roundMs);
    pairs.push({ own, get, other });
    if (hasNull) nullPairs.push({ own: await bare.run(call, roundMs), other });
  }
  const multiple = multipleOf(pairs).mean;
  lines.push(lineOf(call === "Query" ? `\`Query\` of ${PAGE} items` : `\`${call}\``, pairs));
  if (hasNull) lines.push(lineOf(`\`${call}\` on the baseline`, nullPairs));
  if (call === "Query") {
    const gets = median(pairs.map(({ own, get }) => get.perSecond / own.perSecond));
    goals.push({ what: `GetItems in the time of one Query of ${PAGE}`, wanted: 10, reached: gets, met: gets <= 10 });
  } else if (call === "GetItem") {
    goals.push({ what: `${call}, as a multiple of dynalite's`, wanted: 1, reached: multiple, met: multiple >= 1 });
  }
}
const method = `${ITEMS.toLocaleString("en")} items with a text of ${note.length.toLocaleString("en")} bytes, ${IN_FLIGHT} in flight`;
console.log(
  `${method}, medians of ${rounds} rounds of ${roundMs / 1_000} s. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.\n`,
);
console.log(markdown(lines));
for (const goal of goals) console.error(goalText(goal));
if (flags.check && !goals.every(({ met }) => met)) process.exitCode = 1;

function multipleOf(pairs: readonly Pair[]): Ratio {
  return ratioOf(
    pairs.map(({ own }) => own.perSecond),
    pairs.map(({ other }) => other.perSecond),
  );
}

function lineOf(request: string, pairs: readonly Pair[]): Record<string, string | number> {
  return {
    request,
    "ops/s": median(pairs.map(({ own }) => own.perSecond)),
    "dynalite, ops/s": median(pairs.map(({ other }) => other.perSecond)),
    "relative to dynalite": ratioText(multipleOf(pairs)),
    "server CPU, µs": median(pairs.map(({ own }) => own.serverMicros)),
    "dynalite CPU, µs": median(pairs.map(({ other }) => other.serverMicros)),
  };
}
