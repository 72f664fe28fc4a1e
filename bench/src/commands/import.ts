/**
 * `npm run bench -- import [ROWS]`: `kvorum import` of the same records as JSON lines and as CSV, each into a fresh node, and `kvorum export` of
 * them. CSV runs again with a quarter of the rows, which shows whether the command's memory grows with its input.
 */
import { join } from "node:path";
import { whole } from "../arguments.js";
import { Cluster, KVORUM, runNode } from "../cluster.js";
import { timed, writeLines } from "../measure.js";
import { markdown, type Cells } from "../output.js";

const TELL_USAGE = `data:text/javascript,process.on("exit", () => console.error(JSON.stringify(process.resourceUsage())))`;

const count = whole("ROWS", process.argv[2] ?? "1000000");
const recordOf = (at: number) => ({
  id: `user${at}`,
  name: `Name ${at}`,
  city: "Porto, PT",
  email: `user${at}@example.org`,
});
const jsonLine = (at: number): string => JSON.stringify({ key: `user${at}`, value: recordOf(at) });
const csvLine = (at: number): string => Object.values(recordOf(at)).join().replace("Porto, PT", '"$&"');

const lines: Cells[] = [];
for (const [isCsv, rows] of [
  [false, count],
  [true, count],
  [true, Math.ceil(count / 4)],
] as const) {
  const cluster = await Cluster.start(1);
  const measure = async (command: string, ...args: string[]): Promise<string> => {
    const [seconds, { stdout, stderr }] = await timed(() =>
      runNode("--import", TELL_USAGE, KVORUM, ...args, "--url", cluster.url()),
    );
    const usage = JSON.parse(stderr.trimEnd().split("\n").at(-1) ?? "") as NodeJS.ResourceUsage;
    lines.push({
      ...{ command, rows, "rows a second": rows / seconds },
      "its µs a row": (usage.userCPUTime + usage.systemCPUTime) / rows,
      "its peak, MiB": usage.maxRSS / 1024,
    });
    return stdout;
  };
  const file = join(cluster.folder, "input");
  await (isCsv ? writeLines(file, rows, csvLine, "id,name,city,email\n") : writeLines(file, rows, jsonLine));
  const said = await measure(
    `import, ${isCsv ? "CSV" : "JSON lines"}`,
    "import",
    "b",
    file,
    "--json",
    ...(isCsv ? ["--key", "id"] : []),
  );
  const { stored } = JSON.parse(said) as { stored: number };
  if (stored !== rows) throw new Error(`${stored} of ${rows} keys were stored`);
  if (!isCsv) await measure("export, JSON lines", "export", "b");
  await cluster.stop();
}
console.log(markdown(lines));
