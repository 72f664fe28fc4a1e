/** `npm run bench`: compares Kvorum with the null Dynamo and other stores, with the same load generator and in the same run. */
import { parseArguments } from "../arguments.js";
import { goalText, loadText, machine, matrixText, save } from "../output.js";
import { runRounds, type Round } from "../rounds.js";
import { goalsOf, linesOf } from "../summary.js";
import { startBareHttp } from "../systems/bare-http.js";
import { startKvorum } from "../systems/kvorum.js";
import { startNull } from "../systems/null.js";
import { hasLibrary, isInstalled, startPeer, type Peer } from "../systems/peer.js";
import { peers } from "../systems/peers.js";
import type { System } from "../systems/system.js";

const args = parseArguments(process.argv.slice(2));
const systems = await startAll(args.peers === false ? [] : readyPeers());
const rounds: Round[] = [];
// Progress goes to stderr, because the table on stdout is data.
for await (const round of runRounds(systems, args)) {
  const { system, point, opsPerSecond, errors, firstError } = round;
  rounds.push(round);
  console.error(`${point.row}, ${loadText(point)}, ${system}: ${Math.round(opsPerSecond)} ops/s`);
  if (firstError === null) continue;
  console.error(`  failed: ${JSON.stringify(errors)}, the first: ${firstError}; the servers said last:`);
  console.error(systems.find(({ name }) => name === system)?.servers.lastWords);
}

const date = new Date().toISOString();
const lines = linesOf(rounds, args);
const goals = args.members === 3 ? goalsOf(lines) : [];
const about = systems.map((system) => `${system.name}: ${system.about}`);
console.log(
  [matrixText(lines, args, date), "", ...[...about, ...goals.map(goalText)].map((text) => `- ${text}`)].join("\n"),
);

const workloads = [...new Set(lines.map(({ workload }) => workload))];
const document = { date, machine, arguments: { ...args, workloads }, about, lines, goals, rounds };
await save(args.out, `${date.slice(0, 19)}.json`, `${JSON.stringify(document, undefined, 2)}\n`);
if (args.check && goals.some((goal) => !goal.met)) process.exitCode = 1;

function readyPeers(): readonly Peer[] {
  for (const { name, program } of peers.filter((peer) => !isInstalled(peer))) {
    console.error(`${name} is left out: there is no ${program} on the PATH`);
  }
  const installed = peers.filter(isInstalled);
  const missing = installed.filter((peer) => !hasLibrary(peer));
  if (missing.length > 0) {
    console.error(`To measure ${missing.map(({ name }) => name).join(" and ")}, install the clients first:`);
    console.error(`  npm install --no-save ${missing.map(({ library }) => library).join(" ")}`);
    if (args.peers === true) process.exit(1);
  }
  return installed.filter(hasLibrary);
}

async function startAll(others: readonly Peer[]): Promise<readonly System[]> {
  const started: System[] = [];
  const wants = (name: string): boolean => args.systems.some((each) => each === name);
  if (wants("null")) started.push(await startNull(true, args));
  if (wants("null-memory")) started.push(await startNull(false, args));
  if (wants("kvorum") || wants("kvorum-http"))
    started.push(...(await startKvorum(args)).filter(({ name }) => wants(name)));
  if (wants("bare-http")) started.push(await startBareHttp(args));
  for (const peer of others) started.push(await startPeer(peer, args));
  return started;
}
