/** Polls the status of a link until it has connected, or has replicated all earlier writes. */
import { setTimeout as sleep } from "node:timers/promises";
import type { LinkStatus } from "@kvorum/core";
import { quote } from "@kvorum/core/checks";
import { formatDuration } from "../../config/duration.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli } from "../cli.js";
import { CliError, failedError, problemError } from "../../terminal/exit.js";
import { ConnectionError } from "../../rest-client/connection-error.js";
import { stateText } from "./link-text.js";
import { SyncProgress } from "./progress.js";

export interface LinkList {
  readonly links: readonly LinkStatus[];
  readonly now: number;
}

const LOOK_MS = 200;
/**
 * How many polls of `link wait` may fail to find the link, before the command reports that it does not exist. A link
 * that another member has just created may not have reached this node yet.
 */
const UNKNOWN_LOOKS = 5;
/**
 * How many times `link add` and `link resync` poll for the link to connect, before they report its status anyway.
 * Together the polls take longer than the longest pause between the link's attempts to connect, unless the other site
 * has been refusing the link, which makes those pauses much longer.
 */
const CONNECTING_LOOKS = 25;

export function listLinks(api: KvorumApi): Promise<LinkList> {
  return api.json("/v1/links");
}

/**
 * Polls for a few seconds until a link that was just added or resynced has connected, and returns its status. Before
 * the two clusters have connected, the status does not show whether that command has worked. The wait also ends if the
 * link is `diverged`, a state in which it refuses to replicate.
 */
export async function afterConnecting(api: KvorumApi, changed: LinkStatus): Promise<LinkStatus> {
  let link = changed;
  for (let looks = 0; looks < CONNECTING_LOOKS && link.via === null && link.state !== "diverged"; looks++) {
    await sleep(LOOK_MS);
    // Ignore errors: the link has been added or resynced already, even if the token lacks the permission to see the
    // link's status.
    const found = (await listLinks(api).catch(() => undefined))?.links.find(({ name }) => name === changed.name);
    if (found === undefined) break;
    link = found;
  }
  return link;
}

/**
 * Waits until the link has replicated all writes from before the call. The time of the call is taken from the cluster,
 * like the link's `syncedAt` that it is compared with, since this machine's clock may differ.
 * @throws CliError after the timeout, or if the link is unknown or has diverged
 */
export async function waitForSync(
  cli: Cli,
  api: KvorumApi,
  name: string,
  timeoutMs: number,
  showsProgress: boolean,
): Promise<LinkStatus> {
  const endMs = performance.now() + timeoutMs;
  const first = await listLinks(api);
  await cli.keepToCluster(api).catch(() => false);
  const progress = showsProgress ? new SyncProgress(cli, name) : undefined;
  let link: LinkStatus | undefined;
  let unknownLooks = 0;
  try {
    for (let seen: LinkList | CliError = first; ; seen = await lookAgain(api)) {
      const isLate = performance.now() >= endMs;
      if (seen instanceof CliError) {
        if (isLate) throw timedOut(name, timeoutMs, link, `. Since then: ${seen.message}`);
        progress?.tell(`${api.http.url} is not responding; trying again`);
        continue;
      }
      link = seen.links.find((each) => each.name === name);
      if (link === undefined) {
        if (isLate || ++unknownLooks > UNKNOWN_LOOKS) throw unknownLink(name, seen);
        continue;
      }
      if (link.state === "diverged")
        throw failedError("link-refused", "The link has diverged", `the link ${name} is ${stateText(link)}`, { link });
      if (link.syncedAt !== null && link.syncedAt > first.now) return link;
      if (isLate) throw timedOut(name, timeoutMs, link);
      progress?.show(link);
    }
  } finally {
    progress?.clear();
  }
}

/**
 * Polls the links after a pause. A temporary error, from a node that restarts or is busy or from its proxy, is returned
 * instead of thrown, so that `link wait` keeps trying until its timeout.
 */
async function lookAgain(api: KvorumApi): Promise<LinkList | CliError> {
  await sleep(LOOK_MS);
  const { url } = api.http;
  try {
    return await listLinks(api);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const { status = 0 } = error.problem;
    if (!(error instanceof ConnectionError) && status < 500 && status !== 429) throw error;
    // Fail over to another member explicitly. The HTTP client does that by itself only if it could not connect, and not
    // if the connection broke or the node stayed silent.
    if (error instanceof ConnectionError && !error.isUnconnected) await api.http.moveFrom(url);
    return error;
  }
}

function timedOut(name: string, timeoutMs: number, link: LinkStatus | undefined, since = ""): CliError {
  const state = link === undefined ? "" : `; it ${since === "" ? "is" : "was"} ${stateText(link)}`;
  const detail = `the link ${name} has not synced within ${formatDuration(timeoutMs)}${state}${since}`;
  return failedError("timeout", "The link has not synced in time", detail, { link });
}

function unknownLink(name: string, { links }: LinkList): CliError {
  const known = links.length === 1 ? `; this site's link is named ${links[0]?.name}` : "; see kvorum link list";
  const detail = `there is no link named ${quote(name)}${known}`;
  return problemError({ type: "urn:kvorum:not-found", title: "Not found", status: 404, detail }, 404);
}
