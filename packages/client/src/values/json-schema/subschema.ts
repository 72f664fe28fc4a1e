/** A JSON Schema as the validator holds it: a graph of subschemas, whose references are resolved. */
import type { Decimal, Json } from "@kvorum/core/client";
import type { Pattern } from "./pattern.js";

export const TYPES = ["null", "boolean", "object", "array", "number", "integer", "string"] as const;
export type Type = (typeof TYPES)[number];

/** The fields have the names and the meanings of the keywords of JSON Schema 2020-12. */
export interface Subschema {
  /** Where it stands in the whole schema, such as `#/properties/title`. */
  readonly at: string;
  /** Whether it is the schema `false`, which no value matches. */
  readonly isFalse?: boolean;
  readonly type?: readonly Type[];
  readonly enum?: readonly Json[];
  readonly const?: Json;

  readonly minimum?: Decimal;
  readonly maximum?: Decimal;
  readonly exclusiveMinimum?: Decimal;
  readonly exclusiveMaximum?: Decimal;
  readonly multipleOf?: Decimal;

  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: Pattern;
  readonly format?: string;

  readonly minItems?: number;
  readonly maxItems?: number;
  readonly uniqueItems?: boolean;
  readonly prefixItems?: readonly Subschema[];
  readonly items?: Subschema;
  readonly contains?: Subschema;
  readonly minContains?: number;
  readonly maxContains?: number;

  readonly minProperties?: number;
  readonly maxProperties?: number;
  readonly required?: readonly string[];
  readonly dependentRequired?: ReadonlyMap<string, readonly string[]>;
  readonly dependentSchemas?: ReadonlyMap<string, Subschema>;
  readonly properties?: ReadonlyMap<string, Subschema>;
  readonly patternProperties?: readonly (readonly [Pattern, Subschema])[];
  readonly additionalProperties?: Subschema;
  readonly propertyNames?: Subschema;

  /** It is set once the whole schema has been read. */
  $ref?: Subschema;
  readonly allOf?: readonly Subschema[];
  readonly anyOf?: readonly Subschema[];
  readonly oneOf?: readonly Subschema[];
  readonly not?: Subschema;
  readonly if?: Subschema;
  readonly then?: Subschema;
  readonly else?: Subschema;
}

/** The subschemas that a value must match too, if it matches this one. */
export function impliedBy({ $ref, allOf = [] }: Subschema): readonly Subschema[] {
  return $ref === undefined ? allOf : [$ref, ...allOf];
}

/** The subschemas that are applied to the same value as this one, and not to a part of it. */
export function appliedInPlace(schema: Subschema): Subschema[] {
  const { anyOf = [], oneOf = [], dependentSchemas } = schema;
  const single = [schema.not, schema.if, schema.then, schema.else].filter((each) => each !== undefined);
  return [...impliedBy(schema), ...anyOf, ...oneOf, ...single, ...(dependentSchemas?.values() ?? [])];
}
