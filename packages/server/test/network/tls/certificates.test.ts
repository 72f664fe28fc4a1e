/** A node's certificate in its folder: what is refused at the start, and how it is replaced while the node runs. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Certificates, type CertificatesOptions } from "../../../src/network/tls/certificates.js";
import { issueAuthority, issueFor, type Issue } from "../../../src/network/tls/issue.js";
import { ManualClock } from "../tcp/manual-clock.js";

let folder: string;
let authority: Issue;
const clock = new ManualClock();
const log: string[] = [];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-tls-"));
  authority = await issueAuthority(3650);
  log.length = 0;
});
afterEach(() => rm(folder, { recursive: true }));

async function write({ cert, key }: Issue): Promise<void> {
  for (const [name, text] of Object.entries({ "ca.crt": authority.cert, "tls.key": key, "tls.crt": cert }))
    await writeFile(join(folder, name), text);
}

let wallMs = 0;
const load = (atMs = Date.now()): Promise<Certificates> => {
  wallMs = atMs;
  const options: CertificatesOptions = {
    folder,
    name: "n1",
    isOptional: false,
    clock: { monotonicMs: () => clock.monotonicMs(), after: (...later) => clock.after(...later), wallMs: () => wallMs },
    log: (_, event) => void log.push(event),
  };
  return Certificates.load(options);
};
const member = (name: string, days = 90): Promise<Issue> =>
  issueFor({ role: "member", names: [name] }, [], authority, days);

it("a folder without files, and a certificate of another member, are refused at the start", async () => {
  await expect(load()).rejects.toThrow(/ENOENT.*ca\.crt/);
  await write(await member("n2"));
  await expect(load()).rejects.toThrow("names the member n2, not the member n1");
  await write({ ...(await member("n1")), key: (await member("n1")).key });
  await expect(load()).rejects.toThrow("tls.key does not belong to tls.crt");
});

it("new files are used, and wrong ones leave the old certificate in use", async () => {
  const first = await member("n1");
  await write(first);
  const certificates = await load();
  const used: string[] = [];
  certificates.follow(({ cert }) => used.push(String(cert)));
  const look = async (times: number): Promise<void> => {
    const lines = log.length;
    clock.advance(times * 2_000);
    await expect.poll(() => log.length, { timeout: 10_000 }).toBeGreaterThan(lines);
  };
  await write(await member("n2"));
  await look(2);
  expect([used, log]).toEqual([[first.cert], ["new certificate refused; the old one stays in use"]]);
  expect(certificates.report.refused).toContain("names the member n2");
  const second = await member("n1");
  await write(second);
  await look(1);
  expect([used, log.at(-1)]).toEqual([[first.cert, second.cert], "new certificate"]);
  expect(certificates.report.refused).toBeNull();
  certificates.close();
});

it("the log says when a certificate ends soon", async () => {
  await write(await member("n1", 50));
  await load();
  expect(log).toEqual([]);
  await load(Date.now() + 40 * 86_400_000);
  expect(log).toEqual(["this node's certificate expires soon"]);
  await expect(load(Date.now() + 60 * 86_400_000)).rejects.toThrow("tls.crt has expired");
  await expect(load(Date.now() - 86_400_000)).rejects.toThrow("tls.crt is not yet valid by this machine's clock");
});

it("I984: the log says when the clock of a running node leaves the dates of its certificate", async () => {
  await write(await member("n1", 10));
  const certificates = await load();
  certificates.follow(() => {});
  for (const days of [-2, 0, 12.5]) {
    wallMs += days * 86_400_000;
    clock.advance(2_000);
  }
  certificates.close();
  expect(log).toEqual([
    "this node's certificate expires soon",
    "this node's certificate is not yet valid by this machine's clock",
    "this node's certificate has expired",
  ]);
});
