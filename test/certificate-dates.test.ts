// tier: short
/** A certificate that is valid by its holder's clock only. TLS itself keeps the machine's time. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { Clocks } from "./support/clocks.js";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";

const AHEAD_MS = 2 * 3_600_000;
const clocks = new Clocks();
afterAll(() => clocks.destroy());
const cluster = useCluster({ count: 1, flags: ["--auth"], isSecure: true });

test("a command and a client are told that their certificate is not yet valid", async () => {
  const n1 = cluster().node(0);
  const dir = join(cluster().folder, "certs");
  const env = clocks.env("shop");
  clocks.prepare("shop", AHEAD_MS);
  expect(await kvorum(["certs", "client", "shop", "--dir", dir], { env })).toMatchObject({ code: 0 });
  const { stderr } = await kvorum(["status", "--url", n1.http.url, "--tls", join(dir, "shop")], { env });
  expect(stderr).toContain("not yet valid");
  const [ca, cert, key] = await Promise.all(
    ["ca.crt", "tls.crt", "tls.key"].map((name) => readFile(join(dir, "shop", name))),
  );
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + AHEAD_MS });
  onTestFinished(() => void vi.useRealTimers());
  await expect(connect([n1.peer], { tls: { ca: ca!, cert, key } })).rejects.toThrow(/not yet valid.*clocks/);
});
