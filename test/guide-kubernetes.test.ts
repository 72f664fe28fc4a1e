// tier: more
/**
 * The Helm commands of docs/guide/deployment.md against a real API server of Kubernetes. There is no kubelet, so no pod runs,
 * and the commands that wait for one are left out. There are no controllers either, which alone could orphan pods.
 */
import { spawn } from "node:child_process";
import { delimiter, dirname, join } from "node:path";
import { writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, vi, type TestContext } from "vitest";
import { checker, installed } from "./support/checker.js";
import { useCluster } from "./support/cluster.js";
import { follow, helmSteps } from "./support/guide.js";
import { freePort } from "./support/node.js";
import { until } from "./support/until.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const ZONE = "topology.kubernetes.io/zone";
/** The page asks a member for tokens. */
const cluster = useCluster({ count: 1, flags: ["--auth"] });

type Kubectl = (command: string, input?: object) => string;

/** Starts Kubernetes for this test, and sets the environment in which `helm` and `kubectl` find it. */
async function startKubernetes(context: TestContext): Promise<Kubectl> {
  const file = (name: string): string => join(cluster().folder, name);
  const serve = (name: "etcd" | "kube-apiserver", flags: Readonly<Record<string, string | number>>): void => {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const child = spawn("setpriv", ["--pdeathsig", "KILL", installed(name, context), ...args], { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
  };
  const etcd = `http://127.0.0.1:${await freePort()}`;
  const port = await freePort();
  await cluster().certify("init");
  await cluster().certify("node", "api");
  const key = file("certs/api/tls.key");
  await writeFile(file("tokens"), "secret,admin,1,system:masters\n");
  serve("etcd", {
    "data-dir": file("etcd"),
    "listen-client-urls": etcd,
    "advertise-client-urls": etcd,
    "listen-peer-urls": `http://127.0.0.1:${await freePort()}`,
  });
  serve("kube-apiserver", {
    "etcd-servers": etcd,
    "bind-address": "127.0.0.1",
    "advertise-address": "127.0.0.1",
    "endpoint-reconciler-type": "none",
    "secure-port": port,
    "tls-cert-file": file("certs/api/tls.crt"),
    "tls-private-key-file": key,
    "token-auth-file": file("tokens"),
    "service-account-issuer": "test",
    "service-account-key-file": file("certs/api/tls.crt"),
    "service-account-signing-key-file": key,
    "feature-gates": "PodTopologyLabelsAdmission=true",
  });
  onTestFinished(() => void vi.unstubAllEnvs());
  const folders = [installed("helm", context), installed("kubectl", context)].map((path) => dirname(path));
  vi.stubEnv("PATH", [...folders, process.env["PATH"]].join(delimiter));
  vi.stubEnv("KUBECONFIG", file("kubeconfig"));
  const run = checker("kubectl", context);
  const kubectl: Kubectl = (command, input) => {
    const { status, stdout, stderr } = run(command.split(" "), JSON.stringify(input));
    if (status !== 0) throw new Error(`kubectl ${command}: ${stderr}`);
    return stdout;
  };
  kubectl(`config set-cluster test --server=https://127.0.0.1:${port} --certificate-authority=${cluster().authority}`);
  kubectl("config set-credentials admin --token=secret");
  kubectl("config set-context test --cluster=test --user=admin");
  kubectl("config use-context test");
  await until("Kubernetes is ready", () => kubectl("get --raw /readyz") === "ok");
  return kubectl;
}

it("Kubernetes accepts each step of the guide, and tells a member the zone of its machine", async (context) => {
  const kubectl = await startKubernetes(context);
  const { http } = cluster().node(0);
  const page = helmSteps()
    .replaceAll(" deploy/helm ", ` ${join(root, "deploy/helm")} `)
    .replaceAll("kubectl exec kvorum-0 -- kvorum ", "kvorum ")
    .replace(" --cascade=orphan", "")
    .replaceAll(/^kubectl (?:rollout|wait) .*$/gm, "");
  const { failed, output } = await follow(page, () => `${http.host}:${http.port}`, http.token);
  expect(failed, output).toEqual([]);

  // What the controller of StatefulSets and the scheduler would do.
  const spec = JSON.parse(kubectl("get statefulset kvorum -o jsonpath={.spec.template.spec}")) as { volumes: object[] };
  spec.volumes.push({ name: "data", emptyDir: {} });
  const create = (object: object): string => kubectl("create -f -", { apiVersion: "v1", ...object });
  create({ kind: "Node", metadata: { name: "machine", labels: { [ZONE]: "west" } } });
  create({ kind: "Pod", metadata: { name: "kvorum-0" }, spec });
  const binding = {
    apiVersion: "v1",
    kind: "Binding",
    metadata: { name: "kvorum-0" },
    target: { kind: "Node", name: "machine" },
  };
  kubectl("create --raw /api/v1/namespaces/default/pods/kvorum-0/binding -f -", binding);

  const ofPod = (path: string): string => kubectl(`get pod kvorum-0 -o jsonpath={${path}}`);
  expect(ofPod('..env[?(@.name=="KVORUM_ZONE")]..fieldPath')).toBe(`metadata.labels['${ZONE}']`);
  expect(JSON.parse(ofPod(".metadata.labels"))).toMatchObject({ [ZONE]: "west" });
  expect(kubectl(`get secret ${ofPod("..secretName")} ${ofPod("..secretKeyRef.name")} -o json`)).toMatch(
    /tls\.key[^]*join-token[^]*"token"/,
  );
});
