/**
 * Logs the progress of building the sorted index and secondary indexes, and signals when a starting node need not wait
 * for the build any longer (I574).
 */
import type { Clock, Log, Node } from "@kvorum/core";

const LOOK_MS = { starting: 10, running: 1_000 };
/**
 * While the node builds its sorted index or a secondary index, the progress is logged after `first` milliseconds at the
 * earliest, and then about every `further`. A build that ends sooner, like that for a new table, logs no progress.
 */
const TELL_MS = { first: 500, further: 5_000 };
const NO_ROOM =
  "the disk is too full to build the sorted index of keys; add space or delete keys, and the build continues. " +
  "Until then, ranges, lists and indexes need other members";

export function watchBuild(
  node: Pick<Node, "orderProgress">,
  clock: Clock,
  log: Log,
): { readonly built: Promise<void>; readonly end: () => void } {
  const built = Promise.withResolvers<void>();
  let isStarting = true;
  let build: { readonly beganMs: number; tellAtMs: number; isTold: boolean; isOutOfRoom: boolean } | undefined;
  let cancel: () => void;
  const look = (): void => {
    const progress = node.orderProgress();
    const nowMs = clock.monotonicMs();
    if (progress === undefined) {
      if (build?.isTold === true) log("info", "the build is complete", { ms: Math.round(nowMs - build.beganMs) });
      build = undefined;
    } else {
      const percent = Math.floor(progress.share * 100);
      build ??= { beganMs: nowMs, tellAtMs: nowMs + TELL_MS.first, isTold: false, isOutOfRoom: false };
      if (progress.isOutOfRoom ? !build.isOutOfRoom : nowMs >= build.tellAtMs) {
        if (progress.isOutOfRoom) log("error", NO_ROOM, { percent });
        else log("info", progress.isAwaited ? "building the sorted index of keys" : "building indexes", { percent });
        build.tellAtMs = nowMs + TELL_MS.further;
        build.isTold = true;
      }
      build.isOutOfRoom = progress.isOutOfRoom;
    }
    // An embedded node's `open` and the `ready` line of `kvorum start` wait for `built`, and so for the sorted index.
    // They must not wait if the disk is too full for the build, because the node is needed to delete keys and make
    // room.
    isStarting &&= progress?.isAwaited === true && !progress.isOutOfRoom;
    if (!isStarting) built.resolve();
    cancel = clock.after(isStarting ? LOOK_MS.starting : LOOK_MS.running, look);
  };
  look();
  return { built: built.promise, end: () => cancel() };
}
