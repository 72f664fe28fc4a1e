/** A patch of a consistent key that a schema must check, and that cannot run as an update. */
import { versionOfTag } from "@kvorum/core/client";
import { preparePatch, type PatchBody, type Typed } from "../buckets/checked-patch.js";
import { keeping } from "../buckets/kept.js";
import { ConditionFailedError } from "../errors.js";
import type { Key } from "../base/key.js";
import type { Deadline } from "../waits/deadline.js";
import type { ConsistentPatchOptions } from "./options.js";
import { heldIn, type Registers } from "./registers.js";

/** Returns the patch to send, and its options. If its start had to be stored first, their `ifVersion` names that. */
export async function preparedPatch<T>(
  registers: Registers<T>,
  key: Key,
  patch: PatchBody,
  options: ConsistentPatchOptions,
  deadline: Deadline,
): Promise<{ readonly bytes: Uint8Array; readonly options: ConsistentPatchOptions }> {
  const { ifVersion, ifExists, idempotencyKey, signal, ttl, expires } = options;
  const isConditional = ifVersion !== undefined && ifVersion !== "*";
  let prepared = options;
  for (;;) {
    const read = await registers.read(key, { signal }, deadline);
    const old = read && heldIn(read);
    if (
      old === undefined ? ifVersion !== undefined || ifExists : isConditional && versionOfTag(ifVersion) !== old.version
    )
      return { bytes: patch.bytes, options };
    const storeStart = async ({ bytes, contentType }: Typed): Promise<void> => {
      const condition = old ? { ifVersion: old.version, ...keeping(old.expires) } : { ifAbsent: true, ttl, expires };
      const { version } = await registers.write(key, bytes, contentType, { signal, ...condition }, deadline);
      if (isConditional) prepared = { ...options, ifVersion: version };
    };
    try {
      const bytes = await preparePatch(registers, key, { patch, old, idempotencyKey, storeStart }, deadline);
      return { bytes, options: prepared };
    } catch (error) {
      if (!(error instanceof ConditionFailedError)) throw error;
    }
  }
}
