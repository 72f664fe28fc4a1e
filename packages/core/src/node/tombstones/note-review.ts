/**
 * Ends notes while the noted members are up, also in partitions without tombstones (I321). Otherwise a member that once
 * had a copy would hold up that partition's tombstones whenever it is away.
 */
import { IDLE, noteFailure, sleep, type Task } from "../../base/task.js";
import { EVERYONE } from "../../replication/copy-notes.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { STABLE } from "../../ring/assignment.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Notes } from "./notes.js";
import type { Quiescence } from "./quiescence.js";

export interface NoteReviewOptions {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly epochs: InFlightEpochs;
  readonly notes: Notes;
  readonly quiescence: Quiescence;
}

export class NoteReview {
  readonly #options: NoteReviewOptions;

  constructor(options: NoteReviewOptions) {
    this.#options = options;
  }

  *run(): Task {
    const { clock, settings } = this.#options.environment;
    for (;;) {
      yield* sleep(clock, settings.reapIntervalMs, IDLE);
      const due = this.#due();
      if (due.length > 0) yield* this.#review(due);
    }
  }

  /** A quiescence check shows that the noted members have no copies left. Those that have not confirmed stay noted. */
  *#review(due: readonly number[]): Task {
    const { placements, epochs, notes, quiescence } = this.#options;
    const partitions = due.map((partition) => ({ partition, epoch: placements.of(partition).epoch }));
    const members = due.flatMap((partition) => [...placements.of(partition).all, ...notes.copies.of(partition)]);
    // The check does not cover the copies that this node sends from now on.
    const since = epochs.turn();
    const check = yield* quiescence.prove(partitions, members);
    if (check === undefined)
      return yield* noteFailure("a member was removed, or this node has older messages in flight");
    for (const { partition, epoch } of partitions) {
      if (!check.partitions.has(partition) || placements.of(partition).epoch !== epoch) continue;
      const left = quiescence.left(check, partition);
      if (left !== undefined) notes.end(partition, since, left);
    }
  }

  /** The partitions in which a check can end a note, or make up for the notes of members that have left. */
  #due(): number[] {
    const { placements, notes, quiescence } = this.#options;
    const { copies, departures } = notes;
    const mayEnd = (name: string): boolean => name === EVERYONE || quiescence.isUp(name) || quiescence.isRemoved(name);
    const due = new Set([...copies.partitions].filter((partition) => copies.of(partition).some(mayEnd)));
    for (const partition of departures === 0 ? [] : placements.owned) {
      if (copies.provenFor(partition) !== departures) due.add(partition);
    }
    // Hints for an owner that is away, and for a partition that is changing owners, would let no check pass.
    return [...due].filter((partition) => {
      const { phase, all } = placements.of(partition);
      return phase === STABLE && all.every((owner) => quiescence.isUp(owner));
    });
  }
}
