/** What clients of release 0.1 get as answers. */
import type { Message } from "../../wire/messages.js";
import type { States } from "../replica/states.js";

/** They decode states themselves, and know no format 3. They get states without what it adds (I279). */
export function forProtocol1(answer: Message, states: Pick<States, "withoutExtensions">): Message {
  if (answer.kind === "got") return { ...answer, body: states.withoutExtensions(answer.body) };
  if (answer.kind !== "client-states-said") return answer;
  return { ...answer, keys: answer.keys.map(({ key, state }) => ({ key, state: states.withoutExtensions(state) })) };
}
