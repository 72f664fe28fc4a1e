/** Makes an index that was added to a table `ACTIVE`, when the members have built it. */
import type { Clock, Log, Node } from "@kvorum/core";
import type { GlobalIndex, Table } from "../model/table.js";
import { asked, NodeFailure } from "../../base/node-failure.js";
import type { Catalog } from "./catalog.js";
import type { Registry } from "./registry.js";

export interface IndexActivationOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly log: Log;
  readonly catalog: Catalog;
  readonly registry: Registry;
}

const LOOK_MS = 200;
/** The first member may be alive but unable to activate an index, as with a full disk. So the others try too, once in so many looks. */
const LOOKS_OF_OTHERS = 25;
const ASK_MS = 2_000;

const isBuilding = ({ status }: GlobalIndex): boolean => status === "CREATING";

/** Runs on every node, also without the API. Returns the function that ends it. */
export function activateIndexes(options: IndexActivationOptions): () => void {
  const { node, clock, log, catalog } = options;
  let cancel: (() => void) | undefined;
  let isStopped = false;
  let looks = 0;
  const building = (): Table[] => catalog.all().filter(({ globalIndexes }) => globalIndexes.some(isBuilding));
  const look = async (): Promise<void> => {
    const isDue = ++looks % LOOKS_OF_OTHERS === 0 || isFirstAlive(node);
    for (const table of isDue ? building() : [])
      await activate(options, table).catch((error: unknown) => {
        // The next look tries again.
        if (!(error instanceof NodeFailure)) log("error", "an index can't be activated", { why: String(error) });
      });
    cancel = undefined;
    if (building().length > 0) lookSoon();
    else looks = 0;
  };
  const lookSoon = (): void => {
    if (!isStopped) cancel ??= clock.after(LOOK_MS, () => void look());
  };
  const unwatch = catalog.watch((table) => table?.globalIndexes.some(isBuilding) && lookSoon());
  if (building().length > 0) lookSoon();
  return () => {
    isStopped = true;
    unwatch();
    cancel?.();
  };
}

/** One member asks for all. If two do, the second changes nothing. */
function isFirstAlive({ self, membership }: Node): boolean {
  return membership.memberTable.members().every(({ name }) => name >= self || !membership.seemsAlive(name));
}

async function activate({ node, clock, registry }: IndexActivationOptions, table: Table): Promise<void> {
  for (const { id } of table.globalIndexes.filter(isBuilding)) {
    if (!(await asked<boolean>((reply) => node.indexes.isReady(table.bucket, id, ASK_MS, reply)))) continue;
    const isIt = (index: GlobalIndex): boolean => index.id === id && isBuilding(index);
    await registry.change(table.name, { deadlineAtMs: clock.monotonicMs() + ASK_MS }, (before) => {
      if (before.table?.globalIndexes.some(isIt) !== true) return before;
      const globalIndexes = before.table.globalIndexes.map((index): GlobalIndex =>
        isIt(index) ? { ...index, status: "ACTIVE" } : index,
      );
      return { ...before, table: { ...before.table, globalIndexes } };
    });
  }
}
