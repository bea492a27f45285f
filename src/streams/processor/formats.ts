/** Applies codecs to the binary strings that operators work with. */

import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { invalidArgument, isPromiseLike } from "../../client/arguments.ts";
import { parseExactly } from "../../client/json.ts";
import { type DeserializerContext, deserializers } from "../../client/serializers.ts";
import { type Codec, codecs } from "../codecs.ts";
import type { Format } from "../core/operator.ts";
import type { Binary } from "../core/rows.ts";
import { parseJson, parseTableJson } from "../json-values.ts";
import { INTERNAL_CODECS } from "./internal-codec.ts";

const NOT_ASCII = /[\u0080-\uffff]/;

/** ASCII is its own UTF-8, so these deserializers can skip the conversion to bytes. */
const ASCII_PARSERS = new Map<unknown, (text: string) => unknown>([
  [deserializers.string, (text) => text],
  [deserializers.json, parseExactly],
  [INTERNAL_CODECS.json.deserializer, parseJson],
  [INTERNAL_CODECS.tableJson.deserializer, parseTableJson],
]);

/** A string counts as its UTF-8. */
export function binaryOf(data: Uint8Array | string): Binary {
  if (typeof data !== "string") return bufferOf(data).toString("latin1");
  return NOT_ASCII.test(data) ? Buffer.from(data).toString("latin1") : data;
}

export function bytesOf(data: Binary): Buffer {
  return Buffer.from(data, "latin1");
}

type Serialized = Uint8Array | string;

/** Each method returns a promise only if the codec does. */
export class TopicFormat implements Format {
  /** The codec is known to read whatever it writes. */
  readonly isPlain: boolean;
  /** Values are in the order of their bytes, and a prefix of a value is a prefix of its bytes. */
  readonly keepsOrder: boolean;
  #onDecode: ((bytes: number) => void) | undefined;
  readonly #codec: Codec<unknown>;
  readonly #context: DeserializerContext;
  readonly #parseAscii: ((text: string) => unknown) | undefined;

  constructor(codec: Codec<unknown>, topic: string) {
    this.isPlain = Object.values(INTERNAL_CODECS).includes(codec);
    this.keepsOrder = [codecs.string, codecs.bytes].some(
      ({ deserializer }) => deserializer === codec.deserializer,
    );
    this.#codec = codec;
    this.#context = { topic, headers: [] };
    this.#parseAscii = ASCII_PARSERS.get(codec.deserializer);
  }

  /** Reports the size of everything that `decode` is given. */
  metered(onDecode: (bytes: number) => void): this {
    this.#onDecode = onDecode;
    return this;
  }

  serialize(value: unknown): Serialized | PromiseLike<Serialized> {
    if (value === null || value === undefined) {
      throw invalidArgument(`a value for ${this.#context.topic}`, value, "a value to store");
    }
    const result = this.#codec.serializer(value, this.#context);
    return isPromiseLike(result)
      ? result.then((late) => this.#checked(late))
      : this.#checked(result);
  }

  encode(value: unknown): Binary | PromiseLike<Binary> {
    const result = this.serialize(value);
    return isPromiseLike(result) ? result.then(binaryOf) : binaryOf(result);
  }

  decode(data: Binary, context = this.#context): unknown {
    this.#onDecode?.(data.length);
    if (this.#parseAscii !== undefined && !NOT_ASCII.test(data)) return this.#parseAscii(data);
    return this.#codec.deserializer(bytesOf(data), context);
  }

  deserialize(bytes: Buffer, context: DeserializerContext): unknown {
    if (this.#parseAscii === undefined) return this.#codec.deserializer(bytes, context);
    return this.decode(binaryOf(bytes), context);
  }

  #checked(result: unknown): Serialized {
    if (typeof result === "string" || ArrayBuffer.isView(result)) return result as Serialized;
    const field = `the serializer's result for ${this.#context.topic}`;
    throw invalidArgument(field, result, "a string or a Uint8Array");
  }
}
