// tier: more
/**
 * A node that limps is named by the commands, the metrics, the log and the console, until it has recovered (I1440). On a
 * busy machine other nodes may be slow too, so nothing is asserted about them.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterView } from "@kvorum/core";
import { onTestFinished, test } from "vitest";
import { openConsole, useBrowser, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS, until } from "../support/until.js";

useProcesses("n3");

// With shorter intervals, the pauses would make the node suspect.
const cluster = useCluster({ flags: ["--gossip-interval", "1s"] });
useBrowser();

const looks: readonly Look[] = process.env["KVORUM_SCREENSHOTS"] === undefined ? ["light"] : ["light", "dark", "phone"];

/** Repeats `step` until the result is called, or the test ends. */
function repeat(step: () => Promise<unknown>): () => Promise<void> {
  const end = new AbortController();
  const running = (async () => {
    while (!end.signal.aborted) await step();
  })();
  const stop = (): Promise<void> => {
    end.abort();
    return running;
  };
  onTestFinished(stop);
  return stop;
}

/** Each interface of a node by its name, and whether it says that n3 is slow. */
function viewsOf({ http }: KvorumNode): [string, () => Promise<boolean>][] {
  const prints = (command: string, pattern: RegExp) => async () =>
    pattern.test((await kvorum([command, "--url", http.url])).stdout.toString());
  const hasFlag = async (): Promise<boolean> => {
    const { members } = await http.json<ClusterView>("/v1/cluster");
    return members.some(({ name, status, slow }) => name === "n3" && status === "up" && slow === true);
  };
  return [
    ["/v1/cluster", hasFlag],
    ["/metrics", async () => (await http.get("/metrics")).body.includes('kvorum_member_slow{member="n3"} 1')],
    ["risk", prints("risk", /^n3 is slow: /m)],
    ["members", prints("members", /^n3 +up .* slow$/m)],
    ["status", prints("status", /^n3 +up .* slow$/m)],
  ];
}

test("a node that limps is named everywhere, and no longer once it has recovered", async () => {
  const healthy = cluster().node(0);
  const limping = cluster().node(2);
  const pages = await Promise.all(looks.map((look) => openConsole(healthy, "/cluster", look)));
  let count = 0;
  repeat(() => Promise.all([healthy.http.put(`/v1/kv/b/k${count++}`, "v"), sleep(100)]));
  const recover = repeat(async () => {
    process.kill(limping.pid, "SIGSTOP");
    await sleep(400);
    process.kill(limping.pid, "SIGCONT");
    await sleep(100);
  });
  const logs = (event: string) => () => healthy.log.some((line) => line.includes(`${event} {"member":"n3"`));

  for (const node of [healthy, limping])
    await Promise.all(viewsOf(node).map(([view, names]) => until(`${view} of ${node.name} names n3`, names)));
  await until("the log names n3", logs("member slow"));
  for (const [at, opened] of pages.entries()) {
    const patience = { timeout: DEADLINE_MS };
    await opened.page.getByRole("row", { name: /^n3 up, slow / }).waitFor(patience);
    await opened.page.getByText(/^n3 is slow: /).waitFor(patience);
    await opened.page.getByText(/Dashes mark .*n3/).waitFor(patience);
    await opened.picture(`cluster-slow-${looks[at]}`);
    await opened.check();
  }

  await recover();
  await until("the log says that n3 has recovered", logs("member no longer slow"));
  for (const node of [healthy, limping])
    for (const [view, names] of viewsOf(node))
      await until(`${view} of ${node.name} drops n3`, async () => !(await names()));
  await pages[0]?.page.getByRole("row", { name: /^n3 up \d/ }).waitFor({ timeout: DEADLINE_MS });
});
