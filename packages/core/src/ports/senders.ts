/**
 * Which messages each side of a connection may send, and how large they may be. A frame that is not allowed is refused
 * by its header, before its payload is buffered or decoded.
 */
import { sharedLimits } from "../base/limits.js";
import type { Sender, Size } from "../wire/descriptor.js";
import type { AllowedFrames } from "../wire/frame.js";
import { descriptors } from "../wire/messages.js";

export type { Sender };

const bytesMax: Readonly<Record<Size, number>> = {
  small: sharedLimits.smallFrameBytesMax,
  list: sharedLimits.listFrameBytesMax,
  any: Infinity,
};

const allowed = new Map<Sender, AllowedFrames>();

export function framesFrom(sender: Sender): AllowedFrames {
  const known = allowed.get(sender);
  if (known !== undefined) return known;
  const frames: (number | undefined)[] = [];
  for (const { number, size, senders } of Object.values(descriptors)) {
    const isUnknown = sender === "stranger" || sender === "challenged";
    const most = isUnknown ? sharedLimits.helloBytesMax : bytesMax[size];
    if (senders.includes(sender)) frames[number] = most;
  }
  allowed.set(sender, frames);
  return frames;
}
