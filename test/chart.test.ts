// tier: more
/** The Helm chart, as Helm renders it. */
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { parse, parseAllDocuments, stringify } from "yaml";
import { checker } from "./support/checker.js";
import { helmSteps } from "./support/guide.js";
import { kvorum } from "./support/program.js";

const path = (name: string): string => fileURLToPath(new URL(`../${name}`, import.meta.url));
const CHART = path("deploy/helm");
const SECURED = { auth: { secret: "tokens" }, tls: { secret: "certs" }, backup: { to: "s3://b/kvorum" } };
const RESTORING = { ...SECURED, members: 0, restore: { from: "s3://b/kvorum", label: "0123456789abcdef" } };

type Yaml = ReturnType<typeof parse>;

/** The objects of a release. The values come as a file, in which Helm reads all numbers as floats. */
function render(context: TestContext, values: object, release = "shop", chart = CHART) {
  const { stdout, stderr } = checker("helm", context)(["template", release, chart, "-f", "-"], stringify(values));
  expect(stderr).toBe("");
  const all = parseAllDocuments(stdout).map((document) => document.toJS());
  const one = (kind: string) => all.find((object) => object.kind === kind);
  const jobs = all.filter(({ kind }) => kind === "Job");
  const backup = one("CronJob")?.spec.jobTemplate.spec;
  return { all, one, jobs, backup, member: one("StatefulSet").spec.template.spec };
}

/** The settings with which the first member starts. */
async function settingsOf(member: Yaml) {
  const variables: Yaml[] = member.containers[0].env;
  const names = variables.map(({ name }) => name);
  expect(names, "each variable once").toEqual([...new Set(names)]);
  const env: Yaml = { KVORUM_DATA: "/data/kvorum", KVORUM_HTTP: "0.0.0.0:7400", KVORUM_LISTEN: "0.0.0.0:7401" };
  for (const { name, value } of variables) {
    if (value !== undefined) env[name] = value.replace("$(POD_NAME)", "shop-kvorum-0");
  }
  const { code, stdout, stderr } = await kvorum(["config", "--json"], { env });
  expect(code, stderr).toBe(0);
  return Object.fromEntries(
    Object.entries<Yaml>(JSON.parse(stdout.toString())).map(([name, { value }]) => [name, value]),
  );
}

it("the chart is valid, and starts members with settings that exist", async (context) => {
  const helm = checker("helm", context);
  expect(helm(["lint", "--strict", CHART, "-f", "-"], stringify(SECURED))).toMatchObject({ status: 0 });
  expect(helm(["template", "shop", CHART]).stderr).toContain("give auth.secret and tls.secret");
  const { one, member } = render(context, SECURED);
  expect(one("PodDisruptionBudget").spec.maxUnavailable).toBe(1);
  expect(await settingsOf(member)).toMatchObject({
    name: "shop-kvorum-0",
    advertise: "shop-kvorum-0.shop-kvorum-members.default.svc:7401",
    tls: "/etc/kvorum/tls",
  });
});

it("settings replace those of the chart, add to its host names, and keep their digits", async (context) => {
  for (const hosts of ["a.example,b.example", ["a.example", "b.example"]]) {
    const settings = { "value-bytes-max": 4194304, "http-hosts": hosts, "log-format": "text", zone: "a", auth: true };
    const large = { leaveSeconds: 2_000_000, backup: { ...SECURED.backup, keep: 1_000_000, keepDaily: 2_000_000 } };
    const { member, backup } = render(context, { ...SECURED, ...large, settings });
    expect(await settingsOf(member)).toMatchObject({
      "value-bytes-max": "4194304",
      "http-hosts": expect.stringMatching(/^shop-kvorum\.default,.*,a\.example,b\.example$/),
      "log-format": "text",
      zone: "a",
    });
    const kept = backup.template.spec.containers[0].args.filter((arg) => arg.startsWith("--keep"));
    expect(kept).toEqual(["--keep=1000000", "--keep-daily=2000000"]);
  }
});

