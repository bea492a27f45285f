/** The difference between two texts, by their longest common subsequence of lines. */

export interface DiffLine {
  readonly kind: "same" | "removed" | "added";
  readonly text: string;
}

/** Beyond this product of line counts, the changed middle is shown as replaced whole. */
const MAX_CELLS = 4_000_000;

/** A line that only gained or lost its closing comma counts as unchanged. */
export function diffLines(before: string, after: string): DiffLine[] {
  const [oldLines, newLines] = [before.split("\n"), after.split("\n")];
  const keyOf = (line: string): string => line.replace(/,$/, "");
  const [left, right] = [oldLines.map(keyOf), newLines.map(keyOf)];
  let [start, leftEnd, rightEnd] = [0, left.length, right.length];
  while (start < Math.min(leftEnd, rightEnd) && left[start] === right[start]) start++;
  while (start < Math.min(leftEnd, rightEnd) && left[leftEnd - 1] === right[rightEnd - 1]) {
    leftEnd--;
    rightEnd--;
  }
  const width = rightEnd - start + 1;
  const cells = (leftEnd - start + 1) * width;
  const lengths = new Uint16Array(cells <= MAX_CELLS ? cells : 0);
  const common = (i: number, j: number): number => lengths[(i - start) * width + j - start] ?? 0;
  for (let i = leftEnd - 1; i >= start && lengths.length > 0; i--) {
    for (let j = rightEnd - 1; j >= start; j--) {
      lengths[(i - start) * width + j - start] =
        left[i] === right[j]
          ? common(i + 1, j + 1) + 1
          : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  const lines: DiffLine[] = [];
  for (let i = 0, j = 0; i < left.length || j < right.length;) {
    const inMiddle = i < leftEnd && j < rightEnd;
    if ((i >= leftEnd && j >= rightEnd) || (inMiddle && left[i] === right[j])) {
      lines.push({ kind: "same", text: newLines[j++] as string });
      i++;
    } else if (j >= rightEnd || (inMiddle && common(i + 1, j) >= common(i, j + 1))) {
      lines.push({ kind: "removed", text: oldLines[i++] as string });
    } else lines.push({ kind: "added", text: newLines[j++] as string });
  }
  return lines;
}
