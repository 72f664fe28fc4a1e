/**
 * The placeholders of a request, `#names` and `:values`. They are validated once and then looked up by its expressions.
 * As at Amazon, a request is rejected if it defines one that none of its expressions uses.
 */
import { echo, invalid, rewording } from "../errors.js";
import { type JsonObject, own } from "../json.js";
import { PLACEHOLDER_BYTES_MAX, SUBSTITUTIONS_BYTES_MAX } from "../limits.js";
import { checkAttributeName, readValue, Allowance } from "../values/read.js";
import { valueSize } from "../values/size.js";
import type { AttributeValue } from "../values/value.js";

const NAMES = "ExpressionAttributeNames";
const VALUES = "ExpressionAttributeValues";

function keysOf(member: string, given: JsonObject | undefined, form: RegExp): string[] {
  if (given === undefined) return [];
  const keys = Object.keys(given);
  if (keys.length === 0) throw invalid(`${member} must not be empty`);
  for (const key of keys) {
    if (!form.test(key)) throw invalid(`${member} contains invalid key: Syntax error; key: "${echo(key)}"`);
    if (key.length > PLACEHOLDER_BYTES_MAX) {
      const problem = `The expression attribute map contains a key that is too long; size of key: ${key.length}`;
      throw invalid(`${member} contains invalid key: ${problem}`);
    }
  }
  return keys;
}

const inEntry = <T>(member: string, key: string, read: () => T): T =>
  rewording((problem) => `${member} contains invalid value: ${problem} for key ${key}`, read);

export class Placeholders {
  private readonly values = new Map<string, AttributeValue>();
  private readonly unused: Set<string>;
  private substitutedBytes = 0;

  constructor(
    private readonly names: Readonly<Record<string, string>> | undefined,
    values: JsonObject | undefined,
  ) {
    this.unused = new Set(keysOf(NAMES, names, /^#\w+$/));
    for (const [key, name] of Object.entries(names ?? {})) inEntry(NAMES, key, () => checkAttributeName(name));
    const allowance = new Allowance();
    for (const key of keysOf(VALUES, values, /^:\w+$/)) {
      const value = inEntry(VALUES, key, () => readValue(values?.[key], allowance));
      this.values.set(key, value);
      this.unused.add(key);
    }
  }

  name(key: string): string | undefined {
    const name = own(this.names ?? {}, key);
    if (name !== undefined) this.use(key, Buffer.byteLength(name));
    return name;
  }

  value(key: string): AttributeValue | undefined {
    const value = this.values.get(key);
    if (value !== undefined) this.use(key, valueSize(value));
    return value;
  }

  private use(key: string, bytes: number): void {
    this.unused.delete(key);
    this.substitutedBytes += bytes;
    if (this.substitutedBytes > SUBSTITUTIONS_BYTES_MAX) {
      throw invalid(`Expression size has exceeded the maximum allowed size; size of ${NAMES} and ${VALUES}: over 2 MB`);
    }
  }

  checkAllUsed(): void {
    if (this.unused.size === 0) return;
    const names = [...this.unused].filter((key) => key.startsWith("#"));
    const [member, keys] = names.length > 0 ? [NAMES, names] : [VALUES, [...this.unused]];
    throw invalid(`Value provided in ${member} unused in expressions: keys: {${echo(keys.join(", "))}}`);
  }
}
