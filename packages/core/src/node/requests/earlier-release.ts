/** How requests of release 0.1 are understood, and what it gets as answers. */
import type { Message } from "../../wire/messages.js";
import type { KeyAsked } from "../../wire/shared/shared-messages.js";
import type { Placements } from "../membership/placements.js";
import type { States } from "../replica/states.js";

/**
 * Its members expect a replica to serve an epoch next to its own, and name none when they ask about a whole partition.
 * Such requests get this node's epoch. That is safe, because each step waits for all members while there is such a one.
 */
export function fromProtocol1(request: Message, placements: Pick<Placements, "of" | "keyOf">): Message {
  const adapted = <T extends KeyAsked>(asked: T): T => {
    const { epoch } = placements.of(placements.keyOf(asked.id).partition);
    return Math.abs(epoch - asked.epoch) === 1 ? { ...asked, epoch } : asked;
  };
  switch (request.kind) {
    case "fetch":
    case "digest":
    case "store":
      return adapted(request);
    case "digests":
      return { ...request, keys: request.keys.map(adapted) };
    case "stores":
      return { ...request, states: request.states.map(adapted) };
    case "list":
    case "index":
    case "pull":
      return { ...request, epoch: placements.of(request.partition).epoch };
    default:
      return request;
  }
}

/** Its clients decode states themselves, and know no format 3. They get states without what it adds (I279). */
export function forProtocol1(answer: Message, states: Pick<States, "withoutExtensions">): Message {
  if (answer.kind === "got") return { ...answer, body: states.withoutExtensions(answer.body) };
  if (answer.kind !== "client-states-said") return answer;
  return { ...answer, keys: answer.keys.map(({ key, state }) => ({ key, state: states.withoutExtensions(state) })) };
}
