/** The addresses and certificates of a link, and its need for TLS (I652). */
import { expect, test } from "vitest";
import { checkLinkTarget } from "../../../src/network/links/target.js";
import { issueAuthority } from "../../../src/network/tls/issue.js";

function check(to: string, more = {}, isNodeInsecure = false) {
  const outcome = checkLinkTarget({ to, token: "t", ca: undefined, ...more }, isNodeInsecure);
  return outcome.ok ? outcome.value : outcome.failure;
}

test.each([
  ["HTTPS://HQ.example:443/", "https://hq.example"],
  [" wss://a.example/db/v1/link/ , b.example:7400,https://a.example/db", "https://a.example/db,https://b.example:7400"],
  ["127.0.0.1:7400,ws://[::1]:1,localhost", "http://127.0.0.1:7400,http://[::1]:1,http://localhost"],
  ["ws-1.example", "https://ws-1.example"],
])("%s is stored as %s, which stays so", (given, to) => {
  expect([check(given), check(to)]).toMatchObject([{ to }, { to }]);
});

test.each([
  "",
  "a,",
  "7400",
  "ftp://a",
  "https:/a",
  "https//a",
  "https:///a",
  "/a",
  "a b",
  "a:0",
  "a:70000",
  "ws+unix:///a",
])("%j is no address", (to) => expect(check(to)).toMatchObject({ code: "bad-parameter" }));

test.each(["https://me:secret,1@a", "https://a?token=secret", "a#secret"])("%s is refused, and not repeated", (to) => {
  expect(check(to)).toMatchObject({ code: "bad-parameter", detail: expect.not.stringContaining("secret") });
});

test.each(["http://hq.example", "ws://192.0.2.1", "https://a.example,http://127.0.0.1.example"])(
  "%s needs --insecure, of which only the link's is stored",
  (to) => {
    expect(check(to)).toMatchObject({ code: "link-refused", detail: expect.stringMatching(/TLS.*--insecure/) });
    expect([check(to, { insecure: true }), check(to, {}, true)]).toMatchObject([
      { insecure: true },
      { insecure: false },
    ]);
  },
);

test("only the certificates of a PEM text are kept", async () => {
  const a = await issueAuthority(1);
  const b = await issueAuthority(1);
  const ca = `\uFEFF${a.cert}\n# the next one\n${b.cert}\n${a.cert}`.replaceAll("\n", "\r\n");
  expect(check("localhost", { ca })).toMatchObject({
    to: "https://localhost",
    ca: `${a.cert.trim()}\n${b.cert.trim()}\n`,
  });
  for (const [wrong, why] of [
    [a.cert + a.key, "private key"],
    ["certs/ca.crt", "in PEM"],
    [a.cert + b.cert.slice(0, 200), "certificate 2"],
    [a.cert.replace("MII", "AAA"), "certificate 1"],
  ])
    expect(check("localhost", { ca: wrong })).toMatchObject({ detail: expect.stringContaining(why) });
});
