/**
 * `npm run bench -- history [ROUNDS [KEYS]]`: the processor time of a put that replaces a value, with and without the history of overwritten values
 * (decision 56), on one node in this process. With 5,000 keys each is overwritten all the time, and few of its values are kept; with 20,000 and
 * 8 rounds all are.
 */
import { bytes, open } from "kvorum";
import { whole } from "../arguments.js";
import { scratchFolder } from "../child.js";
import { repeat } from "../measure.js";
import { median } from "../median.js";
import { markdown } from "../output.js";

const PUTS = 20_000;
const rounds = whole("ROUNDS", process.argv[2] ?? "8");
const keys = whole("KEYS", process.argv[3] ?? "5000");
const value = new Uint8Array(1_024).fill(7);

const settings = [];
for (const [conflicts, lwwHistory] of [
  ["siblings", "24h"],
  ["lww", "0"],
  ["lww", "24h"],
] as const) {
  const node = await open({ data: scratchFolder(), lwwHistory });
  await node.configure("b", { conflicts });
  const bucket = node.bucket("b", { codec: bytes() });
  const puts = (count: number): Promise<void> => repeat(count, (at) => bucket.put(`k${at % keys}`, value));
  await puts(keys);
  settings.push({ name: `${conflicts}, --lww-history ${lwwHistory}`, node, puts, costs: [] as number[] });
}
// In turns, so that all settings meet the same machine.
for (let round = 0; round < rounds; round++) {
  for (const { puts, costs } of settings) {
    const before = process.cpuUsage();
    await puts(PUTS);
    const { user, system } = process.cpuUsage(before);
    costs.push((user + system) / PUTS);
  }
}
console.log(markdown(settings.map(({ name, costs }) => ({ bucket: name, "µs a put": median(costs).toFixed(1) }))));
for (const { node } of settings) await node.close();
