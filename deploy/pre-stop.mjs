/**
 * Runs in a pod of Kubernetes before its node is stopped (decision 46). If the StatefulSet shrinks, the member gives its data to the others and
 * leaves the cluster. Otherwise the pod will come back, and it waits while the cluster lacks another member.
 *
 * It needs POD_NAME and STATEFUL_SET, and the right to read the StatefulSet and its pods. TOKEN_FILE names the token for `kvorum`. The argument
 * names a file for messages, because Kubernetes discards the output of a hook.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync } from "node:fs";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const ACCOUNT = process.env.SERVICE_ACCOUNT_FOLDER ?? "/var/run/secrets/kubernetes.io/serviceaccount";
/** At least the second to which Kubernetes rounds the time of a deletion. */
const LOOK_MS = 1_000;
const RETRY_MS = 5_000;
const ANSWER_MS = 10_000;
/** The end of the grace period that is left to the node for a clean stop. */
const STOP_MS = 60_000;
const { POD_NAME: self = "", STATEFUL_SET: set = "", TOKEN_FILE: tokenFile = "" } = process.env;

const ordinalOf = (name) => Number(/\d+$/.exec(name)?.[0]);
const isReady = (pod) => pod.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True");
/** When the deletion was asked for; NaN if it was not. Kubernetes tells the end of the grace period. */
const deletedAt = ({ metadata }) =>
  Date.parse(metadata.deletionTimestamp) - metadata.deletionGracePeriodSeconds * 1_000;

let said;
/** Writes a line in the form of the node's log, unless it is the same as the last one. */
function say(event) {
  if (event === said) return;
  said = event;
  const line = `${JSON.stringify({ time: new Date().toISOString(), level: "warn", node: self, event })}\n`;
  try {
    appendFileSync(process.argv[2], line);
  } catch {
    process.stderr.write(line);
  }
}

/** An object of this namespace as `{ status, body }`. The status is 0 if Kubernetes does not answer. */
async function ask(api, resource) {
  const read = (name) => readFileSync(`${ACCOUNT}/${name}`, "utf8").trim();
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  try {
    const path = `${api}/namespaces/${read("namespace")}/${resource}`;
    const headers = { authorization: `Bearer ${read("token")}` };
    const options = { host, port, path, headers, ca: read("ca.crt"), signal: AbortSignal.timeout(ANSWER_MS) };
    const answer = await new Promise((resolve, reject) => request(options, resolve).on("error", reject).end());
    const body = await text(answer);
    return { status: answer.statusCode, body: answer.statusCode === 200 ? JSON.parse(body) : undefined };
  } catch (error) {
    say(`Kubernetes does not answer: ${error.message}`);
    return { status: 0 };
  }
}

/** The token is read each time: Kubernetes updates a mounted Secret, but not a variable. */
function kvorum(...args) {
  const env = { ...process.env };
  try {
    env.KVORUM_TOKEN = readFileSync(tokenFile, "utf8").trim() || env.KVORUM_TOKEN;
  } catch {
    // The cluster asks for no token, or the Secret has none yet.
  }
  return execFileSync("kvorum", args, { env, encoding: "utf8", stdio: "pipe", timeout: ANSWER_MS });
}

function isServing() {
  try {
    kvorum("health");
    return true;
  } catch {
    return false;
  }
}

/** Never returns: the node ends by itself when its data is with the others, and this process with it. */
async function leave() {
  for (;;) {
    try {
      kvorum("leave", self, "--yes");
    } catch (error) {
      say(`${self} can't leave yet: ${error.stderr?.trim() || error.message}`);
    }
    await sleep(RETRY_MS);
  }
}

/** Another pod that is missing, is not ready, or stops before this one. Of pods deleted in one second, the last goes first. */
async function podInTheWay(own, replicas) {
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const name = `${set}-${ordinal}`;
    if (name === self) continue;
    const { status, body: pod } = await ask("/api/v1", `pods/${name}`);
    if (status === 404 || (pod !== undefined && !isReady(pod))) return `${name} is not ready`;
    if (pod === undefined || own === undefined) continue;
    const earlierMs = deletedAt(own) - deletedAt(pod);
    if (earlierMs > 0 || (earlierMs === 0 && ordinal > ordinalOf(self))) return `${name} stops first`;
  }
  return undefined;
}

/**
 * A member that the node misses, or that does not count for all quorums yet. Kubernetes may still call its pod ready, as when a machine has
 * just died, or a member fills an empty volume.
 */
function memberInTheWay() {
  try {
    const { members } = JSON.parse(kvorum("status", "--json"));
    const missed = members.find(({ status }) => status === "down" || status === "suspect");
    if (missed !== undefined) return `${missed.name} is down`;
    const behind = JSON.parse(kvorum("risk", "--json")).membersCatchingUp?.find((name) => name !== self);
    return behind && `${behind} is catching up`;
  } catch {
    // The node hangs, or there is no token. What Kubernetes says must do.
    return undefined;
  }
}

async function untilItMayStop() {
  const startedMs = performance.now();
  // Two looks in a row must find the way free, so that pods which are deleted together see each other.
  for (let free = 0; ; await sleep(LOOK_MS)) {
    const { status, body } = await ask("/apis/apps/v1", `statefulsets/${set}`);
    const replicas = body?.spec.replicas;
    // The release is being uninstalled, or the cluster paused: all members stop, and keep their data.
    if ([401, 403, 404].includes(status) || body?.metadata?.deletionTimestamp || replicas === 0) return;
    if (ordinalOf(self) >= replicas) return await leave();
    const { body: own } = await ask("/api/v1", `pods/${self}`);
    if (own !== undefined) {
      // A probe has failed, or the node serves no client. Its stop takes nothing away, and may be what mends it.
      if (own.metadata.deletionTimestamp === undefined || (!isReady(own) && !isServing())) return;
      const leftMs = own.metadata.deletionGracePeriodSeconds * 1_000 - (performance.now() - startedMs);
      if (leftMs < STOP_MS) return say(`${self} stops now: its grace period ends`);
    }
    const why = (await podInTheWay(own, replicas ?? 0)) ?? memberInTheWay();
    if (why !== undefined) say(`${self} waits before it stops: ${why}`);
    free = why === undefined ? free + 1 : 0;
    if (free === 2) return;
  }
}

await untilItMayStop();
