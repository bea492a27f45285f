/** Bytes that a response takes from a file, without the broker reading them. */
export interface FileRange {
  readonly path: string;
  readonly at: number;
  readonly length: number;
  /** Ask after opening the file. If false, the path may name another file by now. */
  isCurrent(): boolean;
  /** Reports that the bytes could not be read. */
  onUnreadable(): void;
}

export type Piece = Uint8Array | FileRange;

export function isBytes(piece: Piece): piece is Uint8Array {
  return ArrayBuffer.isView(piece);
}
