/** `--memory`: how it is written, its default, and its checks (I581, I982). */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { availableMemory, checkMemory, defaultMemory } from "../../src/config/memory.js";
import { openConfigOf } from "../../src/config/open-options.js";

const MIB = 1024 * 1024;
const container = (mib: number) => ({ bytes: mib * MIB, of: "container" }) as const;
const machine = { bytes: 65_536 * MIB, of: "machine" } as const;
const INHERITED = `cache 4096\nhierarchical_memory_limit ${512 * MIB}\nhierarchical_memsw_limit ${1024 * MIB}`;
const MOUNTS = "../../../proc/self/mountinfo";
const read = (memory: string | number) => openConfigOf({ data: "unused", memory }).memoryBytes;

it("reads sizes as people type them", () => {
  for (const size of ["512mb", "512MB", "512M", "512Mi", "0.5gb", " 512 MiB\r", "536870912", 512 * MIB + 0.3])
    expect(read(size), String(size)).toBe(512 * MIB);
  for (const size of [512, "512", "63mb", "1,5gb", "50%", "lots", -1, Number.NaN])
    expect(() => read(size), String(size)).toThrow(/^memory is .*its unit, such as 512mb.*from 64MiB/);
});

it.each([
  ["version 2", "0::/", { "memory.max": 512 * MIB }, container(512)],
  ["a limit further up", "0::/a/b", { "a/b/memory.max": "max", "a/memory.max": 512 * MIB }, container(512)],
  ["MemoryHigh", "0::/a", { "a/memory.max": 900 * MIB, "a/memory.high": 512 * MIB }, container(512)],
  ["version 1", "5:cpu:/x\n4:memory:/docker/a\n0::/", { "memory/memory.limit_in_bytes": 512 * MIB }, container(512)],
  ["no limit", "4:memory:/", { "memory/memory.limit_in_bytes": "9223372036854771712" }, machine],
  ["version 1, on a hidden parent", "4:memory:/pod/a", { "memory/memory.stat": INHERITED }, container(512)],
  ["version 1, in a nested group", "4:memory:/pod/a", { "memory/pod/a/memory.stat": INHERITED }, container(512)],
  [
    "version 1, below the top of a container's subtree",
    "4:memory:/docker/a/service",
    {
      [MOUNTS]: "30 25 0:26 /docker/a /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory",
      "memory/service/memory.limit_in_bytes": 512 * MIB,
      "memory/docker/memory.limit_in_bytes": 128 * MIB,
    },
    container(512),
  ],
  [
    "version 1, mounted with another controller",
    "4:cpu,memory:/a",
    {
      [MOUNTS]: "30 25 0:26 / /sys/fs/cgroup/cpu,memory rw - cgroup none rw,cpu,memory",
      "cpu,memory/a/memory.limit_in_bytes": 512 * MIB,
    },
    container(512),
  ],
  [
    "version 2, in a subtree that is mounted elsewhere",
    "0::/a\\x2db.scope/c/d",
    {
      [MOUNTS]: "30 25 0:26 /a\\134x2db.scope /sys/fs/cgroup/my\\040own rw - cgroup2 none rw",
      "my own/c/memory.high": 512 * MIB,
    },
    container(512),
  ],
  ["a group outside of the namespace", "0::/../other", { "memory.max": 512 * MIB }, machine],
  ["no cgroups", "", {}, machine],
])("finds the available memory: %s", (_, groups, files, expected) => {
  const root = mkdtempSync(join(tmpdir(), "kvorum-cgroup-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${text}\n`);
  };
  write(join(root, "proc/self/cgroup"), groups);
  for (const [name, limit] of Object.entries(files)) write(join(root, "sys/fs/cgroup", name), String(limit));
  expect(availableMemory(root, machine.bytes)).toEqual(expected);
});

it("the default leaves room, and nodes on one machine divide it", () => {
  const limits = [128, 256, 512, 2048, 6144, 16_384];
  expect(limits.map((mib) => defaultMemory(container(mib)) / MIB)).toEqual([64, 64, 256, 1024, 2048, 4096]);
  expect(defaultMemory(machine)).toBe(2048 * MIB);
  expect(defaultMemory(container(3072), 3)).toBe(512 * MIB);
});

it("refuses a budget above the limit, and warns of one that leaves no room", () => {
  expect(checkMemory(512 * MIB, container(1024))).toBeUndefined();
  expect(checkMemory(1024 * MIB, container(1024))).toMatch(/leaves too little.*leave it out for 512MiB/);
  expect(checkMemory(512 * MIB, container(1024), 3)).toContain("each of 3 nodes");
  expect(checkMemory(64 * MIB, container(128))).toContain("give the container more memory");
  expect(() => checkMemory(2048 * MIB, container(1024))).toThrow(
    "--memory 2GiB is more than the 1GiB of this container",
  );
});
