/** Creates the parts of a node that run queries with a filter and bulk changes, and keep values unique. */
import type { NodeApi } from "../api/api.js";
import { hasRelease07 } from "../membership/facts/release-0.7.js";
import { Queries } from "../queries/queries.js";
import type { Transactions } from "../transactions/transactions.js";
import type { DuplicatesParts } from "../unique/duplicates.js";
import { UniqueWrites } from "../unique/unique-writes.js";
import { ValueLocks } from "../unique/value-locks.js";
import type { NodeParts } from "./parts.js";
import type { RangeParts } from "./ranges.js";

export function composeQueries(
  parts: NodeParts,
  { reading, indexes }: RangeParts,
  node: Pick<NodeApi, "request" | "put" | "functions">,
): Queries {
  const { buckets, configuredIndexes, releases, order, registers, facts, membership } = parts;
  return new Queries({
    ...reading,
    buckets,
    configuredIndexes,
    releases,
    order,
    indexes,
    node,
    functions: node.functions,
    systemRegisters: registers.system,
    purges: registers.purges,
    hasRelease07: () => hasRelease07(facts.gossip, membership.memberTable.ring.members),
  });
}

export function composeUniqueValues(
  parts: NodeParts,
  { reading, indexes }: RangeParts,
  { intents }: Transactions,
): DuplicatesParts {
  const { environment, registers, configuredIndexes, buckets } = parts;
  const pages = { ...reading, indexes, configuredIndexes };
  registers.uniqueValues = new UniqueWrites(pages, new ValueLocks(environment, registers, intents));
  return { pages, buckets, registers, systemRegisters: registers.system };
}
