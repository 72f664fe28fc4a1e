/** Each member's order agrees with its records, at each start and at the end (I555, I585). It is lost only by damage or a full disk (I556). */
import type { Node } from "@kvorum/core";
import { BY_COLOUR, orderedBuckets } from "../world/ordered.js";
import type { Bench, Checker } from "./checker.js";
import { compareOrder, type Differences } from "./order-entries.js";

const BUILD_MS = 10_000;
const LOOK_MS = 50;
/** A member compares its indexes with their definitions once a second. */
const DROP_LOOK_MS = 1_000;
/** After these faults, a record may be replaced that cannot be read, so that its entries stay. */
const RECORD_DAMAGE = ["damage", "damage-fact"];
const ORDER_DAMAGE = [...RECORD_DAMAGE, "damage-order", "disk-full"];

export function order(
  bench: Pick<Bench, "world" | "report" | "skip" | "mark">,
): Required<Pick<Checker, "event">> & { end(): void } {
  const { world } = bench;
  /** As `member fault`. They stay after a wipe, because an old copy may bring the damage back. */
  const suffered = new Set<string>();
  const hasSuffered = (name: string, faults: string[]): boolean =>
    faults.some((fault) => suffered.has(`${name} ${fault}`));
  const built = new Set<string>();
  const lost = (name: string): void => {
    const excuse = hasSuffered(name, ORDER_DAMAGE) && "order-lost";
    if (excuse) bench.mark("a lost order was built again");
    bench.report("no-order-is-lost", `${name} has no order at ${world.nowMs.toFixed(1)} ms, without damage`, excuse);
  };
  const differencesOn = (node: Node, image = world.withOrder(node.self)): Differences =>
    compareOrder(node.states, world.shape.partitions, image, (bucket, index) =>
      bucket in orderedBuckets ? BY_COLOUR : node.indexesOf(bucket).find(({ id }) => id === index),
    );
  /** Returns the dropped indexes that are still on the disk. */
  const compare = (name: string, when: string): string[] => {
    const node = world.node(name);
    const image = world.withOrder(name);
    if (node === undefined) return [];
    if (image.order.size === 0 && built.has(name) && !hasSuffered(name, ORDER_DAMAGE)) lost(name);
    const { missing, surplus, undefinedIndexes, dropped } = differencesOn(node, image);
    bench.skip("index-undefined", undefinedIndexes);
    for (const { entry, wasDamaged } of missing)
      bench.report(
        "the-order-lacks-nothing",
        `${name} lacks ${entry} ${when}`,
        wasDamaged && "entries-of-damaged-record",
      );
    const excuse = hasSuffered(name, RECORD_DAMAGE) && "entries-of-damaged-record";
    for (const entry of surplus) bench.report("no-entry-is-left-behind", `${name} has ${entry} ${when}`, excuse);
    return dropped;
  };
  const droppedOn = (node: Node | undefined): string[] => (node === undefined ? [] : differencesOn(node).dropped);
  return {
    event: (event) => {
      const { kind, node: name } = event;
      if (kind === "fault") suffered.add(`${name} ${event.fault}`);
      if (kind === "fault" && event.fault === "wipe") built.delete(name);
      if (kind === "up") compare(name, `at its start at ${world.nowMs.toFixed(1)} ms`);
      // Each build has a flush before its end.
      const isBuilt = kind === "flushed" ? world.node(name)?.order.base.isBuilt : undefined;
      if (isBuilt === true) built.add(name);
      if (isBuilt === false && built.delete(name)) lost(name);
    },
    end: () => {
      for (const name of world.standing) {
        const isBuilt = (): boolean => (world.node(name)?.order.unfinished.length ?? 0) === 0;
        if (!world.until(isBuilt, BUILD_MS, LOOK_MS)) bench.report("builds-end", `${name} still builds its order`);
        if (compare(name, "at the end").length === 0) continue;
        world.until(() => droppedOn(world.node(name)).length === 0, BUILD_MS, DROP_LOOK_MS);
        for (const index of droppedOn(world.node(name)))
          bench.report("no-entry-is-left-behind", `${name} keeps the dropped index ${index}`);
      }
    },
  };
}
