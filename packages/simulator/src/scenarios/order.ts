/** Scenarios of the order on the real log: damaged runs, and builds beside merges. */
import { orderDamages } from "../world/disk.js";
import { COLOURS } from "../world/ordered.js";
import type { Scenario } from "./scenario.js";
import { shape as withoutHealers, Shelf } from "./shelf.js";

const shape = { ...withoutHealers, engine: "log" } as const;
/** A scan reads 32 records at once, so a merge can move only later ones away from it. */
const SORTS = Array.from({ length: 100 }, (_, at) => String(100 + at));
const BUILDS = 12;

export const order: readonly Scenario[] = [
  {
    name: "a damaged or missing run hides no item, though the other owner is behind",
    shape,
    play: (scene) => {
      const { world } = scene;
      const shelf = new Shelf(scene, "orders");
      for (const [round, how] of orderDamages.entries()) {
        shelf.without("n3", () => shelf.write("n1", "put", ...SORTS.slice(10 * round, 10 * round + 10)));
        shelf.without("n1", () => {
          shelf.without("n2", () => world.member("n2").damageOrder(how));
          const reads = [{ key: "a" }, { colour: "red" }, { prefix: "a" }, { isList: true }];
          for (const asked of reads) shelf.read("n3", asked);
          scene.until("n2 has its order", () => world.node("n2")?.order.unfinished.length === 0);
          for (const asked of reads) shelf.demand("n3", asked);
        });
      }
    },
  },
  {
    name: "a new index has the items that a merge of the log moves during its build",
    shape: { ...shape, nodes: 1 },
    play: (scene) => {
      const { indexes } = scene.world.member("n1");
      const shelf = new Shelf(scene, "orders");
      const rng = scene.world.rng("overwrites");
      shelf.write("n1", "put", ...SORTS);
      for (let build = 0; build < BUILDS; build++) {
        const index = `index-${build}`;
        indexes.define(index);
        // Overwrites leave each segment partly dead, so that merges have records to move.
        do shelf.write("n1", "put", rng.pick(SORTS));
        while (scene.world.node("n1")?.order.unfinished.length !== 0);
        for (const colour of COLOURS) shelf.demand("n1", { colour, index });
        indexes.drop(index);
      }
    },
  },
  {
    name: "an index that is dropped while a member is down leaves no entry, though its build had saved nothing",
    shape: { ...shape, nodes: 1 },
    play: (scene) => {
      const { indexes } = scene.world.member("n1");
      const shelf = new Shelf(scene, "orders");
      shelf.write("n1", "put", ...SORTS);
      indexes.define("brief");
      scene.at("acknowledged", "n1", () => scene.world.crash("n1", "kill"));
      shelf.write("n1", "put", "1");
      indexes.drop("brief");
    },
  },
  {
    name: "power cuts leave the order whole and equal to the records",
    shape: { ...shape, nodes: 1, logSizes: { orderBytes: 2_048 } },
    play: (scene) => {
      const shelf = new Shelf(scene, "orders");
      shelf.write("n1", "put", ...SORTS);
      for (let from = 0; from < 30; from += 10) {
        shelf.write("n1", "delete", ...SORTS.slice(from, from + 10));
        scene.restart("n1", "power");
      }
    },
  },
];
