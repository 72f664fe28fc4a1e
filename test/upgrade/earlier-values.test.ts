// tier: more
/** A document of release 0.6.0 stops showing its earlier values at the upgrade, without a write (I1775). */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { clientOf, upgradeAllAtOnce, useRelease } from "./releases.js";

const release = useRelease("0.6.0");
const cluster = useCluster({ count: 1, flags: ["--replicas", "1"], program: release.program });

it("a removed diagnosis and a replaced salary are gone, and the next save still merges", async () => {
  const { peer, options } = cluster().node(0);
  const old = await (await clientOf(release)).connect([peer], { timeout: 60_000 });
  const before = old.documents<Record<string, unknown>>("people");
  await before.put("ada", { name: "Ada", diagnosis: "influenza", salary: "41k", tags: ["ill", "a"] });
  await before.update("ada", () => ({ name: "Ada", salary: "hidden", tags: ["a"] }));
  const read = await before.get("ada");
  const received = async (): Promise<string> => {
    const client = await RawClient.connect([peer]);
    const { versions } = await client.get("people", "ada");
    await client.close();
    return Buffer.concat(versions.flatMap(({ changes }) => changes ?? [])).toString("latin1");
  };
  // The log has the first version, and then the second, whose change record repeats what it has removed.
  const log = globSync(join(options.data, "log/*")).map((file) => readFileSync(file, "latin1"));
  expect(log.join("")).toMatch(/"hidden".*diagnosis.*influenza/s);
  await old.close();

  await upgradeAllAtOnce(cluster());
  expect(await received()).not.toMatch(/influenza|41k|diagnosis/);

  await using kv = await connect([peer], { timeout: 60_000 });
  const people = kv.documents<Record<string, unknown>>("people");
  await people.patch("ada", { set: { "/city": "London" } });
  await people.put("ada", { ...read?.value, name: "Ada L." }, { base: read });
  expect(await people.get("ada")).toMatchObject({
    value: { name: "Ada L.", city: "London", salary: "hidden", tags: ["a"] },
    questions: [],
  });
});
