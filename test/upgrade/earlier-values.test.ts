// tier: more
/** A document of the last release stops showing its earlier values at the upgrade, without a write (I1775). */
import { RawClient } from "@kvorum/client/internal";
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { clientOf, upgradeAllAtOnce, useRelease } from "./releases.js";

const release = useRelease("0.6.0");
const cluster = useCluster({ count: 1, flags: ["--replicas", "1"], program: release.program });

it("a removed diagnosis and a replaced salary are gone, and the next save still merges", async () => {
  const { peer } = cluster().node(0);
  const old = await (await clientOf(release)).connect([peer], { timeout: 60_000 });
  const people = old.documents<Record<string, unknown>>("people");
  await people.put("ada", { name: "Ada", diagnosis: "influenza", salary: "41k", tags: ["ill", "a"] });
  await people.update("ada", () => ({ name: "Ada", salary: "hidden", tags: ["a"] }));
  const read = await people.get("ada");
  const received = async (): Promise<string> => {
    const client = await RawClient.connect([peer]);
    const { versions } = await client.get("people", "ada");
    await client.close();
    return Buffer.concat(versions.flatMap(({ changes }) => changes ?? [])).toString("latin1");
  };
  expect(await received()).toMatch(/diagnosis.*influenza/s);

  await upgradeAllAtOnce(cluster());
  expect(await received()).not.toMatch(/influenza|41k|diagnosis/);

  await people.patch("ada", { set: { "/city": "London" } });
  await people.put("ada", { ...read?.value, name: "Ada L." }, { base: read?.value, context: read?.context });
  expect(await people.get("ada")).toMatchObject({
    value: { name: "Ada L.", city: "London", salary: "hidden", tags: ["a"] },
    questions: [],
  });
  await old.close();
});
