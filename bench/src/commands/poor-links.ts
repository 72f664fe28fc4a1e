/**
 * `npm run bench -- poor-links`: the bytes that a poor connection carries for each changed byte, and with `--devices`, how
 * soon a change reaches a fast site beside that many slow ones.
 */
import { randomBytes, randomInt } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { bytes, type Kvorum } from "@kvorum/client";
import type { LinkStatus } from "@kvorum/core";
import { whole } from "../arguments.js";
import { Child, scratchFolder } from "../child.js";
import { Cluster } from "../cluster.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";
import { SlowLine } from "../slow-line.js";
import { lookUntil } from "../until.js";

const POOR = { bytesPerMs: 2, roundTripMs: 1_000, lifeMs: 30_000 };
const PATIENCE = { deadlineMs: 30 * 60_000, pauseMs: 5, pauseMsMax: 5 };
const DEVICES = fileURLToPath(new URL("../devices.js", import.meta.url));
const DEVICES_OF_PROCESS = 50;
const CHANGES = 20;

const workloads: Record<string, () => Uint8Array> = {
  "sales as JSON": () => {
    const item = (): object => ({ sku: `sku-${randomInt(1e5)}`, count: randomInt(1, 5), cents: randomInt(1e4) });
    return Buffer.from(
      JSON.stringify({ at: new Date(), till: "till-7", paid: "card", items: [item(), item(), item()] }),
    );
  },
  "100 random bytes": () => randomBytes(100),
  "1 kB of random bytes": () => randomBytes(1_000),
  "20 kB of random bytes": () => randomBytes(20_000),
};

const { values: flags } = parseArgs({
  options: { kilobytes: { type: "string", default: "100" }, devices: { type: "string" } },
});
const hq = await Cluster.start(1);
const shop = await Cluster.start(1);
const atHq = await hq.connect();
const atShop = await shop.connect();

if (flags.devices === undefined) {
  const each = 1_000 * whole("--kilobytes", flags.kilobytes);
  const rows = Object.entries(workloads).map(([what, make], at) => traffic(`b${at}`, what, make, each));
  console.log(markdown(await Promise.all(rows)));
  console.log(`\n16 kbit/s, a round trip of 1 s, a cut every 30 s; ${each / 1_000} kB of keys and values each way`);
} else {
  const count = whole("--devices", flags.devices);
  await call("shared", hq.url());
  const alone = await arrivals("alone");
  const tokens: string[] = [];
  for (let at = 0; at < count; at++) tokens.push(await invite(`device${at}`, "shared"));
  while (tokens.length > 0) {
    const args = [scratchFolder(), `${hq.basePort}`, "shared", ...tokens.splice(0, DEVICES_OF_PROCESS)];
    await Child.start("devices", DEVICES, args, PATIENCE.deadlineMs);
  }
  console.log(markdown([alone, await arrivals(`beside ${count} devices`)]));
  console.log(`\nEach device gets each change, at 128 kbit/s; ${machine.cpus} × ${machine.model}`);
}

/** Counts the bytes of both directions, from the first call until both sites know that they are in sync. */
async function traffic(bucket: string, what: string, make: () => Uint8Array, each: number) {
  let changed = 0;
  for (const [at, site] of [atHq, atShop].entries())
    for (let count = 0; changed < (at + 1) * each; count++)
      changed += await put(site, bucket, `${at}/${count}`, make());
  const line = Object.assign(await SlowLine.to(hq.basePort), POOR);
  const startMs = performance.now();
  await call(bucket, line.url);
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
  return { values: what, seconds, "bytes on the wire for each changed byte": (line.bytes / changed).toFixed(2) };
}

async function arrivals(what: string) {
  const times: number[] = [];
  for (let at = 0; at < CHANGES; at++) {
    const key = `${what} ${at}`;
    const startMs = performance.now();
    await put(atHq, "shared", key, randomBytes(1_000));
    await lookUntil(key, () => atShop.bucket("shared", { codec: bytes() }).get(key), PATIENCE);
    times.push(performance.now() - startMs);
    await pause(1_000);
  }
  return {
    "a change reaches a fast site": what,
    "median, ms": median(times).toFixed(0),
    "longest, ms": Math.max(...times).toFixed(0),
  };
}

/** Returns the changed bytes. */
async function put(site: Kvorum, bucket: string, key: string, value: Uint8Array): Promise<number> {
  await site.bucket(bucket, { codec: bytes() }).put(key, value);
  return key.length + value.length;
}

/** Links the shop's bucket, and waits until it is in sync. */
async function call(bucket: string, to: string): Promise<void> {
  await putLink(shop, bucket, { to, token: await invite(bucket, bucket), merge: true });
  const isSynced = async (): Promise<boolean> =>
    (await shop.json<{ links: LinkStatus[] }>("n1", "/v1/links")).links.some(
      ({ name, syncedAt }) => name === bucket && syncedAt !== null,
    );
  await lookUntil(`the link ${bucket}`, isSynced, { ...PATIENCE, pauseMsMax: 500 });
}

async function invite(name: string, bucket: string): Promise<string> {
  return (await putLink(hq, name, { buckets: [bucket] })).token;
}

async function putLink(site: Cluster, name: string, body: object): Promise<{ token: string }> {
  const request = { method: "PUT", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`${site.url()}/v1/links/${name}`, request);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as { token: string };
}
