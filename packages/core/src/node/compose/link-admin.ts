/** Creates the operator's functions for links, which stand on both the links and the administration. */
import { LinkAdmin } from "../admin/link-admin.js";
import { LinkAdoption } from "../admin/link-adoption.js";
import type { LinkingParts } from "../links/compose.js";
import type { KeyLister } from "../lists/key-lister.js";
import type { AdminParts } from "./admin.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export function composeLinkAdmin(
  { environment, facts, membership, releases, buckets, linkFacts }: NodeParts,
  served: AdminParts & RequestParts & { readonly lister: KeyLister },
  { links, linked, reports, positions }: LinkingParts,
): LinkAdmin {
  const shared = { ...served, environment, facts, membership, releases, buckets, linkFacts, linked };
  served.riskReport.links = () => links.list();
  return new LinkAdmin({ ...shared, links, reports, positions, adoption: new LinkAdoption(shared) });
}
