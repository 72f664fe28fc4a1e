/** The available table `carts` in virtual time, and its inbox at n1. */
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { NodeKeys } from "../../src/conflicts/node-keys.js";
import { VirtualTables } from "../dynamodb/virtual-tables.js";

/** `name`: where the item with the key `a` is stored. */
export function virtualInbox() {
  const tables = new VirtualTables();
  const { cluster, catalog, clock } = tables;
  tables.define("carts", { isAvailable: true });
  const options = { node: cluster.node("n1"), primitives, clock, log: () => {}, tables: catalog };
  const keys = new NodeKeys({ ...options, timeoutMs: 600_000 });
  return { tables, cluster, keys, name: { bucket: catalog.find("carts")?.bucket as string, key: "a", sort: "" } };
}
