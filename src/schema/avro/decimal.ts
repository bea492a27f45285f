/** Avro's decimal: an unscaled integer in big-endian two's complement. */
import { Mismatch } from "../format.ts";
import { scaledInteger } from "../json-text.ts";
import type { Decimal } from "./model.ts";

export function decimalBytes(text: string, { precision, scale }: Decimal, size?: number): Buffer {
  const unscaled = scaledInteger(text, scale);
  const tooLong = (): Mismatch =>
    new Mismatch(
      `expected a decimal with at most ${precision - scale} digits before the point and ${scale} after it, but got ${text.slice(0, 80)}`,
    );
  if (unscaled === undefined || String(unscaled).replace("-", "").length > precision)
    throw tooLong();
  let length = 1;
  while (BigInt.asIntN(length * 8, unscaled) !== unscaled) length++;
  if (length > (size ?? length)) throw tooLong();
  length = size ?? length;
  return Buffer.from(
    BigInt.asUintN(length * 8, unscaled)
      .toString(16)
      .padStart(length * 2, "0"),
    "hex",
  );
}

export function decimalText(bytes: Buffer, { scale }: Decimal): string {
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString("hex")}`));
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, "0");
  const fraction = scale === 0 ? "" : `.${digits.slice(-scale)}`;
  return `${unscaled < 0n ? "-" : ""}${digits.slice(0, digits.length - scale)}${fraction}`;
}
