/** The flags with which `compare` and `flood` choose their stores and callers, and the start of these. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { refuse, someOf, whole } from "../arguments.js";
import { hasLibrary, isInstalled } from "../systems/peer.js";
import { postgres } from "../systems/postgres.js";
import { startKvorum, VIAS, type Via } from "./kvorum.js";
import { startBaseline, startPostgres } from "./others.js";
import { hasPython } from "./python.js";
import { ORDERS_OF_OWNER, type Data } from "./requests.js";
import type { Store } from "./store.js";

export const SYSTEMS = ["kvorum", "postgres", "null"] as const;
const CHECKOUT = fileURLToPath(new URL("../../..", import.meta.url));
const MEMBERS = { min: 3, max: 27 };

export interface Choice {
  readonly systems: readonly (typeof SYSTEMS)[number][];
  readonly vias: readonly Via[];
  /** Another built checkout, or "". */
  readonly before: string;
  /** Whether the nodes count their frames, which costs them a little CPU time. */
  readonly countsFrames?: boolean;
}

/** What is not installed is left out, with a line on stderr. */
export function choiceOf(flags: Readonly<Record<"systems" | "via" | "before", string>>): Choice {
  const { before } = flags;
  let systems = someOf("--systems", flags.systems, SYSTEMS);
  let vias = someOf("--via", flags.via, VIAS);
  if (before !== "" && !existsSync(resolve(before, "packages/client/dist/index.js")))
    refuse(`--before: ${before} is not a built checkout`);
  if (systems.includes("postgres") && !(isInstalled(postgres) && hasLibrary(postgres))) {
    console.error("PostgreSQL is left out: it needs postgres on the PATH, and npm install --no-save pg");
    systems = systems.filter((system) => system !== "postgres");
  }
  if (vias.includes("python") && !hasPython(CHECKOUT)) {
    console.error("Python is left out: it needs python3 on the PATH, with the packages aiohttp and httpx");
    vias = vias.filter((via) => via !== "python");
  }
  if (systems.every((system) => system === "kvorum" && vias.length === 0)) refuse("nothing is left to measure");
  return { systems, vias, before };
}

export function membersOf(text: string): number {
  const members = whole("--members", text);
  const { min, max } = MEMBERS;
  return members >= min && members <= max ? members : refuse(`--members: from ${min} to ${max}, not ${members}`);
}

export function recordsOf(text: string): number {
  const records = whole("--records", text);
  return records % ORDERS_OF_OWNER === 0 ? records : refuse(`--records: a multiple of ${ORDERS_OF_OWNER}, not ${text}`);
}

/** What Kvorum is compared with comes first. PostgreSQL always has three servers, so it runs only beside three nodes. */
export function startStores(choice: Choice, members: number, data: Data): Promise<Store[]> {
  const { systems, vias, before, countsFrames = false } = choice;
  const build = (title: string, checkout: string): Promise<Store> =>
    startKvorum({ title, checkout, members, vias, countsFrames }, data);
  const stores: Promise<Store>[] = [];
  if (systems.includes("postgres") && members === postgres.processes) stores.push(startPostgres(data));
  if (before !== "") stores.push(build("the other checkout", before));
  if (systems.includes("kvorum")) stores.push(build("Kvorum", CHECKOUT));
  if (systems.includes("null")) stores.push(startBaseline(members, data));
  return Promise.all(stores);
}
