/**
 * Refuses a start beside running members of releases 0.1 and 0.2 (I931). It only reads the data folder, so the old release
 * can be started on it again. A member that does not answer counts as stopped: if it returns, its greeting is refused.
 */
import type { SecureContext } from "node:tls";
import { dial, frameFor, PROBE_NAME, runsFirstRelease, THIS_RELEASE } from "@kvorum/client/internal";
import {
  allMessages,
  copyOf,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  MEMBERS_PROTOCOL,
  OLD_MEMBERS_STEPS,
  oldMembersIn,
  Writer,
  type Primitives,
} from "@kvorum/core";
import { parseAddress, type Address } from "../../config/address.js";
import { ConfigError } from "../../config/config-error.js";
import type { Certificates } from "../../network/tls/certificates.js";

const ANSWER_MS = 2_000;
/** All releases but the first read a greeting of this protocol, and later ones answer a joiner in it. */
const GREETING_PROTOCOL = 2;

export interface Probing {
  readonly primitives: Primitives;
  readonly certificates: Certificates | undefined;
  readonly seeds: readonly string[];
}

/** For an empty folder. Rejects with a {@link ConfigError}. */
export async function refuseOldSeeds(probing: Probing): Promise<void> {
  await refuseRunning(probing, probing.seeds, undefined);
}

/** For the folder of an earlier release, with the facts `meta`. Rejects with a {@link ConfigError}. */
export async function refuseOldMembers(
  probing: Probing,
  meta: ReadonlyMap<string, Uint8Array | undefined>,
): Promise<void> {
  const { primitives, seeds } = probing;
  const cluster = copyOf(primitives, meta.get("identity"))?.cluster;
  if (cluster === undefined) return await refuseOldSeeds(probing);
  const addresses = oldMembersIn(primitives, meta).map(({ address }) => address);
  // The members may have other addresses by now.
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
  throw new ConfigError(
    `${THIS_RELEASE} cannot work with the members of 0.2 or earlier that run at ${old.join(", ")}. The data ` +
      `directory is unchanged, so the old release can start again: ${OLD_MEMBERS_STEPS}`,
  );
}

/** Release 0.1 answers in frames of protocol 1. Release 0.2 answers as later ones do, but refuses a frame of protocol 4. */
async function runsOldRelease(probing: Probing, address: string, cluster: string | undefined): Promise<boolean> {
  const target = parseAddress(address);
  if (target === undefined || target.port === 0) return false;
  const tls = probing.certificates;
  const contexts = tls === undefined ? [undefined] : tls.isOptional ? [tls.context, undefined] : [tls.context];
  for (const context of contexts) {
    const answer = await greet(probing, target, context, GREETING_PROTOCOL);
    if (answer === "silent") return false;
    if (answer === "cut off") {
      if (context !== undefined) continue;
      // That probe does not keep the process alive, and nothing else does yet.
      const alive = setInterval(() => {}, ANSWER_MS);
      return await runsFirstRelease(target).finally(() => clearInterval(alive));
    }
    // The address may belong to another cluster by now.
    if (cluster !== undefined && BigInt(`0x${cluster}`) !== answer.clusterId) return false;
    if (answer.protocol < GREETING_PROTOCOL) return true;
    // Only the refusal of a protocol carries that protocol's number.
    const second = await greet(probing, target, context, MEMBERS_PROTOCOL);
    return typeof second === "object" && second.protocol === MEMBERS_PROTOCOL;
  }
  return false;
}

type Answer = { readonly protocol: number; readonly clusterId: bigint } | "cut off" | "silent";

/** Greets as a joiner, which needs no token, and reads the header of the answer. It does not ask to join. */
function greet(
  { primitives }: Probing,
  target: Address,
  context: SecureContext | undefined,
  protocol: number,
): Promise<Answer> {
  const hello = new Writer(primitives.text);
  const kind = allMessages.encode(hello, { kind: "hello", role: "joiner", name: PROBE_NAME, instance: 0, process: 0 });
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
      if (received.length < FRAME_HEADER_BYTES) return;
      if (received.readUInt16BE() !== FRAME_MAGIC) return end("silent");
      end({ protocol: received.readUInt8(2), clusterId: received.readBigUInt64BE(16) });
    });
    socket.write(frameFor(protocol, kind, hello.take()));
  });
}
