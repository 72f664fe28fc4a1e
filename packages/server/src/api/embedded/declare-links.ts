/**
 * Applies the option `links` of `open`, the function that starts an embedded node: creates each link to another cluster
 * (site), or updates it if its settings have changed. This does not wait for the other site (I655).
 */
import { KvorumError, reasonOf, untilAnswered, warn } from "@kvorum/client/internal";
import type { LinkChange, LinkView, StandingOrder } from "@kvorum/core";
import { linkError } from "./link-options.js";
import type { LinkAccess } from "./link-access.js";

/**
 * Creates or updates an embedded node's links to other clusters. `orders` has the wanted settings of each, by its name.
 * This waits until new links exist, while existing ones are updated in the background. If this node is its cluster's
 * only member (`isAlone`), it waits for the updates too, because they need no other node.
 * @throws ConfigError for an invalid link, or KvorumError if the cluster cannot make an awaited change now.
 */
export async function declareLinks(
  access: LinkAccess,
  orders: ReadonlyMap<string, StandingOrder>,
  isAlone: boolean,
): Promise<void> {
  // All links are checked before any is changed, so that an invalid one fails the call while nothing is changed yet.
  const due = [];
  for (const [name, order] of orders) {
    const change = await access
      .ask<LinkChange>((admin, reply) => admin.preview(name, order, reply))
      .catch(refuse(name));
    if (change === "none") continue;
    access.require("administer", order.buckets);
    due.push({ name, order, change });
  }
  for (const { name, order, change } of due) {
    const add = (): Promise<LinkView> =>
      access.ask((admin, reply) => admin.add(name, { ...order, merge: change === "merging" && "first" }, reply));
    // A renewal, which updates an existing link, runs in the background unless this node is the only member. It needs a
    // majority of the members, which is not there at first when they start one after another. A new link is always
    // awaited, since it must exist before the program writes.
    if (isAlone || change !== "renewal") await add().catch(refuse(name));
    else
      untilAnswered(add, access).catch((error: unknown) => {
        if (!access.closed.aborted) warn("KVORUM_LINK", `the link ${name} was not renewed: ${reasonOf(error)}`);
      });
  }
}

function refuse(name: string): (error: unknown) => never {
  return (error) => {
    const isOfOptions =
      error instanceof KvorumError &&
      ["bad-parameter", "too-large", "link-refused", "bucket-linked"].includes(error.code);
    throw isOfOptions ? linkError(name, error.message, { cause: error }) : error;
  };
}
