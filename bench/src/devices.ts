/** A process of embedded nodes, each of which calls a head office through a slow line. Arguments: folder, port, bucket, tokens. */
import { join } from "node:path";
import { open } from "kvorum";
import { SlowLine } from "./slow-line.js";

const [folder = "", port, bucket = "", ...tokens] = process.argv.slice(2);
// Each connection has the whole rate for itself.
const line = Object.assign(await SlowLine.to(Number(port)), { roundTripMs: 300, bytesPerMs: 16 });
const devices = [];
for (const [at, token] of tokens.entries()) {
  const links = { hq: { to: line.url, token, buckets: [bucket] } };
  devices.push(await open({ data: join(folder, `${at}`), partitions: 64, log: () => {}, links }));
}
await Promise.all(devices.map((device) => device.links.wait("hq")));
console.log("ready");
process.stdin.resume();
