/** Creates the parts of hinted handoff, and starts its jobs. */
import type { Jobs } from "../jobs.js";
import { Handoff, type HandoffOptions } from "./handoff.js";
import { Hints, type HintsOptions } from "./hints.js";
import { OutageLog } from "./outage-log.js";

type Given = Omit<HintsOptions & HandoffOptions, "hints" | "outages" | "scope"> & { readonly jobs: Jobs };

export type HandoffParts = Handoff & { readonly hints: Hints; start(): void };

export function composeHandoff(given: Given): HandoffParts {
  const { jobs } = given;
  const hints = new Hints(given);
  const outages = new OutageLog({ ...given, hints });
  const handoff = new Handoff({ ...given, hints, outages, scope: jobs.scope("hinted handoff") });
  const start = (): void => {
    jobs.add("outage log", outages.run());
    jobs.add("hinted handoff", handoff.run());
  };
  return Object.assign(handoff, { hints, start });
}
