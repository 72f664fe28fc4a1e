/** Derives requests for a route from its description in OpenAPI: for ada's keys, for those of others, and for both at once. */
import { openApiDocument } from "../../../src/api/rest/openapi/document.js";
import type { Route } from "../../../src/api/rest/operation.js";
import { operations } from "../../../src/api/rest/operations.js";
import { CLOSED, OTHER, OWN_KEY, OWN_PREFIX, SHARED } from "./users.js";

export interface HttpRequest {
  readonly url: string;
  readonly contentType?: string;
  readonly body?: string;
}

const { paths, components } = openApiDocument(operations);
/** Of one JSON object. Only bodies that have nothing to do with keys have more. */
const COMBINATIONS_MAX = 40;

export function requestsFor({ method, path }: Route): HttpRequest[] {
  const { parameters = [], requestBody } = paths[path.replaceAll(/:(\w+)/g, "{$1}")][method.toLowerCase()];
  const requests = Object.keys(SHARED).flatMap((bucket) => {
    const bodies = Object.entries(requestBody?.content ?? {}).flatMap(([contentType, { schema }]) =>
      schema?.$ref === undefined
        ? { contentType: contentType.includes("*") ? "application/json" : contentType, body: '{"n":3}' }
        : instancesOf(schema, "", bucket).map((body) => ({ contentType, body: JSON.stringify(body) })),
    );
    const queries = queriesOf(parameters, bucket);
    return pathsOf(path, bucket).flatMap((filled) => [
      ...queries.map((query) => ({ url: filled + query, ...bodies[0] })),
      ...bodies.map((body) => ({ url: filled, ...body })),
    ]);
  });
  return [...new Map(requests.map((request) => [JSON.stringify(request), request])).values()];
}

/** What is tried in a place with this name. A parameter of any name may be a key. */
function textsFor(name: string, bucket: string): string[] {
  if (/bucket/i.test(name)) return [bucket, CLOSED];
  if (name === "name") return ["plain"];
  if (name === "index") return ["own", "all"];
  return /prefix/i.test(name) ? [OWN_PREFIX, OWN_KEY, OTHER] : [OWN_KEY, OTHER];
}

function pathsOf(path: string, bucket: string): string[] {
  const [variable, name] = /:(\w+)/.exec(path) ?? [];
  if (variable === undefined) return [path];
  return textsFor(name, bucket).flatMap((text) => pathsOf(path.replace(variable, encodeURIComponent(text)), bucket));
}

/** Each parameter with each of its values: alone, and beside one that selects ada's keys. */
function queriesOf(parameters, bucket: string): string[] {
  const inQuery = parameters.filter((parameter) => parameter.in === "query");
  const settings = inQuery.flatMap(({ name, schema }) =>
    instancesOf(schema, name, bucket).map((value) => ({ [name]: String(value) })),
  );
  const selections = settings.filter(({ key, prefix }) => key === OWN_KEY || prefix === OWN_PREFIX);
  return [{}, ...selections].flatMap((selection) =>
    [{}, ...settings].map((setting) => `?${new URLSearchParams({ ...selection, ...setting }).toString()}`),
  );
}

/** Values of a JSON schema. The first one names only ada's keys. */
function instancesOf(schema, name: string, bucket: string): unknown[] {
  const { $ref, oneOf, anyOf = oneOf, type, properties = {}, required = [] } = schema;
  if ($ref !== undefined) return instancesOf(components.schemas[$ref.split("/").at(-1)], name, bucket);
  if (anyOf !== undefined) return instancesOf(anyOf[0], name, bucket);
  if ("const" in schema || "enum" in schema) return schema.enum ?? [schema.const];
  if (type === "string") return textsFor(name, bucket);
  if (type === "boolean") return [true];
  if (type === "array") {
    const items = instancesOf(schema.items ?? {}, name, bucket);
    return items.flatMap((item) => [[item], [items[0], item]]);
  }
  if (type !== "object") return [name === "timeout" ? 30_000 : 1];
  const withEach = (objects: object[], field: string): object[] =>
    instancesOf(properties[field] ?? {}, field, bucket).flatMap((value) =>
      objects.map((object) => ({ ...object, [field]: value })),
    );
  const whole = required.reduce((objects, field) => withEach(objects, field).slice(0, COMBINATIONS_MAX), [{}]);
  const optional = Object.keys(properties).filter((field) => !required.includes(field));
  return [...whole, ...optional.flatMap((field) => withEach(whole.slice(0, 1), field).slice(0, COMBINATIONS_MAX))];
}
