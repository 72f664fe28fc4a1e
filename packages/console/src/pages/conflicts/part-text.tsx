/** The value of a part. The words in which it differs are marked, and a long one is shortened until it is asked for. */
import { laidOut, type Comparer, type TextPart } from "@kvorum/core/checks";
import { useMemo, useState } from "preact/hooks";
import { count } from "../../parts/text.js";

/** In a shorter JSON value, the eye finds the difference without marks. */
const MARKED_FROM = 32;
/** Longer JSON is not given spaces: it is shortened anyway, and that would take time. */
const SPACED_MAX = 2_000;
/** The characters that stay at each end of a long stretch without a difference. */
const CONTEXT = 160;
const SHOWN_MAX = 1_200;

interface Props {
  readonly text: string;
  readonly isJson: boolean;
  /** What it is compared with. */
  readonly beside?: string | undefined;
  readonly comparer?: Comparer;
}

export function PartText({ text, isJson, beside, comparer }: Props) {
  const [isWhole, setWhole] = useState(false);
  const pieces = useMemo((): readonly TextPart[] => {
    const isSpaced = isJson && Math.max(text.length, beside?.length ?? 0) <= SPACED_MAX;
    const shown = (each: string): string => (isSpaced ? spaced(each) : each.replace(/^\n+(?=.)|(?<=.)\n{1,9}$/g, ""));
    const plain = { text: shown(text), differs: false };
    if (!beside || comparer === undefined || (isJson && text.length < MARKED_FROM)) return [plain];
    const found = comparer.parts(plain.text, shown(beside)).filter((piece) => piece.text !== "");
    // Marks on every word would point at nothing.
    return found.some((piece) => !piece.differs && /[\p{L}\p{N}]/u.test(piece.text)) ? found : [plain];
  }, [text, beside]);
  const short = useMemo(() => shortened(pieces), [pieces]);
  const isLong = short.some((piece, at) => piece !== pieces[at]);
  return (
    <span class="value">
      {(isWhole ? pieces : short).map((piece, at) => (piece.differs ? <mark key={at}>{piece.text}</mark> : piece.text))}
      {isLong && (
        <button type="button" class="link" onClick={() => setWhole(!isWhole)}>
          {isWhole ? "Show less" : `Show all ${count(text.length, "character")}`}
        </button>
      )}
    </span>
  );
}

/** On one line, which does not break between a field's name and its value. */
function spaced(json: string): string {
  return laidOut(json, " ")
    .replace(/^( *"(?:[^"\\]|\\.)*":) /gm, "$1\u00a0")
    .replace(/(?<=[[{])\n *|\n *(?=[\]}])/g, "")
    .replace(/\n */g, " ");
}

/** Pieces that stay whole are the same objects. */
function shortened(pieces: readonly TextPart[]): readonly TextPart[] {
  const short: TextPart[] = [];
  let room = SHOWN_MAX;
  for (const piece of pieces) {
    if (room <= 0) return [...short, { text: " …", differs: false }];
    const { text, differs } = piece;
    const end = differs ? SHOWN_MAX / 2 : CONTEXT;
    const cut = text.length > 3 * end ? { text: `${text.slice(0, end)} … ${text.slice(-end)}`, differs } : piece;
    short.push(cut);
    room -= cut.text.length;
  }
  return short;
}
