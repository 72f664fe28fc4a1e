// tier: more
/** Import and undo through a member of 0.2, and after its upgrade (I605). */
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import { kvorum } from "../support/program.js";
import { upgradeAllAtOnce, useRelease } from "./releases.js";

const release = useRelease("cddfcbf4");
const cluster = useCluster({ program: release.program });

it("today's command line imports large siblings, and undoes a decision about them, at members of both releases", async () => {
  const { http } = cluster().node(0);
  const sizes = [600_001, 600_002, 600_003];
  const stdin = JSON.stringify({ key: "k", siblings: sizes.map((size) => ({ value: "x".repeat(size) })) });
  const sizesNow = async () => (await http.envelope(kv("b", "k"))).siblings.map(({ value }) => value.length);
  for (const isUpgraded of [false, true]) {
    if (isUpgraded) await upgradeAllAtOnce(cluster());
    const run = async (args: readonly string[], options = {}) => {
      const { code, stderr } = await kvorum([...args, "--url", http.url], options);
      expect(code, stderr).toBe(0);
      return (await sizesNow()).sort((a, b) => a - b);
    };
    expect(await run(["import", "b", "-"], { stdin })).toEqual(sizes);
    const { context } = await http.envelope(kv("b", "k"));
    expect(await run(["resolve", "b", "k", "--value=one", `--context=${context}`])).toEqual([3]);
    expect(await run(["resolve", "b", "k", "--undo"])).toEqual(sizes);
  }
}, 180_000);
