/** Several clusters on one timeline, with lines between them that can be cut. An address is a site's name. */
import { tokenText } from "../../../src/access/token.js";
import { TestCluster } from "../cluster.js";
import { Timeline } from "../timeline.js";

export class Sites {
  readonly timeline = new Timeline();
  readonly all = new Map<string, TestCluster>();
  isCut = false;
  delayMs = 50;
  /** What has crossed, in all directions. */
  bytes = 0;
  #tokens = 0;

  found(name: string, members = 3, settings = {}, partitions = 64): TestCluster {
    const quick = { keepDeletesMinMs: 1_000, ...settings };
    const site = new TestCluster(this.all.size + 1, quick, { partitions, replicas: 3 }, 0, this.timeline);
    site.onNode = (node) => {
      const member = site.member(node.self);
      node.links.dialer = (target, listener) => this.dial(target, listener, member);
    };
    for (let at = 1; at <= members; at++) site.start(`n${at}`);
    site.settle();
    this.all.set(name, site);
    return site;
  }

  site(name: string): TestCluster {
    return this.all.get(name) as TestCluster;
  }

  /** A member that is up. */
  node(name: string) {
    return this.#member(name).node!;
  }

  /** Returns the token. Each site names a link after the other site. */
  invite(at: string, caller: string, more = {}): string {
    const token = tokenText(new Uint8Array(26).fill(++this.#tokens));
    const invitation = { buckets: ["b"], token, ...more };
    demand(this.site(at).wait((done) => this.node(at).linkAdmin.invite(caller, invitation, done)));
    return token;
  }

  add(at: string, to: string, token: string, more = {}) {
    return this.site(at).wait((done) => this.node(at).linkAdmin.add(to, { to, token, ...more }, done));
  }

  link(caller: string, to: string, more = {}): void {
    demand(this.add(caller, to, this.invite(to, caller, more)));
  }

  status(at: string, name: string) {
    return this.node(at)
      .links.list()
      .find((link) => link.name === name)!;
  }

  /** As `kvorum link wait`. */
  wait(at: string, name: string): void {
    const sinceMs = this.node(at).links.nowMs();
    try {
      this.timeline.until(() => this.status(at, name).syncedAtMs > sinceMs, 120_000, "synced", 50);
    } catch (cause) {
      throw new Error(JSON.stringify(this.status(at, name)), { cause });
    }
  }

  dial({ to, token }, listener, member = { alive: true }) {
    const near = { member, listener };
    const far = { member: this.#member(to), listener: undefined };
    let isBroken = false;
    const reach = (end, tell) =>
      this.timeline.after(this.delayMs, () => {
        isBroken ||= this.isCut || !end.member?.alive;
        if (!isBroken) tell(end.listener);
      });
    const socketOf = (own, other) => ({
      send: (frame) =>
        reach(other, (hearer) => {
          this.bytes += frame.length;
          hearer?.receive(frame);
        }),
      close() {
        own.listener = undefined;
        reach(other, (hearer) => hearer?.closed("closed"));
      },
    });
    reach(far, () => {
      far.listener = far.member.node!.links.admit(token)?.(socketOf(far, near));
      if (far.listener === undefined) reach(near, (hearer) => hearer?.closed("the token is refused", true));
    });
    return socketOf(near, far);
  }

  #member(name: string) {
    return [...this.site(name).members.values()].find(({ alive, node }) => alive && node)!;
  }
}

function demand(outcome): void {
  if (!outcome.ok) throw new Error(outcome.failure.detail);
}
