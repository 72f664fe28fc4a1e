/** The log has the resolver's own reason, once a minute, and nothing for a member that is merely down. */
import { Socket } from "node:net";
import { expect, it } from "vitest";
import { Obstacles } from "../../../src/network/tcp/obstacles.js";
import { ManualClock } from "./manual-clock.js";

it("tells why a name does not resolve", () => {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const obstacles = new Obstacles((_level, _event, about) => void lines.push(about?.["why"]), clock);
  const dial = (): Socket => {
    const socket = new Socket();
    obstacles.dialled(socket, "n2.example:7401", "n2.example", true);
    return socket;
  };
  const fail = (code: string, syscall: string) =>
    dial().emit("error", Object.assign(new Error(`${syscall} ${code} n2.example`), { code, syscall }));
  fail("ECONNREFUSED", "connect");
  expect(obstacles.latest).toBeUndefined();
  fail("ENOTFOUND", "getaddrinfo");
  fail("ENOTFOUND", "getaddrinfo");
  expect(obstacles.latest).toBe("n2.example:7401: getaddrinfo ENOTFOUND n2.example");
  const silent = dial();
  clock.advance(60_000);
  expect(obstacles.latest).toBeUndefined();
  silent.emit("close");
  expect(lines).toEqual(["getaddrinfo ENOTFOUND n2.example", "the DNS lookup of n2.example timed out"]);
});
