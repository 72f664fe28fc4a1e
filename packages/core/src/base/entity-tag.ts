/** Over HTTP, the version of a register is an entity tag (RFC 9110 §8.8.3). */

export function entityTag(version: string): string {
  return `"${version}"`;
}

/**
 * Extracts a register's version from an HTTP entity tag. Also accepts a version without quotes, and a tag that a proxy
 * has marked as weak (`W/`).
 */
export function versionOfTag(tag: string): string {
  return /^(?:W\/)?"(.+)"$/.exec(tag)?.[1] ?? tag;
}
