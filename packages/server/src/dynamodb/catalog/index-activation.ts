/** Makes an index that was added to a table `ACTIVE`, when enough members have built it to serve queries. */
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
/**
 * A new global index is marked `ACTIVE` once enough members have built it to serve a query of the whole table. That is
 * polled for in rounds. Normally only the live member with the lowest name polls. It may be unable to activate an
 * index, for example with a full disk, so the others also poll, once in this many rounds.
 */
const LOOKS_OF_OTHERS = 25;
const ASK_MS = 2_000;

const isBuilding = ({ status }: GlobalIndex): boolean => status === "CREATING";

/**
 * Starts polling the global indexes that are being built for DynamoDB tables, to mark each as `ACTIVE` when it is
 * ready. Every node does this, even one that does not serve the DynamoDB API. Returns the function that stops it.
 */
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
        // A `NodeFailure`, such as a missed quorum, is not logged, because the next round tries again.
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

/**
 * Whether this member has the lowest name among those that seem alive, and so is the one that normally checks whether
 * new indexes are built, and marks them as `ACTIVE`. If two members both think so, marking an index a second time
 * changes nothing.
 */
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
