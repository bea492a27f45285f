import type { ErrorMessage } from "../cluster/messages.ts";
import { errorFrom } from "../errors.ts";

export function throwItem(error: ErrorMessage | null, name: string): void {
  if (error === null) return;
  throw errorFrom(error, error.message.includes(name) ? "" : `${name}: `);
}

export function throwFirst(
  items: readonly { readonly name: string; readonly error: ErrorMessage | null }[],
  ignoredCode?: string,
): void {
  for (const { error, name } of items) if (error?.code !== ignoredCode) throwItem(error, name);
}
