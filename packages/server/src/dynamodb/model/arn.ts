/** Amazon's resource names of tables, and of their indexes and streams. */

/**
 * The region and account in an ARN. A cluster serves any region that a client names. The account ID is derived from the
 * cluster's ID, unless the operator sets one.
 */
export interface Home {
  readonly region: string;
  /** The AWS account ID, which has twelve digits. */
  readonly account: string;
}

export interface Arn extends Home {
  readonly table: string;
  /** What follows the table's name, such as `index/byDate` or `stream/<label>`. */
  readonly part: string | undefined;
}

const ARN = /^arn:aws[\w-]*:dynamodb:([\w-]*):(\d{12}):table\/([^/]+)(?:\/(.+))?$/;

export function tableArn({ region, account }: Home, table: string): string {
  return `arn:aws:dynamodb:${region}:${account}:table/${table}`;
}

export function parseArn(text: string): Arn | undefined {
  const [, region = "", account = "", table, part] = ARN.exec(text) ?? [];
  return table === undefined ? undefined : { region, account, table, part };
}

/** Derives an AWS account ID from `cluster`, the cluster's ID in hex. */
export function accountOf(cluster: string): string {
  return String(BigInt(`0x${cluster}`) % 10n ** 12n).padStart(12, "0");
}
