// tier: more
/** I1631: the console sends nothing while it waits for a token, and shows an error only for a token that was typed. */
import { expect, test } from "vitest";
import { openConsole, useBrowser, type ConsolePage } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { until } from "../support/until.js";

const cluster = useCluster({ count: 1, flags: ["--auth"] });
useBrowser();

type Page = ConsolePage["page"];
const refusals = (): number =>
  cluster()
    .node(0)
    .log.filter((line) => line.includes("audit: refused")).length;

async function signIn(page: Page, token: string): Promise<void> {
  await page.getByLabel("Token").fill(token);
  await page.keyboard.press("Enter");
}

async function createToken(name: string, more: object = {}): Promise<string> {
  const order = JSON.stringify({ name, rights: ["observe", "read", "list"], ...more });
  const reply = await cluster().node(0).http.send("POST", "/v1/tokens", { "content-type": "application/json" }, order);
  return (JSON.parse(reply.body.toString()) as { token: string }).token;
}

/** Opens the console with a clock that the test can advance, and counts the page's requests. */
async function open(): Promise<ConsolePage> {
  const opened = await openConsole(cluster().node(0));
  await opened.page.clock.install();
  await opened.page.addInitScript(
    "{ const send = fetch; window.sent = 0; window.fetch = (...all) => (sent++, send(...all)); }",
  );
  await opened.page.reload();
  await opened.page.getByLabel("Token").waitFor();
  return opened;
}

async function expectQuiet(page: Page): Promise<void> {
  const before = await page.evaluate("sent");
  await page.clock.runFor(70_000);
  expect(await page.evaluate("sent")).toBe(before);
  await page.locator(".foot").getByText("Not signed in").waitFor();
}

test("the form is quiet and says where the token is; a wrong token gives an error and an audit line", async () => {
  const opened = await open();
  const { page } = opened;
  await expectQuiet(page);
  expect(await page.locator(".lost, [role=alert]").count()).toBe(0);
  await page.getByText("admin-token").waitFor();
  await opened.picture("sign-in");

  const before = refusals();
  await signIn(page, `kvorum_${"a1".repeat(26)}`);
  await page.getByRole("alert").getByText("does not accept this token").waitFor();
  await until("the refusal is in the audit log", () => refusals() > before);
  await expectQuiet(page);
  await opened.picture("sign-in-wrong");
  await opened.check();

  await signIn(page, "“kvorum_…”");
  await page.getByRole("alert").getByText("This is not a token").waitFor();
  await signIn(page, cluster().node(0).http.token ?? "");
  await page.getByText("Live from").waitFor();
});

test("after its token is revoked or has expired, the console says so and waits quietly", async () => {
  const opened = await open();
  const { page } = opened;
  await signIn(page, await createToken("visitor"));
  await page.getByText("Live from").waitFor();
  expect((await cluster().node(0).http.delete("/v1/tokens/visitor")).status).toBe(200);
  await page.getByText("Your token has expired or was revoked").waitFor();
  await expectQuiet(page);
  expect(await page.locator(".lost, [role=alert]").count()).toBe(0);
  await opened.picture("sign-in-ended");

  await page.reload();
  await signIn(page, await createToken("brief", { ttl: 2 }));
  // The page reloads twice, and still tells of the first token until then. On a slow machine, the new token has
  // expired before its first use instead, and the form shows an error that says "expired" too.
  await page.waitForFunction(
    () => sessionStorage.getItem("kvorum-token-ended") === "brief" || document.querySelector(".sign-in [role=alert]"),
  );
  await page.getByText("expired").last().waitFor();
  await expectQuiet(page);
});

test("nothing that one token has fetched or drafted is shown to the next, and the page names its token", async () => {
  const { http } = cluster().node(0);
  for (const note of ["SECRET 1", "SECRET 2"]) await http.put("/v1/kv/diaries/ada", JSON.stringify({ note }));
  const opened = await openConsole(cluster().node(0), "/conflicts");
  const { page } = opened;
  const everything = async () =>
    (await page.content()) + (await page.evaluate<string>("JSON.stringify([localStorage, sessionStorage])"));
  const chooseAs = async (name: string): Promise<void> => {
    await signIn(page, await createToken(name, { rights: ["observe", "read", "list", "write"] }));
    await page.locator(".signed-in").getByText(name).waitFor();
    await page.getByRole("radio", { name: /note of version A/ }).click();
    await until("the draft is stored", async () => (await page.evaluate<number>("localStorage.length")) > 0);
  };

  await chooseAs("doctor");
  await opened.picture("signed-in");
  await opened.check();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByLabel("Token").waitFor();
  expect(await everything()).not.toMatch(/SECRET|diaries|kvorum_\w{20}/);

  await chooseAs("nurse");
  await http.delete("/v1/tokens/nurse");
  await page.getByText("Your token has expired or was revoked").waitFor();
  await signIn(page, await createToken("clerk", { rights: ["read", "list"], buckets: ["bills"] }));
  await page.locator(".signed-in").getByText("clerk").waitFor();
  expect(await everything()).not.toContain("SECRET");
});
