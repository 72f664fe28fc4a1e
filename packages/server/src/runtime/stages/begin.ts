/**
 * The last stage of a start: the node advertises its addresses, begins its background work, and reports that it runs.
 */
import { systemClock, wakeAfter } from "@kvorum/client/internal";
import type { Node } from "@kvorum/core";
import { version } from "../../base/version.js";
import { isExposed } from "../../config/exposure.js";
import { formatSize } from "../../config/size.js";
import { addressText, reachable } from "../addresses.js";
import type { NodeInProcess } from "../running-node.js";
import { watchBuild } from "../watch-build.js";
import type { Adapters } from "./adapters.js";
import type { Apis } from "./apis.js";
import type { Core } from "./core.js";
import type { Startup } from "./prepare.js";

/**
 * Starts the node's work, and resolves when it is ready, or has been given {@link READY_WAIT_MS} for that. The result's
 * `built` resolves when the sorted index is built, or the disk is too full to build it.
 */
export async function beginServing(
  startup: Startup,
  { folder }: Adapters,
  core: Core,
  apis: Apis,
): Promise<Pick<NodeInProcess, "built">> {
  const { config, shutdown, log, memory, fatal, late } = startup;
  const { node, peer } = core;
  const { http } = apis;
  const whereabouts = {
    address: addressText(config.advertise ?? (peer && reachable(peer))),
    http: addressText(config.httpAdvertise ?? (http && reachable(http))),
  };
  late.httpAddress = whereabouts.http;
  config.scratch?.peers.add(whereabouts.address);
  if (isExposed(config)) log("warn", "other machines can use this node without a token, or read what it sends");
  core.begin({ ...whereabouts, isExposed: isExposed(config), version });
  apis.startTableJobs();
  const { built, end } = watchBuild(node, systemClock, log);
  shutdown.background.defer(end);
  const refused = await Promise.race([readyOrLate(node), fatal.promise]);
  if (refused instanceof Error) throw refused;
  log("info", "started", { version, ...whereabouts, data: folder.path, memory: formatSize(memory.budgetBytes) });
  return { built };
}

/**
 * The longest that a start waits for the node to become ready, before it goes on without that. A node with an existing
 * data directory first asks the other members whether the directory is an outdated copy, and they may be unreachable.
 */
const READY_WAIT_MS = 500;
const POLL_MS = 5;

/**
 * Resolves when the node is ready, or after {@link READY_WAIT_MS}. In the second case the node serves what it can. The
 * wait gives reachable members the time to refuse a data directory that is an outdated copy, which takes one round
 * trip. Such a start then fails, and is not first reported as a success.
 */
async function readyOrLate(node: Node): Promise<void> {
  const endMs = systemClock.monotonicMs() + READY_WAIT_MS;
  while (!node.ready() && systemClock.monotonicMs() < endMs)
    await new Promise<void>((resolve) => wakeAfter(POLL_MS, resolve));
}