it("opens the DynamoDB API only if it is asked to, and the service leads there", async (context) => {
  const closed = render(context, SECURED);
  expect(JSON.stringify(closed.all)).not.toMatch(/dynamodb/i);
  const { member, one } = render(context, {
    ...SECURED,
    dynamodb: true,
    settings: { "dynamodb-provided": ["encryption", "recovery"], "dynamodb-account": 123456789012 },
  });
  expect(await settingsOf(member)).toMatchObject({
    dynamodb: "0.0.0.0:7402",
    "dynamodb-provided": "encryption,recovery",
    "dynamodb-account": "123456789012",
  });
  expect(member.containers[0].ports).toContainEqual({ name: "dynamodb", containerPort: 7402 });
  expect(one("Service").spec.ports).toContainEqual({ name: "dynamodb", port: 7402, targetPort: "dynamodb" });
});

it("a member that hangs is killed within two minutes", (context) => {
  const { livenessProbe: live, startupProbe } = render(context, SECURED).member.containers[0];
  expect(live.periodSeconds * live.failureThreshold + live.terminationGracePeriodSeconds).toBeLessThanOrEqual(120);
  expect(startupProbe.terminationGracePeriodSeconds).toBeLessThanOrEqual(60);
});

it("the hook finds its token in a mounted file, and may read the members' pods and no others", (context) => {
  const { member, one } = render(context, SECURED);
  const [{ env, volumeMounts }] = member.containers;
  const { name, secret } = member.volumes.find((volume: Yaml) => volume.secret?.secretName === "tokens");
  const { mountPath, subPath } = volumeMounts.find((mount: Yaml) => mount.name === name);
  // Kubernetes updates no file that is mounted by subPath.
  expect([secret.optional, subPath]).toEqual([true, undefined]);
  expect(env).toContainEqual({ name: "TOKEN_FILE", value: `${mountPath}/${secret.items[0].path}` });
  expect(one("Role").rules[1]).toMatchObject({
    resources: ["pods"],
    resourceNames: ["shop-kvorum-0", "shop-kvorum-1", "shop-kvorum-2"],
  });
  // A rule with an empty list of names would cover all pods.
  expect(render(context, RESTORING).one("Role").rules).toHaveLength(1);
});

it("every container has resources, and restore jobs are placed like members", (context) => {
  const placement = {
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "stores", operator: "Exists" }],
    affinity: { nodeAffinity: {} },
  };
  const resources = { requests: { cpu: "1" }, limits: { cpu: "2" } };
  const { one, member, backup, jobs } = render(context, { ...RESTORING, ...placement, resources });
  for (const pod of [member, backup.template.spec, ...jobs.map((job) => job.spec.template.spec)]) {
    for (const container of [...(pod.initContainers ?? []), ...pod.containers])
      expect(container.resources, container.name).toMatchObject(resources);
    expect(pod).toMatchObject({ nodeSelector: placement.nodeSelector, tolerations: placement.tolerations });
  }
  const { topologySpreadConstraints } = member;
  expect(jobs).toHaveLength(3);
  for (const job of jobs) {
    expect(job.spec.template).toMatchObject({
      metadata: { labels: topologySpreadConstraints[0].labelSelector.matchLabels },
      spec: { ...placement, topologySpreadConstraints },
    });
  }
  expect(one("CronJob").spec.suspend, "no backups without members").toBe(true);
});

it("jobs run under the account whose role reaches S3", (context) => {
  const { backup, jobs } = render(context, { ...RESTORING, backup: { ...SECURED.backup, serviceAccount: "s3" } });
  for (const { template } of [backup, jobs[0].spec]) expect(template.spec.serviceAccountName).toBe("s3");
});

