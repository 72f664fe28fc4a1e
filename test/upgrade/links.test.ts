// tier: more
/** A site of 0.3.0 links with one of today in both directions, but gets no narrow link (I1075). */
import { describe, expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";
import { documentAt, edit, send } from "./sites.mjs";

const release = useRelease("e7eaa80e");
const clusters = { old: useCluster({ count: 1, program: release.program }), today: useCluster({ count: 1 }) };
const urlOf = (site: keyof typeof clusters): string => clusters[site]().nodes[0].http.url;
const linkAt = async (url: string, name: string) =>
  (await send(url, "GET", "links")).links.find((link) => link.name === name);

async function expectReplicated(name: string, ...urls: string[]): Promise<void> {
  for (const url of urls) await edit(url, `${name}/k`, { [url]: Date.now() });
  await until(`both sites have the same ${name}/k`, async () => {
    const [a, b] = await Promise.all(urls.map((url) => documentAt(url, `${name}/k`)));
    return Object.keys(a.value).length === 2 && JSON.stringify(a.value) === JSON.stringify(b.value);
  });
}

describe("sites of two releases", { timeout: 120_000 }, () => {
  it.each([
    ["old", "today"],
    ["today", "old"],
  ] as const)("%s calls %s", async (caller, host) => {
    const { token } = await send(urlOf(host), "PUT", `links/${caller}`, { buckets: [caller] });
    await send(urlOf(caller), "PUT", `links/${caller}`, { to: urlOf(host), token });
    await expectReplicated(caller, urlOf(caller), urlOf(host));

    // Release 0.3 knows no pieces, and a resync asks it about keys without their sizes (I1060).
    const texts = [300_000, ...Array.from({ length: 20 }, () => 3_000)].map((length) => "x".repeat(length));
    for (const site of [caller, host])
      await Promise.all(texts.map((text, at) => edit(urlOf(site), `${caller}/${site}${at}`, { text })));
    await send(urlOf(caller), "POST", `links/${caller}/resync`, {});
    const { now } = await send(urlOf("today"), "GET", "links");
    await until("the sites are in sync", async () => (await linkAt(urlOf("today"), caller)).syncedAt > now);
    expect((await documentAt(urlOf(host), `${caller}/${caller}0`)).value.text).toBe(texts[0]);
    expect((await documentAt(urlOf(caller), `${caller}/${host}0`)).value.text).toBe(texts[0]);
  });

  it.each([{ prefix: "shop7/" }, { readOnly: true }])("a caller of 0.3.0 is refused for %o", async (narrowing) => {
    const name = Object.keys(narrowing).join();
    const { token } = await send(urlOf("today"), "PUT", `links/${name}`, { buckets: [name], ...narrowing });
    const added = send(urlOf("old"), "PUT", `links/${name}`, { to: urlOf("today"), token });
    await expect(added).rejects.toThrow("needs release 0.4");
    expect(await linkAt(urlOf("old"), name)).toBeUndefined();
  });

  it("the links of 0.3.0 go on after its upgrade", async () => {
    const [node] = clusters.old().nodes;
    await node.stop();
    await node.start({ program: undefined });
    for (const name of ["old", "today"]) {
      expect(await linkAt(urlOf("old"), name)).toMatchObject({ prefix: null, readOnly: false });
      await expectReplicated(name, urlOf("old"), urlOf("today"));
    }
  });
});
