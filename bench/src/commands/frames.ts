/** `npm run bench -- frames`: how many frames the nodes send for one request, by the size of the cluster. The simulator counts them exactly. */
import { writeFile } from "node:fs/promises";
import { createPrimitives } from "@kvorum/client/internal";
import { countFrames, type CountedRequest } from "@kvorum/simulator";
import { subcommandFlags, wholes } from "../arguments.js";
import { markdown } from "../output.js";
import { linePlot } from "../plot.js";

const flags = subcommandFlags(
  `usage: npm run bench -- frames [--members 3,9,27] [--plot FILE.svg]`,
  { members: "3,9,27", plot: "" },
  [],
);
const titles: Readonly<Record<CountedRequest, string>> = {
  get: "get",
  put: "put",
  "watched put": "put, with watchers of other keys",
  patch: "patch",
  find: "find, a page of 20",
  ticks: "background, per write",
};

const sizes = wholes("--members", flags.members).sort((a, b) => a - b);
const primitives = await createPrimitives();
const counts: Record<CountedRequest, number>[] = [];
for (const members of sizes) counts.push(await countFrames(primitives, members));
const series = Object.entries(titles).map(([request, title]) => ({
  title,
  values: counts.map((each) => each[request as CountedRequest]),
}));

const lines = series.map(({ title, values }) => ({
  request: title,
  ...Object.fromEntries(values.map((value, at) => [`${sizes[at]} nodes`, value.toFixed(1)])),
}));
console.log(markdown(lines));
if (flags.plot !== "")
  await writeFile(flags.plot, linePlot({ x: "nodes", y: "messages for one request" }, sizes, series));
