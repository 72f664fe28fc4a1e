/** Judges one cell of the table by what its users did and were shown (I2700, I2701). It knows nothing of versions or records. */
import type { Document } from "@kvorum/client";
import type { Violation } from "../../run/result.js";
import { partIn, PARTS, TRACE, type Booking, type Part } from "./bookings.js";
import type { LifeEvent } from "./events.js";
import type { PublicWrite } from "./writes.js";

export interface Story {
  readonly write: PublicWrite;
  readonly event: LifeEvent;
  /** Whether the writer reads before the event. */
  readonly isEarly: boolean;
  /** Whether the writer is cut off from the event, so that the cluster learns of both only afterwards. */
  readonly isFar: boolean;
  hasTrace?: boolean;
  error?: Error & { readonly code?: string; readonly effect?: string };
}

export function judgeStory(story: Story, end: Document<Booking> | undefined): Violation[] {
  const { write, event, isEarly, isFar, error } = story;
  const found: Violation[] = [];
  const report = (invariant: string, what: string): unknown => {
    const how = `${write.name}, read ${isEarly ? "before" : "after"} it${isFar ? ", across a cut" : ""}`;
    const shown = JSON.stringify(end && { value: end.value, questions: end.questions });
    return found.push({ invariant, what: `${event.name}, and then ${how}: ${what}. It ends as ${shown}` });
  };
  const isStale = isFar || isEarly;

  if (write.isSave && isEarly && !isFar && event.ends === "booking" && event.successor !== undefined) {
    if (error?.code !== "condition-failed" || error.effect !== "none")
      report("a-late-save-is-refused", error?.message ?? "it has succeeded");
  } else if (error !== undefined && !mayFailWith(story, error.code)) {
    report("no-ordinary-call-is-refused", error.message);
  }

  const candidates = end?.questions.flatMap((each) => each.candidates.map(({ value }) => value as Booking)) ?? [];
  for (const value of [end?.value, ...candidates])
    for (const part of typeof value === "object" ? PARTS.map((name) => partIn(value, name)) : [])
      if (creationsIn(part).size > 1)
        report("a-change-reaches-its-creation", `${JSON.stringify(part)} mixes two creations`);

  const isDeleted = write.name === "delete" && (event.ends !== "booking" || !isStale);
  if (event.ends && event.successor && !isDeleted && partIn(end?.value, event.ends)?.creation !== event.successor)
    report("the-successor-is-shown", `the ${event.ends} of ${event.successor} is not shown`);

  // An editor cannot renew the expiry, so the booking takes its change along.
  const mayHaveExpired = event.start === "expiring" && write.name.endsWith("editor");
  if (story.hasTrace && !mayHaveExpired && !JSON.stringify([end?.value, candidates]).includes(TRACE))
    report("no-trace-is-lost", "its trace is gone");
  if (error?.effect === "none" && JSON.stringify(end ?? null).includes(TRACE))
    report("no-trace-is-invented", "the refused write has left its trace");
  return found;
}

function mayFailWith({ write, event }: Story, code: string | undefined): boolean {
  const isGone = event.ends === "booking";
  if (write.name === "patch") return code === "not-found" && (isGone || event.start === "missing");
  if (write.name === "decide") return code === "condition-failed" || (code === "not-found" && isGone);
  // An editor asks before it brings back a document of which no tombstone is left.
  return write.name.endsWith("editor") && code === "outcome-unknown" && isGone;
}

function creationsIn(part: Part | undefined): Set<unknown> {
  return new Set(Object.values(part ?? {}).filter((value) => typeof value === "string"));
}
