/** Prints the events of a run as lines of text, in the order of virtual time. */
import { isRegister, type GetCommand, type PutCommand } from "@kvorum/core";
import { described, type Call } from "./check/consistent/calls.js";
import { REGISTERS, type World, type WorldEvent } from "./world/world.js";

export interface StoryOptions {
  /** Also print every merge, and what the nodes log. */
  readonly isDetailed?: boolean;
  /** Also print every flush. */
  readonly hasFlushes?: boolean;
  /** `bucket/key`: of the requests and merges, print only those of this key, and nothing that the nodes log. */
  readonly key?: string | undefined;
}

export class Story {
  constructor(
    readonly line: (text: string) => void,
    readonly options: StoryOptions = {},
  ) {}

  follow(world: World): void {
    this.line(`${clock(world.nowMs)} the cluster is founded: ${world.names.join(" ")}`);
    world.on((event) => {
      const told = this.#tell(world, event);
      if (told !== undefined) this.line(`${clock(world.nowMs)} ${told}`);
    });
  }

  /** A call of the consistent bucket is told when it has ended, with all its attempts. */
  tellCall(call: Call): void {
    const { key } = this.options;
    const isFollowed = key === undefined || call.accesses.some((access) => `${REGISTERS}/${access.key}` === key);
    if (isFollowed) this.line(`${clock(call.endMs)} ${described(call)}`);
  }

  /** An attempt of a client that retries late. */
  tellAttempt(nowMs: number, text: string): void {
    if (text.includes(this.options.key ?? "")) this.line(`${clock(nowMs)} ${text}`);
  }

  #tell(world: World, event: WorldEvent): string | undefined {
    const nameOf = (id: Uint8Array): string => world.primitives.text.decode(id, 0, id.length);
    const { isDetailed = false, hasFlushes = false, key } = this.options;
    const id = "message" in event ? event.message.id : "id" in event ? event.id : undefined;
    if (id !== undefined && isRegister(id) && event.kind !== "merging") return undefined;
    if (key !== undefined && id !== undefined && nameOf(id) !== key) return undefined;
    switch (event.kind) {
      case "asked":
        return `${event.client} > ${event.node}: ${command(event.message, nameOf)}`;
      case "acknowledged": {
        const { node, to, needed, received, message } = event;
        return `${node} > ${to}: ${nameOf(message.id)} is done, on ${received} disks of ${needed} needed`;
      }
      case "fault":
        return `*** ${event.fault} ${event.node} ${event.about}`.trimEnd();
      case "departed":
        return `${event.node} has left the cluster`;
      case "up":
        return `${event.node} is up (start ${event.boot})`;
      case "down":
        return `${event.node} is down: ${event.how}`;
      case "fatal":
        return `${event.node} can't go on: ${event.reason}`;
      case "thrown":
        return `!!! ${event.node} threw: ${event.error}`;
      case "ring":
        return `${event.node} has ring ${event.version}`;
      case "log":
        if (event.text === "ring" || (!isDetailed && (event.level === "info" || key !== undefined))) return undefined;
        return `${event.node} says: ${event.text} ${JSON.stringify(event.about)}`;
      case "merging":
        return isDetailed || key !== undefined
          ? `${event.node} merges ${nameOf(event.id)} from ${event.from}`
          : undefined;
      case "flushing":
        return hasFlushes ? `${event.node} flushes ${event.batches} batches` : undefined;
      case "flushed":
        return hasFlushes ? `${event.node} has flushed ${event.batches} batches` : undefined;
    }
  }
}

function command(message: GetCommand | PutCommand, nameOf: (id: Uint8Array) => string): string {
  const key = nameOf(message.id);
  if (message.kind === "get") return `GET ${key}${message.r === undefined ? "" : ` r=${message.r}`}`;
  const context = message.context.length === 0 ? "blind" : "with a context";
  const verb = message.value === undefined ? "DELETE" : "PUT";
  const value = message.value === undefined ? "" : ` ${nameOf(message.value).slice(0, 24)}`;
  const retry = message.operation?.maybeRetry === true ? ", a retry" : "";
  return `${verb} ${key}${value} ${context}${message.w === undefined ? "" : ` w=${message.w}`}${retry}`;
}

function clock(nowMs: number): string {
  return `${(nowMs / 1000).toFixed(4).padStart(9)}s`;
}
