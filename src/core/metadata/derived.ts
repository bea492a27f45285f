/** Keeps what is derived from all topics or settings, so that it is computed once for each change. */
import type { MetadataImage } from "./image.ts";

/** The parts that keep their identity from one image to the next, unless their content changes. */
type LargePart = "topics" | "topicIds" | "configs";

/**
 * Returns `derive` with a cache. It runs again only if one of the image's `parts` or a further
 * argument is not the same object as last time. A result lives as long as the first part does, so
 * each caller's view of the metadata has its own. All callers share a result, and must not change it.
 */
export function derived<Part extends keyof MetadataImage, Rest extends readonly unknown[], Value>(
  parts: readonly Part[] & { readonly 0: LargePart },
  derive: (image: Pick<MetadataImage, NoInfer<Part>>, ...rest: Rest) => Value,
): typeof derive {
  const results = new WeakMap<object, { readonly inputs: unknown[]; readonly value: Value }>();
  return (image, ...rest) => {
    const inputs = [...parts.map((part) => image[part]), ...rest];
    const key = inputs[0] as object;
    const known = results.get(key);
    if (
      known?.inputs.length === inputs.length &&
      known.inputs.every((one, at) => one === inputs[at])
    )
      return known.value;
    const value = derive(image, ...rest);
    results.set(key, { inputs, value });
    return value;
  };
}
