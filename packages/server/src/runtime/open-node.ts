/** Implements `open`: runs a node inside the program's own process, alone or as a member of a cluster. */
import type { ClientDefaults } from "@kvorum/client";
import { checkOptions, keptAlive, warn, refuseUnknown } from "@kvorum/client/internal";
import type { Log } from "@kvorum/core";
import { linkOrdersOf, type LinkOptions } from "../api/embedded/link-options.js";
import { nodeOptionNames, openConfigOf, type NodeOptions, type OpenConfig } from "../config/open-options.js";
import { declareLinks } from "../api/embedded/declare-links.js";
import { EmbeddedKvorum } from "../api/embedded/embedded.js";
import { runNode } from "./run-node.js";
import type { NodeInProcess } from "./running-node.js";

/**
 * The options of `open`: the node's settings, and the defaults for the calls of the client that it returns (`timeout`,
 * `hedge` and `resolve`).
 */
export interface OpenOptions extends NodeOptions, ClientDefaults {
  /**
   * Limits the program to the permissions of this token. Without it, the program may do everything with its own node.
   */
  readonly token?: string | undefined;
  /**
   * Receives the events that `kvorum start` writes to its log, such as members that are down, slow requests and a wrong
   * clock. Without it the node logs nothing, but a link that has stopped replicating causes a process warning.
   */
  readonly log?: Log | undefined;
  /**
   * The other sites with which this node replicates buckets, by the link's name. `open` does not wait for them. Links
   * are stored in the data directory. So at a later `open`, the same link changes nothing, one with another token or
   * address updates the stored link, and leaving a link out does not remove it.
   */
  readonly links?: Readonly<Record<string, LinkOptions | undefined>> | undefined;
}

/**
 * If `open` has not started its node after this time, a process warning shows the node's last log event, if there is
 * one, as a hint at what it is waiting for. A start can take indefinitely: for example, a node that joins a cluster
 * keeps trying until a seed admits it.
 */
const PATIENCE_MS = 5_000;

export async function openNode({
  timeout,
  hedge,
  resolve,
  token,
  log,
  links,
  ...options
}: OpenOptions): Promise<EmbeddedKvorum<boolean>> {
  // The options are checked before the node starts: if this threw later, the caller would have no object with which to
  // stop the node.
  checkOptions({ timeout, hedge, resolve });
  refuseUnknown("open()", options, [...nodeOptionNames, "timeout", "hedge", "resolve", "token", "log", "links"]);
  const config = openConfigOf(options);
  const orders = linkOrdersOf(links, config.insecure);
  let onLinkEvent = (): void => {};
  const quiet: Log = (_level, _event, about) => about?.["link"] !== undefined && queueMicrotask(onLinkEvent);
  const node = { ...(await keptAlive(runPatiently(config, log ?? quiet))), token: token?.trim() };
  const kv = new EmbeddedKvorum({ ...node, valueBytesMax: config.valueBytesMax }, { timeout, hedge, resolve });
  const access = EmbeddedKvorum.linkAccessOf(kv);
  try {
    await declareLinks(access, orders, node.cluster().members.length === 1);
  } catch (error) {
    await kv.close();
    throw error;
  }
  onLinkEvent = () => access.warnOfHalts();
  if (log === undefined) onLinkEvent();
  return kv;
}

async function runPatiently(config: OpenConfig, log: Log): Promise<NodeInProcess> {
  let last = "";
  const patience = setTimeout(() => {
    if (last !== "") warn("KVORUM_OPEN_WAITS", `open() has not started its node yet, and is still trying: ${last}`);
  }, PATIENCE_MS);
  try {
    const node = await runNode(config, (level, event, about) => {
      last = `${event} ${JSON.stringify(about ?? {})}`;
      log(level, event, about);
    });
    const failure = await Promise.race([node.built, node.failed]);
    if (!(failure instanceof Error)) return node;
    await node.stop();
    throw failure;
  } finally {
    clearTimeout(patience);
  }
}
