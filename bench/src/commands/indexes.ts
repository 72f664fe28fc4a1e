/** `npm run bench -- indexes`: adding an index to a large bucket, and what searches and updates cost. */
import { oneOf, positive, subcommandFlags, whole } from "../arguments.js";
import { goalText, machine } from "../output.js";
import type { Goal } from "../summary.js";
import { measureBuild } from "./indexes-build.js";
import { measureCost } from "./indexes-cost.js";

const USAGE = `usage: npm run bench -- indexes [--parts build,cost] [--members 3] [--check]
  build: [--documents 500000] [--memory 512mb]
  cost:  [--records 10000] [--reads 2000] [--rounds 7] [--seconds 2] [--warmup 10]
A wrong result ends the run. With --check, a missed goal gives exit code 1.`;

const flags = subcommandFlags(
  USAGE,
  {
    parts: "build,cost",
    members: "3",
    documents: "500000",
    memory: "512mb",
    records: "10000",
    reads: "2000",
    rounds: "7",
    seconds: "2",
    warmup: "10",
  },
  ["check"],
);
const parts = flags.parts.split(",").map((part) => oneOf("--parts", part.trim(), ["build", "cost"]));
const members = whole("--members", flags.members);
const build = { members, documents: whole("--documents", flags.documents), memory: flags.memory };
const cost = {
  members,
  records: whole("--records", flags.records),
  reads: whole("--reads", flags.reads),
  rounds: whole("--rounds", flags.rounds),
  roundMs: 1_000 * positive("--seconds", flags.seconds),
  warmupMs: 1_000 * positive("--warmup", flags.warmup),
};

console.log(`Documents of 1 KB, --members ${members}. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.`);
const goals: Goal[] = [];
if (parts.includes("build")) goals.push(...(await measureBuild(build)));
if (parts.includes("cost")) goals.push(...(await measureCost(cost)));
for (const goal of goals) console.error(goalText(goal));
if (flags.check && !goals.every(({ met }) => met)) process.exitCode = 1;
