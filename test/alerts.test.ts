// tier: more
/** Each alert of deploy/monitoring fires when it should, and no other one with it. Prometheus's own `promtool test rules` decides. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { checker } from "./support/checker.js";

const RULES = fileURLToPath(new URL("../deploy/monitoring/alerts.yaml", import.meta.url));
/** Series have one sample a minute, in promtool's notation: `0+5x9` rises by 5 nine times. A plain number stays. */
type Series = Record<string, string | number>;

const HEALTHY: Series = {
  up: 1,
  'kvorum_build_info{version="1"}': 1,
  'kvorum_members{status="down"}': 0,
  'kvorum_member_slow{member="n1"}': 0,
  'kvorum_requests_total{result="ok"}': "0+1000x200",
  'kvorum_requests_total{result="not-found"}': "0+1000x200",
  'kvorum_requests_total{result="quorum-not-met"}': "0+10x200",
  'kvorum_request_seconds_bucket{op="get",le="0.5"}': "0+995x200",
  'kvorum_request_seconds_bucket{op="get",le="1"}': "0+1000x200",
  'kvorum_request_seconds_bucket{op="get",le="+Inf"}': "0+1000x200",
  'kvorum_disk_bytes{space="free"}': 16,
  'kvorum_disk_bytes{space="size"}': 100,
  kvorum_disk_stalled_seconds: 1,
  kvorum_memory_short: 0,
  kvorum_lost_records_total: 0,
  kvorum_hints_lost_total: 0,
  kvorum_damaged_records_total: 0,
  kvorum_store_damaged_records_total: 0,
  'kvorum_faults_total{kind="disk-full"}': 0,
  kvorum_clock_ahead_seconds: 0,
  kvorum_certificate_expiry_timestamp_seconds: 31 * 86_400,
  kvorum_settled: 1,
  kvorum_hints_oldest_seconds: 3000,
  kvorum_hints_refused_total: 0,
  kvorum_journal_kept_seconds: 600,
  kvorum_tombstone_oldest_timestamp_seconds: 0,
  'kvorum_link_lag_seconds{link="hq"}': 590,
  'kvorum_link_state{link="hq",state="offline"}': 1,
  'kvorum_link_state{link="hq",state="diverged"}': 0,
  'kvorum_link_failed_keys{link="hq"}': 0,
};

const of = (series: Series, job = "kvorum", instance = "n1") =>
  Object.entries(series).map(([name, values]) => {
    const [, metric, labels = ""] = /^(\w+)(?:\{(.*)\})?$/.exec(name) ?? [];
    return {
      series: `${metric}{job="${job}",instance="${instance}",${labels}}`,
      values: typeof values === "number" ? `${values}+0x200` : values,
    };
  });
const healthyBut = (series: Series) => of({ ...HEALTHY, ...series });
/** A member that answers for ten minutes. */
const dying = (up: string, job: string) => of({ up, 'kvorum_build_info{version="1"}': "1+0x9 stale" }, job);
/** What n1, n2 and n3 report of n3. */
const slowAt = (...views: (string | number)[]) => [
  ...healthyBut({}),
  ...views.flatMap((view, at) => of({ 'kvorum_member_slow{member="n3"}': view }, "kvorum", `n${at + 1}`)),
];
const WITH_GAPS = "1 1 1 0 ".repeat(10).trim();
const BRIEFLY = "0+0x26 1 1 1 1";
const ONCE = "0+0x24 1+0x200";
const FROM_THE_START = "_x25 1+0x200";
const version = (name: string, job: string, instance: string) =>
  of({ [`kvorum_build_info{version="${name}"}`]: 1 }, job, instance);
const tombstone = (values: string) =>
  of({ 'kvorum_build_info{version="1"}': "1+0x200", kvorum_tombstone_oldest_timestamp_seconds: values });

