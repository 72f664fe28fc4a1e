/** Creates the parts of a node that remove tombstones and deleted buckets, and starts their jobs. */
import type { Jobs } from "../jobs.js";
import type { Followers } from "../membership/followers.js";
import { BucketSweeper, type BucketSweeperOptions } from "./bucket-sweeper.js";
import { Holds } from "./holds.js";
import { LinkHolds } from "./link-holds.js";
import { NoteReview, type NoteReviewOptions } from "./note-review.js";
import { Notes, type NotesOptions } from "./notes.js";
import { QuiescenceService, type QuiescenceServiceOptions } from "./quiescence-service.js";
import { Quiescence } from "./quiescence.js";
import { ReapService } from "./reap-service.js";
import { ReapTime } from "./reap-time.js";
import { SubscriptionProgress, type ProgressOptions } from "./subscription-progress.js";
import { Reaper, type ReaperOptions } from "./reaper.js";

type Needed = ReaperOptions &
  NotesOptions &
  NoteReviewOptions &
  QuiescenceServiceOptions &
  BucketSweeperOptions &
  ProgressOptions;

export interface TombstonesOptions extends Omit<
  Needed,
  "notes" | "linkHolds" | "holds" | "time" | "service" | "quiescence"
> {
  readonly jobs: Jobs;
  readonly followers: Followers;
}

export interface Tombstones {
  readonly notes: Notes;
  readonly linkHolds: LinkHolds;
  readonly progress: SubscriptionProgress;
  readonly time: ReapTime;
  /** Responds to the requests of other members' reapers. */
  readonly service: ReapService;
  readonly reaper: Reaper;
  readonly bucketSweeper: BucketSweeper;
  start(): void;
}

export function composeTombstones(options: TombstonesOptions): Tombstones {
  const { environment, jobs, storage, membership } = options;
  const { primitives, clock, log } = environment;
  const notes = new Notes(options, jobs.scope("notes on copies"));
  const linkHolds = new LinkHolds(environment, storage, options.followers.links);
  const time = new ReapTime({ primitives, clock, storage, log, wasTold: () => membership.wasTimeTold });
  const progress = new SubscriptionProgress(options);
  const holds = new Holds(options.followers, linkHolds, progress);
  const parts = { ...options, notes, linkHolds, holds, time };
  const quiescenceService = new QuiescenceService(parts, jobs.scope("tombstone removal"));
  const quiescence = new Quiescence({ ...parts, service: quiescenceService });
  const review = new NoteReview({ ...parts, quiescence });
  const service = new ReapService({ ...parts, quiescenceService });
  const reaper = new Reaper({ ...parts, service, quiescence });
  const bucketSweeper = new BucketSweeper(options);
  const start = (): void => {
    jobs.add("bucket deletion", bucketSweeper.run());
    jobs.add("notes on copies", review.run());
    jobs.add("tombstone removal", reaper.run());
  };
  return { notes, linkHolds, progress, time, service, reaper, bucketSweeper, start };
}
