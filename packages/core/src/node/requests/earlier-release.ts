/** Adapts responses for clients of release 0.1. */
import type { Message } from "../../wire/messages.js";
import type { States } from "../replica/states.js";

/**
 * Clients of release 0.1 decode a key's state themselves, and do not know the fields that format 3 has added, such as
 * change records. So those fields are removed from the states that they get (I279).
 */
export function forProtocol1(answer: Message, states: Pick<States, "withoutExtensions">): Message {
  if (answer.kind === "got") return { ...answer, body: states.withoutExtensions(answer.body) };
  if (answer.kind !== "client-states-said") return answer;
  return { ...answer, keys: answer.keys.map(({ key, state }) => ({ key, state: states.withoutExtensions(state) })) };
}
