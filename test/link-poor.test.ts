// tier: more
/** Two real sites behind a line that is slow and breaks (I1060 to I1065). The long form has 16 kbit/s, a round trip of 1 s and a cut every 30 s. */
import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { SlowLine } from "../bench/src/slow-line.js";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

/** The short form runs the same line so many times faster. */
const SPEED = count(8, 1);
const PATIENCE_MS = 300_000;

const inviting = useCluster({ count: 1, prefix: "h" });
const calling = useCluster({ count: 1, prefix: "s" });

async function link(node: KvorumNode, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await kvorum(["link", ...args, "--url", node.http.url]);
  expect(code, stderr).toBe(0);
  return stdout.toString();
}

async function write({ http }: KvorumNode, name: string, keys: number, value: () => Buffer): Promise<string[]> {
  const paths = Array.from({ length: keys }, (_, at) => kv("b", `${name}${at}`));
  for (const path of paths) await http.put(path, value());
  return paths;
}

async function arrive({ http }: KvorumNode, paths: readonly string[]): Promise<void> {
  for (const path of paths) await until(path, async () => (await http.get(path)).status === 200, PATIENCE_MS);
}

it("all keys arrive, and a value that is too large waits for a better line", { timeout: 900_000 }, async () => {
  const hq = inviting().node(0);
  const shop = calling().node(0);
  const status = async () => (await shop.http.json<{ links }>("/v1/links")).links[0];
  using line = await SlowLine.to(hq.http.port);
  Object.assign(line, { bytesPerMs: 2 * SPEED, roundTripMs: 1_000 / SPEED, lifeMs: 30_000 / SPEED });
  const keys = count(20, 80);
  const down = await write(hq, "down", keys, () => randomBytes(1_000));
  const up = await write(shop, "up", keys, () => randomBytes(1_000));
  const token = (await link(hq, "invite", "shop", "--bucket", "b")).trim();
  // A busy machine may need more than a short connection for the greeting.
  await until("the link is added", () => link(shop, "add", "hq", "--merge", "--to", line.url, "--link-token", token));
  await arrive(shop, down);
  await arrive(hq, up);

  const large = await write(shop, "large", 1, () => randomBytes(300_000));
  await until("the large value is named", async () => (await status()).failedCount > 0, PATIENCE_MS);
  expect(await link(shop, "list")).toMatch(/large0.*300 kB.*too large/);
  await arrive(hq, await write(shop, "later", 5, () => randomBytes(1_000)));

  line.isOffline = true;
  line.cut();
  await until("the link is offline", async () => (await status()).state === "offline");
  await write(shop, "offline", 50, () => randomBytes(10));
  await shop.stop();
  await shop.start();
  // The cut may have taken the confirmation of the later keys.
  await until("51 to 56 unsent keys", async () => Math.abs((await status()).keysLeft - 53.5) < 3);
  expect(await link(shop, "list")).toMatch(/5\d keys to send/);

  Object.assign(line, { isOffline: false, bytesPerMs: Infinity, roundTripMs: 0, lifeMs: Infinity });
  await link(shop, "wait", "hq");
  await arrive(hq, large);
  expect(await status()).toMatchObject({ failedKeys: [], keysLeft: 0 });

  line.bytes = 0;
  await arrive(hq, await write(shop, "text", 1, () => Buffer.from("all work and no play ".repeat(25_000))));
  expect(line.bytes).toBeLessThan(50_000);
});
