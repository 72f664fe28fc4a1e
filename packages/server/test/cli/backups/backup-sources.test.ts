/** When `kvorum backup` may say that the members were paused (I487). */
import { expect, it, onTestFinished } from "vitest";
import { KvorumApi } from "../../../src/cli/api.js";
import { sourcesOf } from "../../../src/cli/backups/sources.js";
import { HttpClient } from "../../../src/cli/http/http-client.js";
import { FakeKvorum, problem } from "../fake-kvorum.js";

interface Cluster {
  /** Of n1, the only member with HTTP. */
  readonly version?: string | undefined;
  readonly hasPauses?: boolean;
  /** The statuses of the other members when they are listed, and after the snapshots. */
  readonly before?: readonly string[];
  readonly after?: readonly string[];
}

async function wasPaused({ version, hasPauses = true, before = [], after = before }: Cluster): Promise<boolean> {
  const fake = await FakeKvorum.start();
  const api = new KvorumApi(new HttpClient(fake.url));
  onTestFinished(() => (api.http.close(), fake.stop()));
  const show = (statuses: readonly string[]): void => {
    const others = statuses.map((status, at) => ({ name: `n${at + 2}`, status, http: "" }));
    const members = [{ name: "n1", status: "up", version }, ...others];
    fake.documents.set("/v1/cluster", { cluster: "c", node: "n1", members, transfers: [] });
  };
  fake.documents.set("/v1/ring", { partitions: [] });
  fake.fault = ({ url }, response) => {
    if (!url.startsWith("/v1/backup/pauses/")) return false;
    if (hasPauses) response.writeHead(204).end();
    else problem(response, 404, "no-such-route", "there is no such path");
    return true;
  };
  show(before);
  const { members } = await sourcesOf(api);
  const resumes = await Promise.allSettled(members.filter(({ away }) => !away).map((member) => member.pause()));
  show(after);
  const [resume] = resumes;
  return resume?.status === "fulfilled" && (await resume.value());
}

it.each([
  ["0.1.0", true],
  [undefined, true],
  ["0.2.0", false],
])("a member of version %s that has no route for pauses counts as paused: %s", async (version, expected) => {
  expect(await wasPaused({ version, hasPauses: false })).toBe(expected);
});

it.each([
  ["is down", ["down"], ["down"], true],
  ["has died just before", ["up"], ["down"], true],
  ["runs without HTTP", ["up"], ["up"], false],
  ["has started again", ["down"], ["up"], false],
  ["has joined", [], ["up"], false],
])("a member that is left out and %s", async (_, before, after, expected) => {
  expect(await wasPaused({ version: "0.2.0", before, after })).toBe(expected);
});
