/** Several sites and the lines between them, with the checkers that watch all the time. A site's address is its name. */
import { Rng, type LinkMessage } from "@kvorum/core";
import { watchForBugs } from "../check/bugs.js";
import { RunDigest } from "../digest.js";
import type { RunOptions } from "../run/runner.js";
import { Story } from "../story.js";
import type { WorldShape } from "../world/shape.js";
import { Timeline } from "../world/timeline.js";
import { nameOfId } from "./buckets.js";
import { DiskWatch } from "./check/disk-watch.js";
import { watchOffers } from "./check/narrowing.js";
import { watchStatus } from "./check/status.js";
import { begin, type Routine } from "../workload/routines.js";
import { Ledger } from "./ledger.js";
import { Line } from "./line.js";
import { Site } from "./site.js";

export class LinkedWorld {
  readonly timeline = new Timeline(new RunDigest());
  readonly sites: Site[] = [];
  readonly lines: Line[] = [];
  readonly ledger = new Ledger();
  readonly disks: DiskWatch;
  readonly rng: Rng;
  /** Of each new line. */
  bytesPerMs = Infinity;

  constructor(
    seed: number,
    readonly options: RunOptions,
  ) {
    this.rng = new Rng(seed);
    this.disks = new DiskWatch(this.ledger, options.story);
  }

  /** Starts the members of a new site. */
  addSite(name: string, shape: WorldShape): Site {
    const { primitives, story } = this.options;
    const site: Site = new Site(name, {
      seed: this.rng.fork(name).u32(),
      primitives,
      shape,
      timeline: this.timeline,
      extend: (member) => {
        this.disks.follow(site, member);
        return {
          options: {},
          onNode: (node) => {
            node.links.dialer = ({ to, token }, listener) => this.line(name, to).dial(member, token, listener);
          },
          onEnd: () => {},
        };
      },
    });
    this.sites.push(site);
    watchForBugs(site, ({ invariant, what }) => this.ledger.report(invariant, `${name}.${what}`));
    for (let at = 1; at <= shape.nodes; at++) site.start(`n${at}`);
    if (story !== undefined)
      new Story((text) => story.line(text.replace("s ", `s ${name}: `)), story.options).follow(site);
    return site;
  }

  addLine(caller: Site, host: Site, delayMs: number): Line {
    const line = new Line(caller, host, delayMs, this.rng.fork(`line/${this.lines.length}`));
    line.bytesPerMs = this.bytesPerMs;
    this.lines.push(line);
    watchOffers(line, this);
    this.begin(watchStatus(line, this.ledger, this.disks));
    if (this.options.story?.options.isDetailed === true)
      line.listeners.add((message, from, member) =>
        this.tell(`${from.name}: ${member} sends on ${line.name} ${this.#text(message)}`),
      );
    return line;
  }

  line(caller: string, host: string): Line {
    const line = this.lines.find(({ name }) => name === `${caller}>${host}`);
    if (line === undefined) throw new Error(`${caller} calls ${host}, which has not invited it`);
    return line;
  }

  linesOf(site: Site): Line[] {
    return this.lines.filter(({ caller, host }) => caller === site || host === site);
  }

  begin(routine: Routine<unknown>): () => boolean {
    return begin(this.timeline, routine);
  }

  tell(text: string): void {
    this.options.story?.tellAttempt(this.timeline.nowMs, text);
  }

  #text(message: LinkMessage): string {
    return JSON.stringify(message, (field, value: unknown) => {
      if (typeof value === "bigint") return value.toString(16);
      if (!(value instanceof Uint8Array)) return value;
      return field === "id" ? nameOfId(this.options.primitives, value) : value.length;
    });
  }
}
