/** Makes the fsyncs of a running process late. strace does that in the kernel, so it also works for programs that bypass the C library, as etcd does. */
import { join } from "node:path";
import { Child, scratchFolder } from "../child.js";
import { until } from "../cluster.js";

const SYNCS = "fsync,fdatasync";

/** Resolves when the disk is slow, with a function that makes it fast again. */
export async function slowDisk(server: Child, delayMs: number): Promise<() => Promise<void>> {
  const inject = `inject=${SYNCS}:delay_enter=${delayMs * 1_000}`;
  const args = ["-f", "-o", join(scratchFolder(), "trace"), "-e", `trace=${SYNCS}`, "-e", inject];
  const tracer = Child.run("strace", "strace", [...args, "-p", String(server.pid)]);
  const check = (): void => {
    if (!tracer.hasEnded) return;
    const remedy = "slow-disk needs the permission to trace a process: run it as root, or leave it out with --events";
    throw new Error(`strace has ended: ${tracer.lastWords.trim()}\n${remedy}`);
  };
  await until("strace is attached", () => tracer.hasEnded || tracer.lastWords.includes("attached"));
  check();
  return async () => {
    check();
    await tracer.stop();
  };
}
