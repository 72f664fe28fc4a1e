/** Members must build a part of their order: its files are damaged, or an index is defined. No record is lost, so the atlas is not asked. */
import { orderDamages, type OrderDamage } from "../world/disk.js";
import { upTarget, type Family, type Stage, type Target } from "./family.js";

/** The members hear of an index, and later that it is dropped. */
interface PassingIndex {
  readonly kind: "passing-index";
  readonly id: string;
  readonly forMs: number;
}

export type OrderFault =
  | PassingIndex
  /** Only a start reads the manifest and opens the runs, so for all but `run-flipped` the member is killed. */
  | { readonly kind: OrderDamage; readonly target: Target; readonly downMs: number };

const GOSSIP_MS = 200;

export const order: Family<OrderFault> = {
  bites: [...orderDamages, "index-defined", "index-dropped"],
  draw: ({ rng, target, downMs, forMs }) => {
    // Few ids, so that some index returns while its old entries are being removed.
    if (rng.chance(0.35)) return { kind: "passing-index", id: `passing-${rng.below(2)}`, forMs };
    return { kind: rng.chance(0.4) ? "run-flipped" : rng.pick(orderDamages), target, downMs: downMs / 4 };
  },
  strike: (fault, stage, subject) => {
    if (fault.kind === "passing-index") return defineAndDrop(fault, stage);
    const { world, later } = stage;
    const name = upTarget(fault, stage, subject);
    if (name === undefined) return false;
    if (fault.kind !== "run-flipped") {
      world.crash(name, "kill");
      later(fault.downMs, () => world.start(name));
    }
    return world.member(name).damageOrder(fault.kind);
  },
};

function defineAndDrop({ id, forMs }: PassingIndex, { world, later }: Stage): boolean {
  if (world.shape.ordered !== true) return false;
  const rng = world.rng(`${id}/${world.nowMs}`);
  const spread = (change: "define" | "drop", effect: string): void => {
    world.chronicle.fault(effect, "all", id);
    world.chronicle.bit(effect);
    for (const { indexes } of world.roster.all) later(rng.float() * GOSSIP_MS, () => indexes[change](id));
  };
  spread("define", "index-defined");
  later(forMs, () => spread("drop", "index-dropped"));
  return true;
}
