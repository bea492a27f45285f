import type { Ports } from "../../src/ports/ports.ts";
import type { SimNode } from "../../src/simulation/world/sim-node.ts";

/** Replaces `to` with a copy of `from`, on the disk of a simulated machine whose broker is down. */
export async function copyOnDisk(
  { node, ports }: { readonly node: SimNode; readonly ports: Ports },
  from: string,
  to: string,
): Promise<void> {
  await ports.files.remove(to);
  await ports.files.makeDirectory(to.slice(0, to.lastIndexOf("/")) || "/");
  for (const [path, file] of [...node.disk.below(from)]) {
    const target = to + path.slice(from.length);
    if (file.type === "directory") await ports.files.makeDirectory(target);
    else if (file.type === "file") await ports.files.replace(target, file.content.slice());
    else if (file.type === "slot") node.disk.slot(target).value = file.value;
    else {
      const [source, copy] = [await ports.stores.open(path), await ports.stores.open(target)];
      const iterator = source.iterate({});
      const entries = await iterator.next(1_000_000, 2 ** 30);
      await copy.write(
        entries.map((entry) => ({ type: "put", ...entry })),
        { sync: true },
      );
      for (const each of [iterator, source, copy]) await each.close();
    }
  }
}
