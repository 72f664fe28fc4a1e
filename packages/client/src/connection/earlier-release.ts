/** The requests that a member of release 0.1 cannot read. It would close the connection, and with it end the client's other calls. */
import { isItem, isRegister, type Message } from "@kvorum/core/client";

const features: Partial<Record<Message["kind"], string>> = {
  "client-delete-bucket": "deleting a bucket",
  "client-entries": "a list of entries",
  "client-range": "a range",
  "client-watch": "watching",
  transact: "a transaction",
};

/** What the request needs a later release for, if it does. */
export function laterFeatureOf(message: Message): string | undefined {
  if (message.kind !== "get" && message.kind !== "put") return features[message.kind];
  if (isItem(message.id)) return "a sort key";
  return isRegister(message.id) ? "a consistent bucket" : undefined;
}
