// tier: more
/** Operators see the jobs of real members, on the command line and in the console (I933). */
import { expect, test } from "vitest";
import { openConsole, useBrowser } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";

const cluster = useCluster({ count: 2 });
useBrowser();

const JOB = "expiry of bucket deletions";

test("status --jobs has the jobs of every member", async () => {
  const out = (await kvorum(["status", "--jobs", "--url", cluster().node(0).http.url])).stdout.toString();
  for (const name of ["n1", "n2"]) expect(out).toMatch(new RegExp(`\\d\\d jobs of ${name} are idle`));
  expect(out).not.toContain(JOB);
});

test("the console shows the jobs of the chosen member, and a failure's markup as text", async () => {
  const opened = await openConsole(cluster().node(0), "cluster", "light");
  const { page } = opened;
  const reason = "<b>n1</b> has not answered";
  await page.route("**/v1/jobs", async (route) => {
    const json = await (await route.fetch()).json();
    json.members[1].jobs[0].lastFailure = { reason, at: Date.now() - 5_000 };
    await route.fulfill({ json });
  });
  await page.getByRole("group", { name: "Background jobs" }).getByRole("button", { name: "n2" }).click();
  const jobs = page.getByRole("region", { name: "Jobs of n2" });
  await jobs.getByText(reason).waitFor();
  expect(await jobs.getByText(JOB).count()).toBe(0);
  await opened.picture("jobs");
  await opened.check();
  await page.unrouteAll({ behavior: "ignoreErrors" });
});
