/** Gets the first ring of a new client from the seed that answers first. */
import { parseAddress } from "./address.js";
import type { ClientSession } from "./client-session.js";
import { KvorumError, TimeoutError, UnreachableError } from "./errors.js";
import { FIRST_RELEASE, FULL_STOP, runsFirstRelease, THIS_RELEASE } from "./first-release.js";
import { isPassing } from "./passing.js";
import { onAbort } from "./waits/aborts.js";

/** Time between two attempts. The next one begins although the last may still be waiting. */
const ASK_AGAIN_MS = 250;
const LOOPBACK = /^(127\.|::1$)/;

/**
 * Asks the seeds for the ring until one answers or the timeout passes. Seeds may still be starting, and their names may not resolve yet.
 * A seed that does not answer does not delay the next one. `plainSeeds`: those without TLS, which may be members of the first release.
 */
export function firstRing(
  session: ClientSession,
  timeoutMs: number,
  signal?: AbortSignal,
  plainSeeds: readonly string[] = [],
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  return new Promise((resolve, reject) => {
    let failure: unknown = new TimeoutError("read", timeoutMs);
    let timer: NodeJS.Timeout | undefined;
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      session.watchUnmet(undefined);
      forget?.();
      settle();
    };
    const forget = signal && onAbort(signal, () => end(() => reject(signal.reason)));
    const probed = new Set<string>();
    const old = new Set<string>();
    const probe = async (seed: string): Promise<void> => {
      probed.add(seed);
      if (!(await runsFirstRelease(parseAddress(seed)))) return;
      old.add(seed);
      // Another seed may still answer.
      if (plainSeeds.every((each) => old.has(each))) end(() => reject(tooOld(old)));
    };
    let isRefusedHere = false;
    session.watchUnmet((seed, { isCutOff, error }) => {
      isRefusedHere ||= error?.code === "ECONNREFUSED" && LOOPBACK.test(error.address ?? "");
      if (isCutOff && plainSeeds.includes(seed) && !probed.has(seed)) void probe(seed);
    });
    const ask = (): void => {
      const leftMs = endMs - performance.now();
      if (leftMs <= 0)
        return end(() => reject(old.size > 0 ? tooOld(old) : afterAll(failure, timeoutMs, isRefusedHere)));
      timer = setTimeout(ask, Math.min(ASK_AGAIN_MS, leftMs));
      session.refreshRing().then(
        () => end(resolve),
        (error: unknown) => {
          failure = error;
          if (!(error instanceof KvorumError && isPassing(error))) end(() => reject(error));
        },
      );
    };
    ask();
  });
}

function tooOld(seeds: ReadonlySet<string>): KvorumError {
  const met = `${FIRST_RELEASE} at ${[...seeds].join(", ")} cannot work with this client, ${THIS_RELEASE}`;
  return new KvorumError("protocol", `${met}: ${FULL_STOP}`);
}

/** The error of the whole wait, made from that of the last attempt. `isRefusedHere`: no process listens at a seed on this machine. */
function afterAll(failure: unknown, timeoutMs: number, isRefusedHere: boolean): unknown {
  if (failure instanceof TimeoutError) return new TimeoutError("read", timeoutMs);
  if (!(failure instanceof UnreachableError)) return failure;
  const hint = isRefusedHere ? ". Is a cluster running? `npx kvorum dev` starts one here" : "";
  return new UnreachableError(`${failure.message}; tried for ${timeoutMs} ms${hint}`);
}
