/**
 * Validates a patch of a strongly consistent key against the schema, if the patch cannot run as an `update` because it
 * has `ifVersion`, `idempotencyKey` or `expires`.
 */
import { versionOfTag } from "@kvorum/core/client";
import { preparePatch, type PatchBody, type Typed } from "../plain/checked-patch.js";
import { keeping } from "../../options/kept.js";
import { ConditionFailedError } from "../../base/errors.js";
import type { Key } from "../../base/key.js";
import type { Deadline } from "../../base/waits/deadline.js";
import type { ConsistentPatchOptions } from "../../options/consistent.js";
import { heldIn, type Registers } from "./registers.js";

/**
 * Reads the key, checks that the schema accepts the patched value, and returns the patch and the options to send. If
 * the schema has to migrate the stored value or add defaults to it, that converted value is written first. This write
 * would make the caller's own condition (a specific `ifVersion`, or `ifAbsent`) fail, so the returned options require
 * the version of this write instead. A patch whose condition does not hold is returned unchecked, for the owner to
 * reject.
 */
export async function preparedPatch<T>(
  registers: Registers<T>,
  key: Key,
  patch: PatchBody,
  options: ConsistentPatchOptions & { readonly ifAbsent?: boolean },
  deadline: Deadline,
): Promise<{ readonly bytes: Uint8Array; readonly options: ConsistentPatchOptions }> {
  const { ifVersion, ifAbsent = false, ifExists, idempotencyKey, signal, ttl, expires } = options;
  const isOfVersion = ifVersion !== undefined && ifVersion !== "*";
  let prepared = options;
  for (;;) {
    const read = await registers.read(key, { signal }, deadline);
    const old = read && heldIn(read);
    const willFail =
      old === undefined
        ? ifVersion !== undefined || ifExists
        : ifAbsent || (isOfVersion && versionOfTag(ifVersion) !== old.version);
    if (willFail) return { bytes: patch.bytes, options };
    const storeStart = async ({ bytes, contentType }: Typed): Promise<void> => {
      const condition = old ? { ifVersion: old.version, ...keeping(old.expires) } : { ifAbsent: true, ttl, expires };
      const { version } = await registers.write(key, bytes, contentType, { signal, ...condition }, deadline);
      if (isOfVersion || ifAbsent) prepared = { ...options, ifVersion: version, ifAbsent: false };
    };
    try {
      const bytes = await preparePatch(registers, key, { patch, old, idempotencyKey, storeStart }, deadline);
      return { bytes, options: prepared };
    } catch (error) {
      if (!(error instanceof ConditionFailedError)) throw error;
    }
  }
}
