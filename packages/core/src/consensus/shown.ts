/**
 * Presents a register as if it were the state of an eventually consistent key. Clients, and code that only displays,
 * counts or lists keys, can then handle both kinds alike.
 */
import type { KeyState } from "../versions/key-state.js";
import type { Sibling } from "../versions/sibling.js";
import { VersionVector } from "../versions/version-vector.js";
import type { Register } from "./register.js";

const NO_VALUE = new Uint8Array();

/**
 * Converts a register into a state with one sibling, which is a tombstone if there is no value. Its dot is made up from
 * the register's version, so the result must never be merged or stored.
 */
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
