/** The part of @grpc/grpc-js that simulated calls use. */
import { GRPC_STATUS } from "../../src/core/model/errors.ts";

export const status = { OK: 0, UNIMPLEMENTED: 12, ...GRPC_STATUS } as const;

export class Metadata {
  readonly #values: Record<string, string> = {};

  set(key: string, value: string): void {
    this.#values[key] = value;
  }

  get(key: string): string[] {
    const value = this.#values[key];
    return value === undefined ? [] : [value];
  }

  getMap(): Record<string, string> {
    return { ...this.#values };
  }
}
