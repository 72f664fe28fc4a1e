/** Ways in which a link could lose a write, or fail to carry it (I645, I647, I650). */
import { sleep } from "../../workload/routines.js";
import { KEY, type LinkedScenario } from "./scene.js";

export const losses: readonly LinkedScenario[] = [
  {
    name: "a calling site gives up last-write-wins before it meets siblings",
    *play(scene, a, b) {
      yield* b.insist((node, reply) => node.setBucketConfig("carts", { conflicts: "lww" }, reply));
      yield* scene.at(a).put(KEY);
      yield* scene.at(b).put(KEY);
      yield* scene.join(b, a, { merge: true });
    },
  },
  {
    name: "a bucket's deletion at one site takes no older version of another",
    *play(scene, a, b) {
      yield* scene.createBuckets(b);
      yield* scene.at(a).put(KEY);
      yield* b.insist((node, reply) => node.deleteBucket("carts", reply));
      yield* scene.join(b, a);
    },
  },
  {
    name: "a site that starts with its clock ahead reaps no value early",
    *play(scene, a, b) {
      yield* scene.at(a).put(KEY, { ttlSeconds: 1_800 });
      yield* scene.join(b, a);
      yield* sleep(4_000);
      b.skew("n1", 7_200_000);
      yield* scene.restart(b);
      yield* sleep(6_000);
    },
  },
  {
    name: "a write passes along a chain of sites, also if a disk was full",
    sites: [{}, {}, {}],
    *play(scene, a, b, c) {
      yield* scene.join(b, a);
      yield* scene.join(c, b);
      b.fillDisk("n1", true);
      yield* scene.at(a).put(KEY);
      yield* sleep(500);
    },
  },
  {
    name: "a power cut takes nothing from a feed that another site has read",
    sites: [{ flushMs: 40 }, {}],
    *play(scene, a, b) {
      const line = yield* scene.join(b, a);
      for (const key of ["x", "y", "z"]) {
        a.slowDisk("n1", 100);
        yield* scene.at(b).put(`carts/${key}`);
        yield* sleep(1_500);
        a.slowDisk("n1", 1);
        yield* scene.restart(a);
        yield* scene.wait(line, true);
      }
    },
  },
];
