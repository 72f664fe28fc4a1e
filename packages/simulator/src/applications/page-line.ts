/** The connection of a page that has an editor: it loses responses, is signed out, or ends in a tunnel. */
import { fail, type PutCommand, type Rng } from "@kvorum/core";
import type { Mishap } from "./client.js";

export class PageLine {
  /** `about-to-end`: it goes offline during the next write. */
  state: "good" | "lossy" | "signed-out" | "about-to-end" | "offline" = "good";

  constructor(private readonly rng: Rng) {}

  /** Whether no request leaves the page. */
  get isDown(): boolean {
    return this.state === "offline" || this.state === "signed-out";
  }

  change(): void {
    this.state = this.rng.pick(["good", "good", "lossy", "lossy", "signed-out", "offline"]);
  }

  mishapOf(write: PutCommand | undefined): Mishap | undefined {
    if (this.state === "offline") return fail("stopping", "the page is offline");
    if (this.state === "signed-out") return fail("unauthorized", "the user is signed out");
    if (this.state === "about-to-end" && write !== undefined) {
      this.state = "offline";
      return this.rng.chance(0.7) ? "lost-response" : fail("stopping", "the request is lost", "unknown");
    }
    return this.state === "lossy" && this.rng.chance(0.6) ? "lost-response" : undefined;
  }
}
