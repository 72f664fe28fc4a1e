// tier: more
/**
 * Plays fixed histories and ends the process at every one of their steps in turn: each append, flush, rotation, merge, index file and rename.
 * Everything acknowledged must still be there, nothing else may appear, and a second recovery must find the same, even if the first one was itself
 * ended at any step.
 */
import { Rng } from "@kvorum/core";
import { SimulatedDisk, type LogStorage, type SimulatedDiskOptions } from "@kvorum/store";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { contentOf, diskOptions, Ended, Life, open, Turns } from "./life.js";
import { Model, type Content } from "./model.js";

const BATCHES_A_LIFE = 40;
/** How many random power cuts are tried for each step. */
const CUTS = count(1, 4);

/** What is on the disk, and the model of what may be there, when the process ended. */
interface Played {
  readonly disk: SimulatedDisk;
  readonly model: Model;
  readonly isOver: boolean;
}

/** The kinds of steps that were reached, such as `append to .log` or `rename .idx.tmp .idx`. */
const walked = new Set<string>();

function kindOf(step: string): string {
  return step.replace(/[0-9]{8,}/g, "");
}

/**
 * Opens a store, writes until segments rotate and merge, ends it (closed or not), and does the same again. A number always gives the same history, up
 * to the step at which it ends.
 */
function play(history: number, endAt: number): Played {
  const rng = new Rng(history);
  let step = 0;
  const onStep = (what: string): void => {
    if (++step === endAt) throw new Ended();
    walked.add(kindOf(what));
  };
  let turns = new Turns(rng.fork("turns/1"));
  let model = new Model(new Map());
  let disk = new SimulatedDisk({ ...diskOptions(rng.fork("disk/1"), turns, 0), onStep });
  try {
    for (let life = 1; life <= 2; life++) {
      const storage = open(disk, turns);
      model = new Model(contentOf(storage, turns));
      new Life(storage, model, turns, rng.fork(`life/${life}`), life).play(BATCHES_A_LIFE);
      turns.until(() => model.unsettled === 0);
      turns.all();
      if (rng.fork(`end/${life}`).chance(0.5)) closeAll(storage, turns);
      // Even histories end after the first run, so that its steps are covered twice as often.
      if (life === 2 || history % 2 === 0) break;
      turns = new Turns(rng.fork("turns/2"));
      disk = disk.killed({ ...diskOptions(rng.fork("disk/2"), turns, 0), onStep });
    }
  } catch (error) {
    if (!(error instanceof Ended)) throw error;
    return { disk, model, isOver: false };
  }
  return { disk, model, isOver: true };
}

function closeAll(storage: LogStorage, turns: Turns): void {
  let isClosed = false;
  storage.close(() => (isClosed = true));
  turns.until(() => isClosed);
}

type MakeDisk = (options: SimulatedDiskOptions) => SimulatedDisk;

/** Opens the store on a disk. Returns what it holds, and the disk as recovery left it. */
function startOn(make: MakeDisk, rng: Rng): { readonly disk: SimulatedDisk; readonly found: Content } {
  const turns = new Turns(rng.fork("turns"));
  const disk = make(diskOptions(rng.fork("disk"), turns, 0));
  return { disk, found: contentOf(open(disk, turns), turns) };
}

/** Ends recovery at this step and returns the disk; undefined if recovery has fewer steps. */
function endedStart(make: MakeDisk, endAt: number, rng: Rng): SimulatedDisk | undefined {
  const turns = new Turns(rng.fork("turns"));
  const options = diskOptions(rng.fork("disk"), turns, endAt);
  const disk = make({
    ...options,
    onStep(what) {
      options.onStep?.(what);
      walked.add(kindOf(what));
    },
  });
  try {
    open(disk, turns);
    return undefined;
  } catch (error) {
    if (!(error instanceof Ended)) throw error;
    return disk;
  }
}

/**
 * Opens the store several times on what is left: each time the model must allow the content, and the content must be the same, also after a recovery
 * that was itself ended.
 */
function judge({ disk, model }: Played, rng: Rng, walksRecovery: boolean): void {
  const lefts: MakeDisk[] = [(options) => disk.copy(options)];
  for (let i = 0; i < CUTS; i++) {
    const drawn = rng.fork(`cut/${i}`);
    const left = disk.cut(diskOptions(drawn, new Turns(drawn), 0));
    lefts.push((options) => left.copy(options));
  }
  for (const [i, left] of lefts.entries()) {
    const own = rng.fork(`left/${i}`);
    const first = startOn(left, own.fork("first"));
    if (!model.allows(first.found))
      throw new Error(`a start found ${JSON.stringify([...first.found])}, of ${model.inspect()}`);
    const afterCut = startOn((options) => first.disk.cut(options), own.fork("second"));
    expect(afterCut.found, "after the power went again").toEqual(first.found);
    const afterKill = startOn((options) => first.disk.copy(options), own.fork("third"));
    expect(afterKill.found, "after it was killed").toEqual(first.found);
    for (let endAt = 1; walksRecovery; endAt++) {
      const ended = endedStart(left, endAt, own.fork(`ended/${endAt}`));
      if (ended === undefined) break;
      const isCut = endAt % 2 === 0;
      const make: MakeDisk = (options) => (isCut ? ended.cut(options) : ended.copy(options));
      const { found } = startOn(make, own.fork(`again/${endAt}`));
      // After a kill, recovery may see bytes that exist only in the kernel's memory. If the power fails before recovery has written them again, they
      // may be gone.
      if (i === 0 && isCut)
        expect(model.allows(found), `after a start that was cut off at its step ${endAt}`).toBe(true);
      else expect(found, `after a start that ended at its step ${endAt}`).toEqual(first.found);
    }
  }
}

describe("a fixed history, ended at each of its steps,", () => {
  const histories = Array.from({ length: count(1, 12) }, (_, i) => i + 2);

  it.each(histories)(
    "has all acknowledged writes: history %i",
    (history) => {
      let endAt = 1;
      for (; ; endAt++) {
        const rng = new Rng(history).fork(`end/${endAt}`);
        try {
          const played = play(history, endAt);
          judge(played, rng, endAt % count(60, 7) === 0);
          if (played.isOver) break;
        } catch (error) {
          throw new Error(`history ${history}, ended at step ${endAt}: ${(error as Error).message}`, { cause: error });
        }
      }
      expect(endAt, "a history of some length").toBeGreaterThan(100);
    },
    3_600_000,
  );

  it("reaches every kind of step that the log makes", () => {
    const kinds = [
      "append to .idx.tmp",
      "append to .log",
      "append to MANIFEST.tmp",
      "create .idx.tmp",
      "create .log",
      "create MANIFEST.tmp",
      "cut .log",
      "flush .idx.tmp",
      "flush .log",
      "flush MANIFEST.tmp",
      "flush the folder",
      "remove .idx",
      "remove .log",
      "rename .idx.tmp .idx",
      "rename MANIFEST.tmp MANIFEST",
    ];
    expect([...walked]).toEqual(expect.arrayContaining(kinds));
  });
});
