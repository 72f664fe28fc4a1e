/** Links that must come to rest without an operator's help (I666). */
import { tokenText } from "@kvorum/core";
import { nameOfId } from "../buckets.js";
import { sleep, until, type Routine } from "../../workload/routines.js";
import { KEY, type LinkedScenario } from "./scene.js";

export const operating: readonly LinkedScenario[] = [
  {
    name: "a link that only a dead member had stored gives way to the repeated command",
    sites: [{ nodes: 3 }, { nodes: 3 }],
    *play(scene, a, b) {
      const order = { buckets: ["carts"], token: tokenText(new Uint8Array(26)), to: "a" };
      for (const site of [a, b]) {
        const stop = site.on(({ kind }) => {
          if (kind === "flushing" && site.member("n3").disk.visible.metaNames("").some(isOfLink))
            site.partition(["n3"], ["n1", "n2"], "both");
          if (kind !== "flushed" || !site.member("n3").disk.proven.metaNames("").some(isOfLink)) return;
          stop();
          site.crash("n3", "kill");
        });
      }
      a.node("n3")?.linkAdmin.invite("b", order, () => {});
      b.node("n3")?.linkAdmin.add("a", order, () => {});
      yield* until(() => !a.isUp("n3") && !b.isUp("n3"));
      yield* scene.join(b, a);
      yield* scene.at(a).put(KEY);
      yield* scene.at(a).delete(KEY);
    },
  },
  {
    name: "a value that --merge brings back reaches the sites that had it before",
    sites: [{}, {}, {}],
    *play(scene, a, b, c) {
      yield* scene.at(b).put(KEY);
      yield* scene.join(a, b);
      function* meanwhile(): Routine {
        yield* scene.at(b).delete(KEY);
        for (const site of [a, b]) yield* scene.untilReaped(site);
      }
      yield* scene.remake(yield* scene.join(c, b), b, meanwhile());
    },
  },
  {
    name: "a site that still has the tombstone of a value that --merge brings back sends it again",
    sites: [{ nodes: 3 }, {}, {}],
    keepDeletesMs: 4_000,
    *play(scene, a, b, c) {
      yield* scene.at(a).put(KEY);
      const line = yield* scene.join(b, a);
      function* meanwhile(): Routine {
        yield* scene.at(b).delete(KEY);
        yield* sleep(3_000);
        // This keeps its site from reaping.
        a.crash("n3", "kill");
        yield* scene.untilReaped(b);
      }
      const remade = yield* scene.join(c, b);
      yield* scene.remake(remade, b, meanwhile());
      for (const each of [remade, line]) yield* scene.wait(each);
    },
  },
  {
    name: "a lone site whose position is damaged reads the other's feed again",
    keepDeletesMs: 600_000,
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY);
      yield* scene.join(b, a);
      yield* sleep(3_000);
      for (const { key } of b.records("n1", (id) => nameOfId(b.primitives, id) === undefined))
        b.damageRecord("n1", key);
      yield* scene.restart(b);
      yield* scene.at(a).update(KEY);
    },
  },
];

function isOfLink(name: string): boolean {
  return name.endsWith("/terms");
}
