/** What a running node shows, as lines: its routes, its metrics, and the exit codes and JSON fields of a script's commands. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster } from "../../support/cluster.js";
import { kvorum } from "../../support/program.js";

/** `$` is a scratch folder. `+` marks what the first release did not have. */
const whileRunning = [
  "put b k v --ttl 3600 --w all --strict --timeout 10s",
  "put b k v --if-absent",
  "put b k v --w 9",
  "get b k",
  "get b absent",
  "get c two",
  "keys b --prefix k",
  "conflicts",
  "explain c two",
  "resolve c two --pick 1",
  "resolve c fields --merge --prefer newest",
  "resolve b absent --value v",
  "import b $/lines --concurrency 2",
  "export b",
  "status",
  "members",
  "ring",
  "ring b k",
  "plan join n2",
  "leave stranger",
  "remove n1",
  "repair --wait",
  "risk",
  "+buckets",
  "+bucket b --ttl 1h",
  "+entries b",
  "+health",
  // After the reports, whose fields would otherwise depend on how far the reaper has got.
  "delete b k",
  "backup --to $/backup",
];
const whileStopped = [
  "config --name n1 --data $/n1",
  "check --data $/n1",
  "check --data $/backup",
  "check --data $/absent",
  "backup --data $/n1 --to $/copy",
  "restore $/backup --data $/restored",
  "+backups $/backup",
  "+restore --from $/backup --data $/cluster --new-cluster third",
  "restore $/copy --data $/founder --new-cluster second",
];

/** `program`: the command of another build than the one under test. */
export async function answersOf(program?: string, isFirstRelease = false): Promise<string[]> {
  const cluster = await Cluster.start({ count: 1, ...(program !== undefined && { program }) });
  try {
    const node = cluster.node(0);
    const lines: string[] = [];
    const run = async (command: string, ...more: string[]): Promise<void> => {
      if (isFirstRelease && command.startsWith("+")) return;
      const args = command
        .replace("+", "")
        .split(" ")
        .map((word) => word.replace("$", cluster.folder));
      const { code, stdout } = await kvorum([...args, ...more], { program });
      lines.push(`script ${command} exits with ${code}`);
      for (const line of stdout.toString().split("\n").filter(Boolean))
        for (const field of fieldsOf(JSON.parse(line), "")) lines.push(`script ${command} prints ${field}`);
    };
    for (const key of ["two", "fields"])
      for (const value of ['{"a":1}', '{"a":2}'])
        await node.http.put(`/v1/kv/c/${key}`, value, { "content-type": "application/json" });
    await writeFile(join(cluster.folder, "lines"), '{"key":"imported","value":"v","contentType":"text/plain"}\n');
    for (const command of whileRunning)
      await run(command, "--url", node.http.url, ...(command.startsWith("export") ? [] : ["--json"]));
    lines.push(...routesOf(await node.http.json("/v1/openapi.json")));
    lines.push(...metricsOf((await node.http.get("/metrics")).body.toString()));
    await node.stop();
    for (const command of whileStopped) await run(command, "--json");
    return lines;
  } finally {
    await cluster.destroy();
  }
}

function* fieldsOf(value: unknown, path: string): Generator<string> {
  // List the field even if it is null: some fields are null until the node has looked, such as the oldest tombstone.
  if (path !== "") yield path;
  if (value === null) return;
  if (typeof value !== "object") {
    yield path.endsWith(".type") ? `${path} ${value as string}` : `${path} as ${typeof value}`;
  } else if (Array.isArray(value)) {
    yield `${path}[]`;
    for (const item of value) yield* fieldsOf(item, `${path}[]`);
  } else {
    // The names of actors are random.
    for (const [key, item] of Object.entries(value)) yield* fieldsOf(item, `${path}.${/\d/.test(key) ? "*" : key}`);
  }
}

// oxlint-disable-next-line typescript/no-explicit-any -- the documents of several releases
type Json = any;

function* routesOf(document: Json): Generator<string> {
  const resolved = (part: Json): Json =>
    part?.$ref === undefined
      ? part
      : resolved(
          String(part.$ref)
            .split("/")
            .slice(1)
            .reduce((inner, name) => inner[name], document),
        );

  /** `above`: the schemas around this one. One that contains itself is listed once. */
  function* schemaLines(given: Json, path: string, isAnswer: boolean, above: readonly Json[] = []): Generator<string> {
    const schema = resolved(given);
    if (schema === undefined || above.includes(schema)) return;
    const around = [...above, schema];
    yield path;
    for (const type of [schema.type ?? []].flat()) yield `${path} as ${type}`;
    for (const value of schema.enum ?? (schema.const === undefined ? [] : [schema.const])) yield `${path} = ${value}`;
    for (const part of [schema.oneOf, schema.anyOf, schema.allOf].flat())
      yield* schemaLines(part, path, isAnswer, around);
    yield* schemaLines(schema.items, `${path}[]`, isAnswer, around);
    for (const [name, part] of Object.entries(schema.properties ?? {}))
      yield* schemaLines(part, `${path}.${name}`, isAnswer, around);
    if (isAnswer) for (const name of schema.required ?? []) yield `${path}.${name} always`;
  }

  function* bodyLines(body: Json, path: string, isAnswer: boolean): Generator<string> {
    for (const name of Object.keys(body?.headers ?? {})) yield `${path} header ${name.toLowerCase()}`;
    for (const [type, { schema }] of Object.entries<Json>(body?.content ?? {})) {
      // All routes have the same problem document, which is listed once.
      const isProblem = type === "application/problem+json";
      yield* schemaLines(schema, isProblem ? "route problem " : `${path} ${type} `, isAnswer);
    }
  }

  for (const [path, { parameters: common = [], ...methods }] of Object.entries<Json>(document.paths)) {
    for (const [method, operation] of Object.entries<Json>(methods)) {
      const route = `route ${method.toUpperCase()} ${path}`;
      yield route;
      for (const parameter of [...common, ...(operation.parameters ?? [])].map(resolved))
        yield* schemaLines(parameter.schema, `${route} ${parameter.in} ${parameter.name}`, false);
      yield* bodyLines(resolved(operation.requestBody), `${route} body`, false);
      for (const [status, answer] of Object.entries(operation.responses)) {
        yield `${route} answers ${status}`;
        yield* bodyLines(resolved(answer), `${route} answers ${status}`, true);
      }
    }
  }
}

function* metricsOf(page: string): Generator<string> {
  for (const [, name, type] of page.matchAll(/^# TYPE (\S+) (\S+)$/gm)) yield `metric ${name} is a ${type}`;
  for (const [, name, labels = ""] of page.matchAll(/^(kvorum_\w+)\{(.*)\} /gm))
    for (const [, label, value] of labels.matchAll(/(\w+)="(.*?)"/g))
      yield `metric ${name} has ${label}${label === "le" || label === "op" ? `="${value}"` : ""}`;
}