/** What happens, the series, the alerts that fire, the minute at which they do, and the minutes between samples. */
const CASES: [string, object[], string[], number?, number?][] = [
  ["all is well", healthyBut({}), [], 120],
  ["another job is down", [...healthyBut({}), ...of({ up: 0 }, "shop")], []],
  ["no member ever answered", of({ up: 0 }, "shop/shop-kvorum"), ["KvorumClusterDown"]],
  ["all members die", [...healthyBut({}), ...dying("1+0x9 0+0x99", "store")], ["KvorumClusterDown"]],
  ["all pods are gone", [...healthyBut({}), ...dying("1+0x9 stale", "kvorum-2")], ["KvorumClusterDown"]],
  ["all members died a minute ago", dying("1+0x9 0+0x99", "kvorum"), [], 11],
  ["there is no target", of({ up: 1 }, "shop"), ["KvorumNotMonitored"]],
  ["the job has another name", of(HEALTHY, "store"), []],
  [
    "one member refuses Prometheus",
    [...healthyBut({}), ...of({ up: 0 }, "kvorum", "n2")],
    ["KvorumMemberNotMonitored"],
  ],
  [
    "one member of a job with another name refuses Prometheus",
    [...of(HEALTHY, "store", "n2"), ...dying("1+0x9 0+0x99", "store")],
    ["KvorumMemberNotMonitored"],
  ],
  [
    "one member is down",
    [...healthyBut({ 'kvorum_members{status="down"}': 1 }), ...of({ up: 0 }, "kvorum", "n2")],
    ["KvorumMemberDown"],
  ],
  ["one member restarts", healthyBut({ 'kvorum_members{status="down"}': "0+0x28 1 1" }), []],
  ["one member is slow", slowAt(1, 1, 1), ["KvorumMemberSlow"]],
  ["a slow member cannot be scraped in time", slowAt(1, 1), ["KvorumMemberSlow"]],
  ["one member is slow most of the time", slowAt(WITH_GAPS, WITH_GAPS, WITH_GAPS), ["KvorumMemberSlow"]],
  ["one member is slow for a few minutes", slowAt(BRIEFLY, BRIEFLY, BRIEFLY), []],
  ["only one member finds another slow", slowAt(1, 0, 0), []],
  ["requests fail", healthyBut({ 'kvorum_requests_total{result="storage-full"}': "0+20x200" }), ["KvorumRequestsFail"]],
  [
    "requests are slow",
    healthyBut({ 'kvorum_request_seconds_bucket{op="get",le="0.5"}': "0+980x200" }),
    ["KvorumRequestsSlow"],
  ],
  ["memory is short", healthyBut({ kvorum_memory_short: 1 }), ["KvorumMemoryShort"]],
  ["a disk fills", healthyBut({ 'kvorum_disk_bytes{space="free"}': 14 }), ["KvorumDiskNearlyFull"]],
  ["a disk hangs", healthyBut({ kvorum_disk_stalled_seconds: 6 }), ["KvorumDiskStandsStill"]],
  ...Object.entries({
    kvorum_lost_records_total: "KvorumRecordsLost",
    kvorum_hints_lost_total: "KvorumRecordsLost",
    kvorum_damaged_records_total: "KvorumRecordsDamaged",
    kvorum_store_damaged_records_total: "KvorumRecordsDamaged",
    'kvorum_faults_total{kind="disk-full"}': "KvorumFaults",
  }).flatMap(([counter, alert]): typeof CASES => [
    [`${counter} rises`, healthyBut({ [counter]: "0+0x114 1+0x9" }), [alert], 120],
    [`${counter} is first seen above 0`, healthyBut({ [counter]: FROM_THE_START }), [alert]],
    [`${counter} rose long ago`, healthyBut({ [counter]: ONCE }), [], 120],
  ]),
  ["a clock is behind", healthyBut({ kvorum_clock_ahead_seconds: -2 }), ["KvorumClockWrong"]],
  [
    "a certificate ends in 29 days",
    healthyBut({ kvorum_certificate_expiry_timestamp_seconds: 29 * 86_400 }),
    ["KvorumCertificateExpires"],
  ],
  [
    "a certificate has ended",
    healthyBut({ kvorum_certificate_expiry_timestamp_seconds: 1 }),
    ["KvorumCertificateExpires"],
  ],
  ["partitions move", healthyBut({ kvorum_settled: 0 }), []],
  ["partitions move for long", healthyBut({ kvorum_settled: 0 }), ["KvorumNotSettled"], 61],
  ["the journal is short", healthyBut({ kvorum_journal_kept_seconds: 300 }), ["KvorumJournalShort"]],
  ["hints are old", healthyBut({ kvorum_hints_oldest_seconds: 3601 }), ["KvorumHintsWait"]],
  ["hints are refused", healthyBut({ kvorum_hints_refused_total: "0+1x200" }), ["KvorumHintsWait"]],
  ["a tombstone is six days old", tombstone("1+0x200"), [], 6 * 1440, 60],
  ["a tombstone is eight days old", tombstone("1+0x200"), ["KvorumTombstonesWait"], 8 * 1440, 60],
  ["there is no tombstone", tombstone("0+0x200"), [], 8 * 1440, 60],
  ["a link lags", healthyBut({ 'kvorum_link_lag_seconds{link="shop"}': "0+60x200" }), ["KvorumLinkLags"]],
  [
    "one member hears nothing of a link",
    [...healthyBut({}), ...of({ 'kvorum_link_lag_seconds{link="hq"}': 9_000 }, "kvorum", "n2")],
    [],
  ],
  ["a link has diverged", healthyBut({ 'kvorum_link_state{link="hq",state="diverged"}': 1 }), ["KvorumLinkStuck"]],
  ["a link is blocked", healthyBut({ 'kvorum_link_state{link="hq",state="blocked"}': 1 }), ["KvorumLinkStuck"]],
  ["a key does not cross", healthyBut({ 'kvorum_link_failed_keys{link="hq"}': 1 }), ["KvorumLinkStuck"]],
  ...(
    [
      ["a subscription lags", "age_seconds", 700, ["KvorumSubscriptionLags"]],
      ["a subscription's handler fails", "failing_keys", 1, ["KvorumSubscriptionFails"]],
      ["a subscription has had no worker for a while", "idle_ratio", 0.2, []],
      ["a subscription is about to end", "idle_ratio", 0.6, ["KvorumSubscriptionAbandoned"]],
    ] as const
  ).map(([name, metric, value, alerts]) => [
    name,
    healthyBut({ [`kvorum_subscription_${metric}{bucket="orders",subscription="mailer"}`]: value }),
    alerts,
  ]),
  ["an upgrade runs", [...version("1", "kvorum", "n1"), ...version("2", "kvorum", "n2")], []],
  [
    "it was left",
    [...version("1", "kvorum", "n1"), ...version("2", "kvorum", "n2")],
    ["KvorumVersionsDiffer"],
    1500,
    60,
  ],
  ["two clusters differ", [...version("1", "kvorum", "n1"), ...version("2", "other", "n2")], [], 1500, 60],
];

it("each alert has a case in which it fires", async () => {
  const { rules } = parse(await readFile(RULES, "utf8")).groups[0];
  expect(new Set(CASES.flatMap(([, , firing]) => firing))).toEqual(
    new Set(rules.map(({ alert }: { alert: string }) => alert)),
  );
});

it.for([1, 60])("exactly the expected alerts fire, in the cases with a sample every %i min", async (step, context) => {
  const promtool = checker("promtool", context);
  const tests = CASES.filter(([, , , , every = 1]) => every === step).map(([name, series, firing, minute = 30]) => ({
    name,
    interval: `${step}m`,
    input_series: series,
    promql_expr_test: [
      {
        // A failure shows the expression, and so the case.
        expr: `group by (alertname) (ALERTS{alertstate="firing", case!=${JSON.stringify(name)}})`,
        eval_time: `${minute}m`,
        exp_samples: firing.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
      },
    ],
  }));
  const folder = await mkdtemp(join(tmpdir(), "kvorum-alerts-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const file = join(folder, "cases.yaml");
  await writeFile(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: `${step}m`, tests }));
  const { status, stdout, stderr } = promtool(["test", "rules", file]);
  expect(status, stdout + stderr).toBe(0);
});
