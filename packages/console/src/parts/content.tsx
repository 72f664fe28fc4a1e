/** A stored value, shown by its type: never as HTML of this page. */
import { useEffect, useMemo } from "preact/hooks";
import { readable } from "./readable.js";
import { bytes } from "./text.js";

export interface StoredValue {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
}

const TEXT_CHARS_MAX = 2_000;

export function bytesOf({ value, encoding }: Pick<StoredValue, "value" | "encoding">): Uint8Array<ArrayBuffer> {
  if (encoding === "utf8") return new TextEncoder().encode(value);
  return Uint8Array.from(atob(value), (letters) => letters.charCodeAt(0));
}

export async function base64Of(file: Blob): Promise<string> {
  return btoa(Array.from(new Uint8Array(await file.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(""));
}

export function isImage({ contentType }: Pick<StoredValue, "contentType">): boolean {
  return contentType.startsWith("image/");
}

/** `name`: of the file that a download makes. `hidesText`: the text stands elsewhere, as in an editor. */
export function Content(props: { readonly of: StoredValue; readonly name: string; readonly hidesText?: boolean }) {
  const { of, name, hidesText = false } = props;
  const url = useObjectUrl(of);
  const size = useMemo(() => bytesOf(of).length, [of.dot]);
  const beginning = useMemo(() => {
    const text = hidesText ? "" : readable(of.value);
    return text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX)}…` : text;
  }, [of.dot]);
  return (
    <>
      {isImage(of) && <img src={url} alt="" />}
      {!isImage(of) && !hidesText && of.encoding === "utf8" && <pre>{beginning}</pre>}
      <p class="dim">
        {of.contentType || "no type"}, {bytes(size)}{" "}
        <a href={url} download={name.split("/").at(-1)}>
          Download
        </a>
      </p>
    </>
  );
}

/** The bytes as an address inside this page. An image is shown by the browser as an image only: a script inside an SVG does not run there. */
function useObjectUrl(of: StoredValue): string {
  const url = useMemo(() => URL.createObjectURL(new Blob([bytesOf(of)], { type: of.contentType })), [of.dot]);
  useEffect(() => () => URL.revokeObjectURL(url), [url]);
  return url;
}
