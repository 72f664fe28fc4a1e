/** The envelope as the commands read it: a key with all its siblings. */
import type { Origin } from "@kvorum/core";
import type { SiblingDocument } from "../../doors/rest/keys/envelope.js";
import { failedError } from "../exit.js";
import type { HttpReply } from "./messages.js";
import { jsonOf } from "./replies.js";

export const envelopeType = "application/vnd.kvorum+json";

/** One value of a key, as the envelope shows it. */
export interface SiblingView extends SiblingDocument {
  readonly origin: Origin;
}

export interface Envelope {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string;
  readonly context: string | null;
  /** In a consistent bucket, instead of a context. */
  readonly version?: string;
  readonly siblings: readonly SiblingView[];
  /** If a merge was asked for: what it could not decide. */
  readonly paths?: readonly { readonly path: string; readonly kind: "conflict" | "unknown" }[];
}

/** A key, or an item of an ordered bucket, in a list with values. */
export type Entry = Pick<Envelope, "key" | "sort" | "siblings">;

export function isEnvelope(reply: HttpReply): boolean {
  return reply.headers["content-type"]?.startsWith(envelopeType) ?? false;
}

export function envelopeOf(reply: HttpReply): Envelope {
  const found = jsonOf(reply);
  if (Array.isArray(found["siblings"])) return found as unknown as Envelope;
  throw failedError("not-kvorum", "Not a Kvorum node", "the answer is no envelope of siblings");
}
