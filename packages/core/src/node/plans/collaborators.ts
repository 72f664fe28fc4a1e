/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { LinkFacts } from "../membership/link-facts.js";

/** The dependencies of the check whether a key may be written at all (kind-check.ts). */
export interface WriteCheckParts extends Pick<Environment, "primitives"> {
  readonly buckets: Pick<Buckets, "configOf" | "nameOf" | "isStray">;
  readonly linkFacts: Pick<LinkFacts, "narrowCallOf">;
}
