/** What all chapters have in common: a cluster, something for the reader to do, and a sentence about what has happened. */
import { names } from "@kvorum/console";
import type { Cluster, Script } from "../cluster/cluster.js";
import type { Shopper } from "../cluster/shopper.js";
import { versionsText } from "../cluster/words.js";

/** `name` is unique on the page; tests find the control by it. `text` is shown in its place where the surroundings say the rest. */
interface Named {
  readonly name: string;
  readonly text?: string;
  readonly isOff?: boolean;
}

export interface Button extends Named {
  readonly kind: "button";
  /** Drawn as the obvious thing to do next. */
  readonly isMain?: boolean;
  /** Of buttons that are alternatives: whether this one is in force. */
  readonly isChosen?: boolean;
  press(): void;
}

export interface Slider extends Named {
  readonly kind: "slider";
  readonly value: number;
  readonly min: number;
  readonly max: number;
  set(value: number): void;
}

export type Control = Button | Slider;

export interface Task {
  readonly ask: string;
  readonly controls: readonly Control[];
}

/** A few words beside a node. The tones are the console's: `open` lacks something, `bad` has failed, `moving` is new. */
export interface Note {
  readonly text: string;
  readonly tone?: "open" | "bad" | "moving" | undefined;
}

export abstract class Chapter {
  /** What is happening or has just happened, made from what the nodes did. */
  told = "";
  isDone = false;
  /** Whether time also passes while nothing waits. If not, the same choices always give the same states. */
  readonly isEndless: boolean = false;
  /** Whether the page shows every version on every disk, with its clock. */
  readonly showsDisks: boolean = false;
  /** How many times slower than real time the followed messages fly. */
  slowness = 36;
  readonly shoppers: readonly Shopper[] = [];
  /** The partitions that the ring emphasises; undefined for all. */
  marked: readonly number[] | undefined;
  /** The node whose cells the ring emphasises. */
  newcomer: string | undefined;
  /** The ring shows the way of each followed message after this one. */
  trailAfter = 0;

  constructor(readonly cluster: Cluster) {}

  abstract task(): Task;

  /** All controls, also those outside the task. */
  controls(): readonly Control[] {
    return this.task().controls;
  }

  /** By default, what the node's disk holds of the cart. */
  noteOn(name: string): Note | undefined {
    const versions = this.cluster.versionsOn(name);
    const hints = this.cluster.hintsOn(name);
    if (versions.length === 0) return undefined;
    const text = `${versionsText(versions)}${hints.length > 0 ? `, for ${names(hints)}` : ""}`;
    return { text, tone: versions.length > 1 || hints.length > 0 ? "open" : undefined };
  }

  /** What the ring says beside a client. */
  noteOnClient(_shopper: Shopper): Note | undefined {
    return undefined;
  }

  /** A button that begins a script, which ends when its last message has arrived. */
  protected action(name: string, script: () => Script, isMain = true): Button {
    const { cluster } = this;
    function* whole(): Script {
      yield* script();
      yield () => cluster.traffic.flying.length === 0;
    }
    const press = (): void => {
      this.trailAfter = cluster.traffic.sent;
      cluster.begin(whole());
    };
    return { kind: "button", name, isMain, press };
  }

  /** Waits until these nodes hold the same versions of the cart. */
  protected *untilEqual(nodes: readonly string[]): Script {
    const heldBy = (name: string): string =>
      this.cluster
        .versionsOn(name)
        .map(({ stamp }) => stamp)
        .join();
    yield () => new Set(nodes.map(heldBy)).size === 1;
  }
}
