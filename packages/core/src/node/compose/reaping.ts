/** Creates the parts of a node that remove tombstones. */
import { NoteReview, type NoteReviewOptions } from "../tombstones/note-review.js";
import { QuiescenceService, type QuiescenceServiceOptions } from "../tombstones/quiescence-service.js";
import { Quiescence } from "../tombstones/quiescence.js";
import { ReapService } from "../tombstones/reap-service.js";
import { ReapTime } from "../tombstones/reap-time.js";
import { Reaper, type ReaperOptions } from "../tombstones/reaper.js";

type Made = "time" | "service" | "quiescence" | "review";

export type ReapingOptions = Omit<ReaperOptions & NoteReviewOptions & QuiescenceServiceOptions, Made>;

export function composeReaping(options: ReapingOptions): {
  readonly service: ReapService;
  readonly reaper: Reaper;
  readonly time: ReapTime;
} {
  const { environment, storage, membership } = options;
  const { primitives, clock, log } = environment;
  const time = new ReapTime({ primitives, clock, storage, log, wasTold: () => membership.wasTimeTold });
  const quiescenceService = new QuiescenceService(options);
  const quiescence = new Quiescence({ ...options, service: quiescenceService });
  const review = new NoteReview({ ...options, quiescence });
  const service = new ReapService({ ...options, time, quiescenceService });
  return { time, service, reaper: new Reaper({ ...options, time, service, quiescence, review }) };
}