it("all names fit, whatever the release is called", (context) => {
  const longest: Yaml = { CronJob: 52, StatefulSet: 52 };
  const cronJobs = ["a".repeat(39), `${"a".repeat(38)}b`, "a".repeat(53), `kvorum${"a".repeat(47)}`, "a.b", "true"].map(
    (release) => {
      const { all, one } = render(context, RESTORING, release);
      for (const { kind, metadata } of all) {
        expect(metadata.name).toMatch(/^[a-z]([a-z0-9-]*[a-z0-9])?$/);
        expect(metadata.name.length, `${kind} ${metadata.name}`).toBeLessThanOrEqual(longest[kind] ?? 63);
        expect(metadata.labels["app.kubernetes.io/instance"]).toBe(release);
      }
      return one("CronJob").metadata.name;
    },
  );
  expect(new Set(cronJobs).size).toBe(cronJobs.length);
});

it("a release of chart 0.1.0 can be upgraded with --reuse-values", async (context) => {
  // Helm then takes the defaults of the old chart, which lacks the new values.
  const chart = await mkdtemp(join(tmpdir(), "kvorum-chart-"));
  onTestFinished(() => rm(chart, { recursive: true }));
  await cp(CHART, chart, { recursive: true });
  const values = parse(await readFile(join(chart, "values.yaml"), "utf8"));
  const { deadlineSeconds, resources: _new, serviceAccount: _account, ...backup } = values.backup;
  await writeFile(join(chart, "values.yaml"), stringify({ ...values, backup }));
  const name = `${"a".repeat(38)}-kvorum`;
  const release = render(context, SECURED, "a".repeat(38), chart);
  expect(release.backup.activeDeadlineSeconds).toBe(deadlineSeconds);
  expect(release.one("CronJob").metadata.name).toBe(`${name}-backup`);
  const { metadata, spec } = release.one("StatefulSet");
  const { replicas: _count, template: _pod, minReadySeconds: _seconds, ...immutable } = spec;
  expect([metadata.name, immutable]).toEqual([
    name,
    {
      serviceName: `${name}-members`,
      podManagementPolicy: "Parallel",
      selector: { matchLabels: { "app.kubernetes.io/name": "kvorum", "app.kubernetes.io/instance": "a".repeat(38) } },
      volumeClaimTemplates: [
        {
          metadata: { name: "data" },
          spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } },
        },
      ],
    },
  ]);
});

it("each helm command of the manual, after the ones before, gives a valid release", async (context) => {
  const helm = checker("helm", context);
  const page = helmSteps().replaceAll("\\\n", " ");
  const commands = [...page.matchAll(/^helm (?:install|upgrade|upgrade --install) kvorum deploy\/helm (.*)$/gm)];
  expect(commands.length).toBeGreaterThan(5);
  let given: readonly string[] = [];
  for (const [command, text = ""] of commands) {
    const flags = text.replaceAll(/\$\(.*?\)/g, "0123456789abcdef").split(/\s+/);
    given = flags.includes("--reuse-values") ? [...given, ...flags] : flags;
    const values = given.filter((flag) => flag !== "--reuse-values");
    expect(helm(["template", "kvorum", CHART, ...values]), command).toMatchObject({ status: 0, stderr: "" });
  }
});

it("the chart restores volumes only while there are no members", (context) => {
  const helm = checker("helm", context);
  const restore = "insecure=true,restore.from=s3://b/kvorum,restore.label=0123456789abcdef";
  expect(helm(["template", "kvorum", CHART, "--set", restore]).stderr).toContain("set members=0");
  const { stdout } = helm(["template", "kvorum", CHART, "--set", `${restore},members=0`]);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const named = objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  for (const at of [0, 1, 2]) {
    // The volume has the name that the StatefulSet looks for.
    expect(named).toContain(`PersistentVolumeClaim data-kvorum-${at}`);
    expect(named).toContain(`Job kvorum-${at}-restore`);
  }
});
