// tier: short
/** A certificate that is valid by its holder's clock only. TLS itself keeps the machine's time. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { Clocks } from "./support/clocks.js";
import { useCluster } from "./support/cluster.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const AHEAD_MS = 2 * 3_600_000;
const clocks = new Clocks();
afterAll(() => clocks.destroy());
const cluster = useCluster({ count: 2, flags: ["--replicas", "2"], isSecure: true, env: clocks.env });

test("both members, a client and a command name a certificate that is not yet valid", async () => {
  const [n1, n2] = [cluster().node(0), cluster().node(1)];
  const dir = join(cluster().folder, "certs");
  await n2.stop();
  const env = clocks.env("n2");
  clocks.prepare("n2", AHEAD_MS);
  for (const whose of [
    ["node", "n2"],
    ["client", "shop"],
  ])
    expect(await kvorum(["certs", ...whose, "--dir", dir], { env })).toMatchObject({ code: 0 });
  await n2.start();
  for (const node of [n1, n2]) {
    await until(`${node.name} logs the cause`, async () =>
      /member down.*not yet valid.*clocks/.test(node.log.join("\n")),
    );
  }
  await until("the risk report has the cause", async () =>
    /connections to n2 fail: certificate is not yet valid/.test(
      (await n1.http.json<{ lines: string[] }>("/v1/risk")).lines.join(),
    ),
  );

  await n1.stop();
  await n1.start({ args: [...n1.args, "--auth"] });
  const { stderr } = await kvorum(["status", "--url", n1.http.url, "--tls", join(dir, "shop")], { env });
  expect(stderr).toContain("not yet valid");
  const [ca, cert, key] = await Promise.all(
    ["ca.crt", "tls.crt", "tls.key"].map((name) => readFile(join(dir, "shop", name))),
  );
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + AHEAD_MS });
  onTestFinished(() => void vi.useRealTimers());
  await expect(connect([`127.0.0.1:${n1.options.peerPort}`], { tls: { ca: ca!, cert, key } })).rejects.toThrow(
    /not yet valid.*clocks/,
  );
});
