/**
 * Refuses to start a node while members of an incompatible old release are running (I931). The check comes before any
 * data is changed, so the old release can be started on the data directory again. A member that does not respond counts
 * as stopped: if it returns, the running nodes refuse its handshake.
 */
import type { SecureContext } from "node:tls";
import { dial } from "@kvorum/client/internal/tls";
import {
  COMMON_PROTOCOL,
  copyOf,
  FRAME_HEADER_BYTES,
  oldMembersIn,
  PROTOCOL_VERSION,
  tooOld,
  type Primitives,
} from "@kvorum/core";
import { parseAddress, type Address } from "../config/address.js";
import { ConfigError } from "../config/config-error.js";
import { frameIn, headerOf, HELLO, type FrameHeader } from "../network/tcp/any-protocol.js";
import type { Certificates } from "../network/tls/certificates.js";

const ANSWER_MS = 2_000;

export interface Probing {
  readonly primitives: Primitives;
  readonly certificates: Certificates | undefined;
  readonly seeds: readonly string[];
}

/**
 * Before a node starts on an empty data directory, probes its seeds. Rejects with a {@link ConfigError} if one runs a
 * release that is too old to work with this one.
 */
export async function refuseOldSeeds(probing: Probing): Promise<void> {
  await refuseRunning(probing, probing.seeds, undefined);
}

/**
 * Before a node starts on a data directory that was used before, probes the members that its cluster metadata, `meta`,
 * lists with a release that is too old to work with this one. Rejects with a {@link ConfigError} if one of them still
 * runs such a release. If `meta` shows that a node of this release has started in the cluster before, nothing is
 * probed: from then on, it is the old members that are refused.
 */
export async function refuseOldMembers(
  probing: Probing,
  meta: ReadonlyMap<string, Uint8Array | undefined>,
): Promise<void> {
  const { primitives, seeds } = probing;
  const cluster = copyOf(primitives, meta.get("identity"))?.cluster;
  if (cluster === undefined) return await refuseOldSeeds(probing);
  const addresses = oldMembersIn(primitives, meta).map(({ address }) => address);
  // Probe the seeds too, because the members may have other addresses by now.
  if (addresses.length > 0) await refuseRunning(probing, [...addresses, ...seeds], cluster);
}

async function refuseRunning(
  probing: Probing,
  addresses: readonly string[],
  cluster: string | undefined,
): Promise<void> {
  const asked = [...new Set(addresses)];
  const areOld = await Promise.all(asked.map((address) => runsOldRelease(probing, address, cluster)));
  const old = asked.filter((_, at) => areOld[at]);
  if (old.length === 0) return;
  const refusal = tooOld("member", `the members at ${old.join(", ")}`);
  throw new ConfigError(`${refusal}. The data directory is unchanged, so the old release can start again`);
}

/**
 * Whether the node at `address` runs a release that is too old to work with this one. That shows in the protocol
 * version of its response, or in its refusing a greeting (the handshake) because our version is too new for it. False
 * if it does not respond, or belongs to another cluster than `cluster`.
 */
async function runsOldRelease(probing: Probing, address: string, cluster: string | undefined): Promise<boolean> {
  const target = parseAddress(address);
  if (target === undefined || target.port === 0) return false;
  const tls = probing.certificates;
  const contexts = tls === undefined ? [undefined] : tls.isOptional ? [tls.context, undefined] : [tls.context];
  for (const context of contexts) {
    // Old nodes can read this version too, so that their response names their cluster and their version.
    const answer = await greet(probing, target, context, COMMON_PROTOCOL);
    if (answer === "cut off") continue;
    if (answer === "silent" || answer.protocol >= PROTOCOL_VERSION) return false;
    // Ignore a node of a different cluster, which may have this address by now.
    if (cluster !== undefined && BigInt(`0x${cluster}`) !== answer.clusterId) return false;
    if (answer.protocol < COMMON_PROTOCOL) return true;
    // A refusal of the first greeting proves nothing, because a node of any release refuses greetings while it starts
    // or stops.
    if (answer.kind !== HELLO) return false;
    // Greet again in this release's protocol version. If an older node refuses because of that version, it sends its
    // refusal in our version, so that we can read it. A refusal for any other reason has that node's version in its
    // header.
    const second = await greet(probing, target, context, PROTOCOL_VERSION);
    return typeof second === "object" && second.kind !== HELLO && second.protocol === PROTOCOL_VERSION;
  }
  return false;
}

type Answer = FrameHeader | "cut off" | "silent";

/**
 * Sends a greeting (the peer protocol's handshake) with the protocol version `protocol`, and reads the header of the
 * response, which shows the other node's cluster and a protocol version. It greets in the role of a joining node, which
 * needs no token, but does not ask to join.
 */
function greet(
  { primitives }: Probing,
  target: Address,
  context: SecureContext | undefined,
  protocol: number,
): Promise<Answer> {
  const hello = { kind: "hello", role: "joiner", name: "kvorum-release-probe", instance: 0, process: 0 } as const;
  return new Promise((resolve) => {
    const socket = dial(target, context);
    const end = (answer: Answer): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(answer);
    };
    const timer = setTimeout(() => end("silent"), ANSWER_MS);
    let isConnected = false;
    let received = Buffer.alloc(0);
    socket.once("connect", () => (isConnected = true));
    socket.on("error", () => {}).once("close", () => end(isConnected ? "cut off" : "silent"));
    socket.on("data", (bytes: Buffer) => {
      received = Buffer.concat([received, bytes]);
      if (received.length >= FRAME_HEADER_BYTES) end(headerOf(received) ?? "silent");
    });
    socket.write(frameIn(protocol, primitives.text, hello));
  });
}
