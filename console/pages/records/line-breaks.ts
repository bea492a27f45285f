/** A text area turns CRLF and CR into LF. These functions keep the original's line breaks through an edit. */
const BREAK = /\r\n?|\n/g;

/** The text as a text area holds it. */
export const shownText = (text: string): string => text.replace(BREAK, "\n");

/** Changes in `text` only what differs between `shownText(text)` and `edited`. */
export function applyEdit(text: string, edited: string): string {
  if (!text.includes("\r")) return edited;
  const breaks = text.match(BREAK) ?? [];
  const [before, after] = [text.split(BREAK), edited.split("\n")];
  const shown = before.join("\n");
  let same = 0;
  while (same < edited.length && edited[same] === shown[same]) same++;
  // The breaks in front of the edit keep their places, and the others keep their distance from the end.
  const front = edited.slice(0, same).split("\n").length - 1;
  const added = after.length - before.length;
  const usual = breaks[front] ?? breaks.at(-1);
  return after.reduce((joined, line, index) => {
    const at = index - 1;
    const own = at < front ? breaks[at] : at < front + added ? usual : breaks[at - added];
    return joined + own + line;
  });
}
