/** A register in the form of an available key's state, for clients and for all that only shows, counts or lists keys. */
import type { KeyState } from "../versions/key-state.js";
import type { Sibling } from "../versions/sibling.js";
import { VersionVector } from "../versions/version-vector.js";
import type { Register } from "./register.js";

const NO_VALUE = new Uint8Array();

/** One sibling, a tombstone if there is no value, whose dot is made of the version. Never merge or store the result. */
export function asKeyState({ content, stamp }: Pick<Register, "content" | "stamp">): KeyState {
  const { version, value } = content;
  const dot = { actor: { instance: 0, boot: version.epoch, birth: version.round, chain: 0 }, n: version.n || 1 };
  const vector = VersionVector.of(dot);
  const origin = { node: "", fallback: false, context: false };
  const sibling: Sibling = {
    dot,
    clock: vector,
    stamp,
    deleted: value === undefined,
    contentType: value?.contentType ?? "",
    value: value?.bytes ?? NO_VALUE,
    origin: value?.writer === undefined ? origin : { ...origin, writer: value.writer },
  };
  const expiresAtMs = value?.expiresAtMs;
  return { siblings: [expiresAtMs === undefined ? sibling : { ...sibling, expiresAtMs }], vector };
}
