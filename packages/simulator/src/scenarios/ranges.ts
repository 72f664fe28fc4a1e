/** Scenarios of ranges and indexes: owners that have missed writes, lost their disks, or hold a proposal that is not chosen. */
import { limits } from "@kvorum/core";
import { start, stop } from "./registers.js";
import type { Scenario } from "./scenario.js";
import { shape, Shelf } from "./shelf.js";

export const ranges: readonly Scenario[] = [
  {
    name: "an item that was deleted while an owner was away never appears, and none behind it is skipped",
    shape,
    play: (scene) => {
      const shelf = new Shelf(scene, "orders");
      shelf.write("n1", "put", "1", "2", "5");
      shelf.without("n3", () => shelf.write("n1", "delete", "2"));
      shelf.without("n2", () => shelf.write("n1", "put", "3", "4"));
      // The page of n3 ends at 2, and that of n2 has 5. Only n3 has what lies between.
      shelf.without("n1", () => shelf.demand("n3", { key: "a", limit: 2 }));
    },
  },
  {
    name: "an owner that is being filled does not answer for a range or an index",
    shape,
    play: (scene) => {
      const shelf = new Shelf(scene, "orders");
      shelf.without("n3", () => shelf.write("n1", "put", "1"));
      const transfers = scene.hold({ kind: "index" });
      scene.replace("n2");
      scene.until("n2 is back", () => scene.world.node("n2")?.ready() === true && !scene.seesDown("n3", "n2"));
      scene.world.run(limits.redialMaxMs);
      shelf.demand("n2", { key: "a" });
      shelf.demand("n2", { colour: "red" });
      const slow = scene.hold({ kind: "range", to: "n1" });
      shelf.read("n2", { key: "a" });
      slow.release();
      transfers.release();
    },
  },
  {
    name: "a range does not show a proposal that repair has copied, and that a later term passes over",
    shape: { ...shape, healers: { ...shape.healers, antiEntropy: true } },
    play: (scene) => {
      const shelf = new Shelf(scene, "ledger");
      const [a, b, c] = shelf.owners;
      const inVain = (proposer: string, propose: () => void): void => {
        const accepts = scene.hold({ kind: "accepts", from: proposer });
        propose();
        stop(scene, proposer);
        accepts.drop();
      };
      const repairs = scene.hold({ kind: "compare" });
      shelf.without(c, () => shelf.write(a, "put", "1"));
      inVain(a, () => shelf.write(a, "put", "1"));
      // c lacks the first value, so this read proposes it again, in a later term.
      inVain(b, () => shelf.read(b, { key: "a" }));
      start(scene, a);
      repairs.drop();
      const key = shelf.collections.keyOf({ bucket: "ledger", key: "a", sort: "1" });
      scene.until("repair has copied the proposal", () =>
        scene.world.registers(c).some((held) => held.key.hash === key.hash),
      );
      shelf.demand(c, { key: "a" });
      stop(scene, a);
      start(scene, b);
      shelf.demand(b, { key: "a" });
    },
  },
  {
    name: "a range does not take an item for deleted while its tombstone is only a proposal",
    shape,
    play: (scene) => {
      const shelf = new Shelf(scene, "ledger");
      const [a, b, c] = shelf.owners;
      shelf.without(c, () => shelf.write(a, "put", "1"));
      const accepts = scene.hold({ kind: "accepts", from: a });
      shelf.write(a, "delete", "1");
      shelf.without(b, () => {
        shelf.read(a, { key: "a" });
        stop(scene, a);
        accepts.drop();
      });
      shelf.demand(b, { key: "a" });
    },
  },
  {
    name: "an index shows each item once, under the index key that it has now",
    shape,
    play: (scene) => {
      const shelf = new Shelf(scene, "orders");
      shelf.write("n1", "put", "1", "2", "3");
      shelf.without("n3", () => {
        shelf.write("n1", "put", "1");
        shelf.write("n1", "delete", "2");
      });
      for (const colour of ["red", "blue"]) shelf.demand("n3", { colour });
    },
  },
];
