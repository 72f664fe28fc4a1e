/**
 * `npm run monitoring`: makes the Grafana dashboard from the metrics that a node exports, so that it shows all of them. Give the URL of a running
 * node, or none for http://127.0.0.1:7400.
 */
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** The rows of the dashboard. A metric is in the first row whose pattern matches its name. */
const ROWS = [
  ["Requests", /^kvorum_(request|siblings$|conflicts$|sibling_warnings|retired_actors)/],
  ["Consistent buckets", /^kvorum_(consensus|transaction)/],
  ["Watching", /^kvorum_watch/],
  ["Users of grants", /^kvorum_user/],
  ["Members", /^kvorum_(member|settled|build_info|gossip|clock|certificate|keys$|transfer|background)/],
  ["Faults and disk", /^kvorum_(faults|disk|damaged|lost|healed|scrubbed|tree|divergent)/],
  ["Repair", /^kvorum_(hints|read_repairs|antientropy|tombstone)/],
  ["Store", /^kvorum_store/],
  ["Memory", /^kvorum_memory/],
  ["Connections", /^kvorum_(http|peer|websocket)/],
  ["Process", /^(process|nodejs)_/],
  ["Links", /^kvorum_link/],
  ["Subscriptions", /^kvorum_subscription/],
  ["Other", /./],
];
/** Gauges of prom-client with the names of counters. They stay for those who use them; the metrics without `_total` have the same numbers. */
export const MISNAMED = /^nodejs_active_\w+_total\b/;
const PANELS_A_ROW = 3;
const WIDTH = 24 / PANELS_A_ROW;
const HEIGHT = 7;

const CERTIFICATE_END = "kvorum_certificate_expiry_timestamp_seconds";
const ONLY_WITH_TLS =
  `# HELP ${CERTIFICATE_END} When the node's certificate or one of its CA certificates expires, whichever is ` +
  `first\n# TYPE ${CERTIFICATE_END} gauge`;

/** The metrics on a page of Prometheus' text format, and the one that only a node with TLS has, as `{ name, type, help }`. */
export function metricsOf(page) {
  const text = [...page.split("\n").filter((line) => !line.includes(CERTIFICATE_END)), ONLY_WITH_TLS].join("\n");
  const helpOf = new Map([...text.matchAll(/^# HELP (\S+) (.*)$/gm)].map(([, name, help]) => [name, help]));
  return [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => ({ name, type, help: helpOf.get(name) }));
}

function unitOf(name, type) {
  const isRate = type === "counter";
  if (name.endsWith("_timestamp_seconds")) return "dateTimeFromNow";
  if (/_bytes(_total)?$/.test(name)) return isRate ? "binBps" : "bytes";
  if (name.endsWith("_bytes_per_second")) return "binBps";
  if (/_seconds(_total)?$/.test(name)) return isRate ? "percentunit" : "s";
  return isRate ? "cps" : "short";
}

function queriesOf({ name, type }) {
  const own = `${name}{instance=~"$instance"}`;
  if (type === "counter") return [{ expr: `rate(${own}[$__rate_interval])`, legendFormat: "__auto" }];
  // All members tell the same of a link.
  if (name === "kvorum_link_state")
    return [{ expr: `max by (job, link, state) (${own}) > 0`, legendFormat: "{{link}} {{state}}" }];
  if (name.startsWith("kvorum_link_")) return [{ expr: `max by (job, link) (${own})`, legendFormat: "{{link}}" }];
  if (name.startsWith("kvorum_subscription_")) {
    const across = name.endsWith("backlog_keys") ? "sum" : "max";
    return [{ expr: `${across} by (job, bucket, subscription) (${own})`, legendFormat: "{{bucket}} {{subscription}}" }];
  }
  // Every member reports on every member, so the mean is the share of those that find it slow.
  if (name === "kvorum_member_slow") return [{ expr: `avg by (job, member) (${own})`, legendFormat: "{{member}}" }];
  if (type !== "histogram") {
    const isTime = name.endsWith("_timestamp_seconds");
    return [{ expr: isTime ? `${own} * 1000 > 0` : own, legendFormat: "__auto" }];
  }
  const by = name === "kvorum_request_seconds" ? "le, op" : "le";
  const buckets = `sum by (${by}) (rate(${name}_bucket{instance=~"$instance"}[$__rate_interval]))`;
  const label = by === "le" ? "" : "{{op}} ";
  return [0.5, 0.99].map((share) => ({
    expr: `histogram_quantile(${share}, ${buckets})`,
    legendFormat: `${label}${share * 100} %`,
  }));
}

function titleOf(name) {
  const words = name.replace(/^kvorum_|_total$/g, "").replaceAll("_", " ");
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** The dashboard for the metrics on this page. */
export function dashboardOf(text) {
  const datasource = { type: "prometheus", uid: "${datasource}" };
  const rest = new Set(metricsOf(text).filter(({ name }) => !MISNAMED.test(name)));
  const panels = [];
  let y = 0;
  for (const [title, pattern] of ROWS) {
    const metrics = [...rest].filter(({ name }) => pattern.test(name));
    if (metrics.length === 0) continue;
    panels.push({
      id: panels.length + 1,
      type: "row",
      title,
      collapsed: false,
      panels: [],
      gridPos: { x: 0, y, w: 24, h: 1 },
    });
    y++;
    for (const [index, metric] of metrics.entries()) {
      rest.delete(metric);
      const line = Math.floor(index / PANELS_A_ROW);
      panels.push({
        id: panels.length + 1,
        type: "timeseries",
        title: titleOf(metric.name),
        description: `${metric.help} (${metric.name})`,
        datasource,
        gridPos: { x: (index % PANELS_A_ROW) * WIDTH, y: y + line * HEIGHT, w: WIDTH, h: HEIGHT },
        fieldConfig: { defaults: { unit: unitOf(metric.name, metric.type) }, overrides: [] },
        targets: queriesOf(metric).map((query, at) => ({ refId: "AB"[at], datasource, ...query })),
      });
    }
    y += Math.ceil(metrics.length / PANELS_A_ROW) * HEIGHT;
  }
  const instances = { name: "instance", type: "query", datasource, query: "label_values(kvorum_build_info, instance)" };
  return {
    uid: "kvorum",
    title: "Kvorum",
    tags: ["kvorum"],
    schemaVersion: 39,
    refresh: "30s",
    time: { from: "now-3h", to: "now" },
    templating: {
      list: [
        { name: "datasource", type: "datasource", query: "prometheus" },
        { ...instances, includeAll: true, multi: true, refresh: 2, current: { text: "All", value: "$__all" } },
      ],
    },
    panels,
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [url = "http://127.0.0.1:7400"] = process.argv.slice(2);
  const reply = await fetch(`${url}/metrics`);
  const file = fileURLToPath(new URL("dashboard.json", import.meta.url));
  writeFileSync(file, `${JSON.stringify(dashboardOf(await reply.text()), null, 2)}\n`);
  console.log(`written: ${file}`);
}
