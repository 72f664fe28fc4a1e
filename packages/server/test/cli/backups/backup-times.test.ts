/** Each time that a command prints can be pasted into `restore --at`, in any time zone (I964). */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { formatTime } from "../../../src/terminal/output.js";
import { FolderStore } from "../../../src/backups/cluster/folder-store.js";
import { memberOf, takeCutBackup } from "../../backups/cluster/memory-place.js";
import { runCli } from "../run-cli.js";

const HOURS = [0, 14, 15, 19];
const timeOf = (hour: number): number => Date.UTC(2026, 11, 24, hour, 0, 0, 123);
let folder: string;
let restores = 0;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-times-"));
  const store = new FolderStore(join(folder, "place"));
  const members = [memberOf("n1", {})];
  for (const hour of HOURS) {
    vi.useFakeTimers({ toFake: ["Date"], now: timeOf(hour) });
    await takeCutBackup({ store, cluster: "c", members, recipients: [], partitions: [] });
  }
  vi.useRealTimers();
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rm(folder, { recursive: true, force: true }));

/** The hour of the backup that is taken, and what the command says. */
async function restore(...at: readonly string[]): Promise<[number, string]> {
  const target = ["--member", "n1", "--data", join(folder, String(restores++))];
  const { json, err } = await runCli(["restore", "--from", join(folder, "place"), ...target, "--json", "--at", ...at]);
  return [Number((json as { backup?: string }).backup?.slice(11, 13)), err];
}

describe.each([
  ["America/New_York", 19, "19:30"],
  ["Asia/Tokyo", 0, "05:30"],
])("in %s", (zone, hour, utc) => {
  it("a time of the list, of a backup's line and of other commands means what it said", async () => {
    vi.stubEnv("TZ", zone);
    const [listed] = (await runCli(["backups", join(folder, "place")])).out.split("\n")[2]?.split(" ") ?? [];
    const written = formatTime(timeOf(14) + 300_000);
    for (const at of [[listed as string], ["2026-12-24T14-00-00.123Z:"], [written], written.split(" ")])
      expect(await restore(...at), at.join()).toEqual([14, ""]);
  });

  it("a backup's time or name that has lost its Z means that backup", async () => {
    vi.stubEnv("TZ", zone);
    for (const at of [["2026-12-24T14:00:00.123"], ["2026-12-24", "14:00:00.123"], ["2026-12-24T14-00-00.123"]])
      expect(await restore(...at), at.join()).toEqual([14, ""]);
    expect(await restore("2026-12-24T14:00:00.124")).toEqual([hour, expect.stringContaining("local time")]);
  });

  it("a time without a zone that lies in the future is pointed out", async () => {
    vi.stubEnv("TZ", zone);
    expect(await restore("2999-01-01T14:30")).toEqual([19, expect.stringContaining("in the future")]);
  });

  it("a time without a zone is local, and the command says so", async () => {
    vi.stubEnv("TZ", zone);
    expect(await restore("2026-12-24T14:30")).toEqual([
      hour,
      expect.stringContaining(`local time (${zone}) and means 2026-12-24T${utc}:00.000Z`),
    ]);
    expect(await restore("2026-12-24T15:30+01:00")).toEqual([14, ""]);
  });
});
