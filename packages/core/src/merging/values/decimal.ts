/** The numbers of JSON, compared and added as decimals: 0.1 + 0.2 is 0.3, and no large integer is rounded. */

/**
 * A JSON number that is kept as text, because parsing and printing it as a JavaScript number would change it, as with
 * `1.50` or `9007199254740993`.
 */
export class JsonNumber {
  constructor(readonly text: string) {}

  toString(): string {
    return this.text;
  }
}

export type Decimal = number | JsonNumber;

/**
 * A number cannot be added if it has more digits than this before or after the decimal point. Without a limit, a short
 * text such as `1e999999999` would expand to a billion digits.
 */
const DIGITS_MAX = 1000;

export function numberOf(text: string): Decimal {
  const number = Number(text);
  return String(number) === text ? number : new JsonNumber(text);
}

/** The number is `sign` 0.`digits` × 10^`point`. Zero has no digits. */
interface Parts {
  readonly sign: "" | "-";
  readonly digits: string;
  readonly point: bigint;
}

function partsOf(number: Decimal): Parts {
  const [, sign, whole = "", fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(String(number)) ?? [];
  const all = whole + fraction;
  const first = all.search(/[1-9]/);
  if (first < 0) return { sign: "", digits: "", point: 0n };
  let end = all.length;
  while (all[end - 1] === "0") end--;
  const point = BigInt(exponent) + BigInt(whole.length - first);
  return { sign: sign === "-" ? "-" : "", digits: all.slice(first, end), point };
}

/**
 * Prints a number so that equal numbers give equal text: `1.50` and `15e-1` both give `1.5`. The format is
 * JavaScript's, but nothing is rounded.
 */
export function canonicalNumber(number: Decimal): string {
  if (typeof number === "number") return String(number);
  if (number.text.length <= DIGITS_MAX) return canonicalText(number);
  const text = longTexts.get(number) ?? canonicalText(number);
  longTexts.set(number, text);
  return text;
}

/**
 * Caches the canonical text of very long numbers. An exponent of a million digits takes a second to parse and print,
 * and a merge compares the same number many times.
 */
const longTexts = /* @__PURE__ */ new WeakMap<JsonNumber, string>();

function canonicalText(number: JsonNumber): string {
  const parts = partsOf(number);
  const { sign, digits, point } = parts;
  if (point > -6n && point <= 21n) return withoutExponent(parts);
  const mantissa = digits.length === 1 ? digits : `${digits[0]}.${digits.slice(1)}`;
  return `${sign}${mantissa}e${point > 0n ? "+" : ""}${point - 1n}`;
}

function withoutExponent({ sign, digits, point }: Parts): string {
  const at = Number(point);
  if (digits === "") return "0";
  if (at <= 0) return `${sign}0.${"0".repeat(-at)}${digits}`;
  return sign + (at >= digits.length ? digits.padEnd(at, "0") : `${digits.slice(0, at)}.${digits.slice(at)}`);
}

export function compareDecimals(a: Decimal, b: Decimal): number {
  if (typeof a === "number" && typeof b === "number") return Math.sign(a - b);
  const x = partsOf(a);
  const y = partsOf(b);
  const signOf = ({ sign, digits }: Parts): number => (digits === "" ? 0 : sign === "-" ? -1 : 1);
  if (signOf(x) !== signOf(y)) return Math.sign(signOf(x) - signOf(y));
  if (x.point === y.point && x.digits === y.digits) return 0;
  return (x.point === y.point ? x.digits > y.digits : x.point > y.point) ? signOf(x) : -signOf(x);
}

/** Whether `number` divided by `divisor`, which must not be zero, is exactly an integer. */
export function isMultipleOf(number: Decimal, divisor: Decimal): boolean {
  if (Number.isSafeInteger(number) && Number.isSafeInteger(divisor))
    return (number as number) % (divisor as number) === 0;
  const x = partsOf(number);
  const y = partsOf(divisor);
  if (x.digits === "") return true;
  const zeros = Number(x.point - y.point) - x.digits.length + y.digits.length;
  // Each zero supplies the factors 2 and 5, and a divisor has fewer than four of either for each of its digits.
  const useful = Math.min(zeros, 4 * y.digits.length);
  return zeros >= 0 && (y.digits === "1" || BigInt(x.digits + "0".repeat(useful)) % BigInt(y.digits) === 0n);
}

/** Whether the number has few enough digits for {@link addDecimals}. */
export function isAddable(number: Decimal): boolean {
  if (typeof number === "number") return true;
  const { digits, point } = partsOf(number);
  return point <= DIGITS_MAX && BigInt(digits.length) - point <= DIGITS_MAX;
}

/**
 * Parses a number from untrusted text. Returns undefined if the text is not a JSON number, or has too many digits to be
 * added (see {@link isAddable}).
 */
export function decimalIn(text: string): Decimal | undefined {
  const number = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(text) ? numberOf(text) : undefined;
  return number !== undefined && isAddable(number) ? number : undefined;
}

/** Returns exactly `a + b`, or `a - b` if `sign` is -1. Both numbers must pass {@link isAddable}. */
export function addDecimals(a: Decimal, b: Decimal, sign: 1 | -1 = 1): Decimal {
  if (Number.isSafeInteger(a) && Number.isSafeInteger(b)) {
    const sum = (a as number) + sign * (b as number);
    if (Number.isSafeInteger(sum)) return sum;
  }
  const x = partsOf(a);
  const y = partsOf(b);
  const placesOf = ({ digits, point }: Parts): number => digits.length - Number(point);
  const places = Math.max(0, placesOf(x), placesOf(y));
  const scaled = (parts: Parts): bigint =>
    BigInt(`${parts.sign}0${parts.digits}${"0".repeat(places - placesOf(parts))}`);
  return numberOf(withoutExponent(partsOf(new JsonNumber(`${scaled(x) + BigInt(sign) * scaled(y)}e-${places}`))));
}
