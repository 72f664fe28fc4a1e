/** Owners of release 0.2 cannot be sent a function. If no other owner lives, the member that took the call runs it, and sends them the state. */
import type { Request } from "../../../api/request.js";
import type { FunctionParts } from "../../collaborators.js";
import { livingOwners } from "../quorum-or-one.js";

/** Its own copy must then not count towards a quorum, because the owners' reads do not ask for it. */
export function mustStandIn(node: FunctionParts, request: Request): boolean {
  const living = livingOwners(node, request);
  return living.length > 0 && !living.some((name) => node.releases.isCurrent(name));
}
