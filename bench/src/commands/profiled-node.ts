/** Started like `kvorum start`: a node from the unbundled modules of the checkout `PROFILED`. One signal starts its profiler, and the next one saves the profile. */
import { renameSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { join } from "node:path";

const file = `${process.argv[process.argv.indexOf("--data") + 1]}.profile`;
const session = new Session();
session.connect();
await session.post("Profiler.enable");
let isOn = false;
async function toggle(): Promise<void> {
  isOn = !isOn;
  if (isOn) return session.post("Profiler.start");
  writeFileSync(`${file}.new`, JSON.stringify((await session.post("Profiler.stop")).profile));
  renameSync(`${file}.new`, file);
}
process.on("SIGWINCH", () => void toggle());
const entry = join(process.env["PROFILED"] ?? "", "packages/server/dist/cli/main.js");
await ((await import(entry)) as { main(argv: string[]): Promise<void> }).main(process.argv);
