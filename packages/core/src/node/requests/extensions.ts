/** Gives a new version its change record, and marks it as a touch (decision 63). */
import { computedHere } from "../../base/computation.js";
import type { Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import { RECORD_CHANGES, type Recording } from "../../merging/patching.js";
import type { CausalContext } from "../../versions/context.js";
import type { KeyState } from "../../versions/key-state.js";
import { seenVersions } from "../../versions/reading/seen-versions.js";
import { isExpired, type Extension, type Sibling, type Touch } from "../../versions/sibling.js";
import { parseTouch } from "../../versions/touch.js";
import type { VersionVector } from "../../versions/version-vector.js";
import type { PutCommand } from "../../wire/messages.js";
import type { Request } from "../api/request.js";
import type { ExtensionParts } from "./collaborators.js";
import type { WritePlan } from "./write-plan.js";

interface Extended {
  readonly request: Request;
  readonly command: PutCommand;
  readonly context: CausalContext;
  readonly plan: WritePlan;
}

const NO_RULES = {};

export function hasExtension({ stateFormat }: ExtensionParts, { command, plan }: Extended): boolean {
  const isWanted = plan.changes !== undefined || (command.touch !== undefined && command.value !== undefined);
  return isWanted && stateFormat.isKnownToAll;
}

/** Only for a write that {@link hasExtension}. `held` returns this node's state of the key before the write. */
export function extensionOf(node: ExtensionParts, write: Extended, held: () => KeyState): Extension {
  const { changes } = write.plan;
  return { changes: changes === "compare" ? compared(node, write, held()) : changes, touch: touchOf(node, write) };
}

function touchOf({ injectedBugs }: ExtensionParts, { command, context }: Extended): Touch | undefined {
  if (command.touch === undefined || injectedBugs.has("touch-is-a-write")) return undefined;
  const { repeats, stamp } = parseTouch(command.touch);
  // Only the context is signed. With a stamp beyond it, the value would win over later writes.
  return { repeats, stamp: Math.min(stamp, context.stamp) as Stamp };
}

function compared(node: ExtensionParts, write: Extended, held: KeyState): Uint8Array | undefined {
  const input = comparisonOf(node, write, held);
  const record = input && computedHere(node.states.primitives, RECORD_CHANGES, input);
  return record?.ok === true ? record.value : undefined;
}

/** The new value, and what its writer had read. Without those versions there is no record, and never a guess. */
export function comparisonOf(node: ExtensionParts, write: Extended, held: KeyState): Recording | undefined {
  const { request, command, context } = write;
  const { value, contentType } = command;
  const read = versionsRead(node, request.key.hash, context.vector, [held]);
  if (read === undefined || value === undefined) return undefined;
  if (read.reduce((bytes, version) => bytes + version.value.length, 0) > limits.recordedReadBytesMax) return undefined;
  const { merge = NO_RULES, changes } = node.buckets.configOf(command.id);
  return { versions: read, written: { value, contentType }, rules: merge, changes };
}

/** The versions of the read with this context, if they are among the `held` states or those that were replaced lately. */
export function versionsRead(
  node: ExtensionParts,
  hash: bigint,
  seen: VersionVector,
  held: readonly KeyState[],
): readonly Sibling[] | undefined {
  const read = seenVersions(seen, knownStates(node, hash, held));
  // Nothing tells whether a value that has expired by now was still shown to the writer.
  const nowMs = node.clock.wallMs();
  return read?.some((version) => isExpired(version, nowMs)) === true ? undefined : read;
}

/** The held states, and then as many earlier ones as one write may spend time on. */
function* knownStates(
  { replica, states }: ExtensionParts,
  hash: bigint,
  held: readonly KeyState[],
): Iterable<KeyState> {
  yield* held;
  let bytesLeft = limits.recordedReadBytesMax;
  for (const body of replica.recent.of(hash)) {
    yield states.decode(body);
    if ((bytesLeft -= body.length) < 0) return;
  }
}
