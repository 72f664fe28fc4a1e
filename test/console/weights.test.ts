// tier: more
/** The console shows the members' weights, and says when the shares cannot follow them (I1432). */
import { test } from "vitest";
import { openConsole, useBrowser } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";

const cluster = useCluster({ count: 2, env: (name) => ({ KVORUM_WEIGHT: name === "n2" ? "3" : "" }) });
useBrowser();

test("the table of members has the weights, and the reason why they are not met", async () => {
  const opened = await openConsole(cluster().node(0), "cluster", "light");
  await opened.page.getByRole("row", { name: /^n1 up .* 1 default / }).waitFor();
  await opened.page.getByRole("row", { name: /^n2 up .* 3 default / }).waitFor();
  await opened.page.getByText("The weight 3 of n2 asks for 75.0% of the replicas, but it gets 50.0%").waitFor();
  await opened.check();
});
