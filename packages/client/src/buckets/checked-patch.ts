/** The cluster knows no schema. So the client applies a patch itself, and lets the schema see the result before it is written (SPEC, I632). */
import {
  PATCH_VALUE,
  replacementProblem,
  sharedLimits,
  type Outcome,
  type PatchType,
  type Primitives,
} from "@kvorum/core/client";
import { errorOf, ValidationError } from "../errors.js";
import { clusterKeyOf, type Key } from "../base/key.js";
import { nodeText, textOf } from "../base/primitives.js";
import { Recent } from "../transports/recent.js";
import type { Held, Requests, Target } from "../updating/target.js";
import { Update } from "../updating/update.js";
import type { Deadline } from "../waits/deadline.js";
import type { PatchOptions } from "./options.js";
import { accepted } from "./values.js";

type Typed = Pick<Held, "bytes" | "contentType">;

export interface PatchBody {
  readonly bytes: Uint8Array;
  readonly type: PatchType;
  /** It would replace the whole value, which its caller may not know. So it is checked against that value first. */
  readonly isSuspect: boolean;
}

/** The calls with an idempotency key that have passed. A retry would be checked against its own result. */
const passed = new Recent<true>(sharedLimits.clientOwnWritesMax);

/** For a patch that is then sent as it is, so that another write can come between. Other faults are left to the cluster to name. */
export async function checkPatch<T>(
  target: Pick<Target<T>, "name" | "transport" | "codec">,
  key: Key,
  { patch, old, idempotencyKey }: { patch: PatchBody; old: Typed | undefined; idempotencyKey: string | undefined },
  deadline: Deadline,
): Promise<void> {
  const call = idempotencyKey && `${JSON.stringify(idempotencyKey)} ${clusterKeyOf(target, key)}`;
  if (call && passed.get(call)) return;
  const result = applied(patch, old);
  if (!result.ok) return;
  await accepted(target.codec, result.value, deadline);
  if (call) passed.set(call, true);
}

/** An update has neither of these options. */
export function fitsUpdate({ idempotencyKey, expires }: PatchOptions): boolean {
  return idempotencyKey === undefined && expires === undefined;
}

/** The patch as an update, which writes exactly the value that the schema has seen. */
export function patchAsUpdate<T, Result>(
  { name, transport, codec, options: defaults }: Target<T>,
  requests: Requests,
  { key, patch, options }: { key: Key; patch: PatchBody; options: PatchOptions },
  deadline: Deadline,
): Update<unknown, Result> {
  let bytes: Uint8Array;
  const change = (old: unknown): unknown => {
    const result = applied(patch, old as Held | undefined);
    if (!result.ok) throw errorOf(result.failure);
    ({ bytes } = result.value);
    return accepted(codec, result.value, deadline);
  };
  const target: Target<unknown> = {
    name,
    transport,
    codec,
    options: defaults,
    isOfClient: true,
    decoded: (held) => held,
    encoded: () => bytes,
  };
  return new Update(
    target,
    requests,
    key,
    change,
    { explain: options.explain, ifExists: options.ifExists, ttl: options.ttl ?? defaults.ttl },
    deadline,
  );
}

function applied(patch: PatchBody, old: Typed | undefined): Outcome<Typed> {
  const problem = patch.isSuspect ? replacementProblem(textOf(patch.bytes), old && textOf(old.bytes)) : undefined;
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return PATCH_VALUE.run({ patch, old, valueBytesMax: sharedLimits.clientFrameBytesMax }, {
    text: nodeText,
  } as Primitives);
}
