/**
 * A *note* records that this node has sent a copy of a partition's data to a member that is not an owner (notes.ts).
 * This job removes notes that are no longer needed, while the noted members are up, even in partitions without
 * tombstones (I321). Otherwise a member that once had a copy would block the reaping of that partition whenever it is
 * down.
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

  /**
   * This node keeps a *note* of each non-owner to which it has sent copies of a partition's keys. This task asks those
   * members, in a quiescence check, to confirm that they no longer have any copies of these partitions, and then
   * removes the notes. The note about a member that has not confirmed stays.
   */
  *#review(due: readonly number[]): Task {
    const { placements, epochs, notes, quiescence } = this.#options;
    const partitions = due.map((partition) => ({ partition, epoch: placements.of(partition).epoch }));
    const members = due.flatMap((partition) => [...placements.of(partition).all, ...notes.copies.of(partition)]);
    // Mark the moment at which the quiescence check below begins, in which non-owners confirm that they have no copies
    // of these partitions' keys. That proves nothing about copies that this node sends to them afterwards, so only the
    // notes about earlier copies may be removed.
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

  /**
   * Returns the partitions whose *notes* are worth checking now. Notes say to which non-owners copies of a partition's
   * keys were sent. Either a noted member is up or was removed, so its note may be dropped. Or a member has left the
   * cluster and its own notes are gone, so the remaining members must be asked whether they have copies.
   */
  #due(): number[] {
    const { placements, notes, quiescence } = this.#options;
    const { copies, departures } = notes;
    const mayEnd = (name: string): boolean => name === EVERYONE || quiescence.isUp(name) || quiescence.isRemoved(name);
    const due = new Set([...copies.partitions].filter((partition) => copies.of(partition).some(mayEnd)));
    for (const partition of departures === 0 ? [] : placements.owned) {
      if (copies.provenFor(partition) !== departures) due.add(partition);
    }
    // The returned partitions get a quiescence check, in which the non-owners that were sent copies of their keys, such
    // as fallbacks, must confirm that they have none left. Leave out partitions with an owner that is down, or whose
    // owners are changing. A fallback cannot deliver its hints then, so it would have to keep its copies.
    return [...due].filter((partition) => {
      const { phase, all } = placements.of(partition);
      return phase === STABLE && all.every((owner) => quiescence.isUp(owner));
    });
  }
}
