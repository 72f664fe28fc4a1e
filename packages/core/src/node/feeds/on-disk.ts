/** Keeps a follower from learning of a write that a crash or a full disk could still undo. */
import { wait, type Task } from "../../base/task.js";
import type { MetaWrite, Storage } from "../../ports/storage.js";
import type { Replica } from "../replica/replica.js";

export interface DiskParts {
  readonly storage: Pick<Storage, "apply">;
  readonly replica: Pick<Replica, "writer">;
}

/**
 * Call this before a read, which may return writes that are not fsynced yet. After the read, the returned function
 * waits until they are, and returns false if the disk has refused one of them.
 *
 * It makes a write of its own, with `meta`, because the store completes a write only when all earlier ones are on disk.
 */
export function beforeRead({ storage, replica }: DiskParts): (meta?: () => MetaWrite[]) => Task<boolean> {
  const { rollbacks } = replica.writer;
  return function* (meta) {
    if (replica.writer.rollbacks !== rollbacks) return false;
    const error = yield* wait((done) => storage.apply(meta === undefined ? {} : { meta: meta() }, done));
    return error === undefined && replica.writer.rollbacks === rollbacks;
  };
}
