// tier: more
/** Declared rules and indexes across the upgrade from 0.4.0 or later (I1201). */
import { connect } from "@kvorum/client";
import { describe, expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { until } from "../support/until.js";
import { releasesFrom, runsAll, useRelease } from "./releases.js";

describe.each(releasesFrom("4c1a4222").filter(runsAll))("a cluster of %s", (release) => {
  const cluster = useCluster({ count: 2, program: useRelease(release).program });

  /** Starts a program that counts and searches the field `name`. */
  async function run(name: string, seed: string): Promise<void> {
    await using kv = await connect(seed, { timeout: 60_000 });
    const documents = kv.documents("b", {
      merge: { [`/${name}`]: "sum" },
      indexes: { [name]: { paths: [`/${name}`] } },
    });
    await documents.patch(name, { increment: { [`/${name}`]: 1 } });
    expect((await documents.find(name, { equal: [1] }).next()).value).toMatchObject({ key: name });
  }

  async function expectOnAll(...names: string[]): Promise<void> {
    const expected = [...names.map((name) => `/${name}`), ...names].join();
    for (const { name, http } of cluster().nodes)
      await until(`${name} has ${expected}`, async () => {
        const { merge, indexes } = await http.json<{ merge?: object; indexes?: object }>("/v1/buckets/b");
        return (
          Object.keys({ ...merge, ...indexes })
            .sort()
            .join() === expected
        );
      });
  }

  it("declarations add, and removals stay, with members of both releases", async () => {
    const first = cluster().node(0);
    const second = cluster().node(1);
    await run("a", first.peer);
    await run("b", second.peer);
    await expectOnAll("a", "b");

    await first.stop();
    await first.start({ program: undefined });
    await cluster().settled();
    await Promise.all(["c", "d", "e"].map((name) => run(name, second.peer)));
    await expectOnAll("a", "b", "c", "d", "e");
    const only = JSON.stringify({ merge: { "/c": "sum" }, indexes: { c: { paths: ["/c"] } } });
    await second.http.put("/v1/buckets/b", only, { "content-type": "application/json" });
    await run("f", first.peer);
    await expectOnAll("c", "f");

    await second.stop();
    await second.start({ program: undefined });
    await expectOnAll("c", "f");
  }, 180_000);
});
