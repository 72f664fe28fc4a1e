/**
 * The entries of removed paths whose names a reader does not get (copies/for-readers.ts). No version of that read has
 * such a path, so they merge as they do with the names. Any other version may have it. So before a record is used
 * further, each such entry is folded into its parent's, which then covers the removal.
 */
import { keptOf, type Place } from "./forgetting.js";
import type { ChangeNode } from "./record.js";

/** No digest begins like this. */
const PREFIX = "#?";

/** `index` tells the nameless children of one parent apart. */
export function namelessToken(index: number): string {
  return PREFIX + index;
}

export function withoutNameless(root: ChangeNode): ChangeNode {
  const placeOf = (node: ChangeNode, token: string): Place => {
    const below = Array.from(node.children ?? [], ([name, child]) => placeOf(child, name));
    return { node, token, below, entry: node.entry, isDropped: token.startsWith(PREFIX) };
  };
  return keptOf(placeOf(root, ""));
}
